namespace Pico.IntegrationTests.ClientProxy;

/// <summary>Customers with the same subnet and the same names, behind one client proxy.</summary>
[Slow(OnlyWaits = true)]
public sealed class ClientProxyIsolationTests
{
    /// <summary>What curl exits with when a SOCKS5 proxy refuses it.</summary>
    private const int ProxyError = 97;

    [Fact(Timeout = 900_000)]
    public async Task EachToken_ReachesItsOwnCustomer_AndNeverTheOther()
    {
        await using var network = await ClientProxyNetwork.StartAsync("acme", "globex");
        await network.AddCustomerAsync("acme");
        var (_, globexAgent) = await network.AddCustomerAsync("globex");
        var (ofAcme, ofGlobex) = (await network.MintAsync("--endpoints acme-net --subject ann"), await network.MintAsync("--endpoints globex-net"));

        // Another user name, a prefix, and no endpoints at all.
        foreach (var token in new[] { ofAcme, await network.MintAsync("--endpoints 'globex-*'"), await network.MintAsync("--endpoints '*'") })
        {
            Assert.Equal(ProxyError, (await network.RunAsync($"curl -sS {BySocks("globex-net")}", token)).ExitCode);
            Assert.Equal("407", await ConnectStatusAsync(network, "globex-net", token));
        }

        // A kept connection stays with its customer, whatever a later request on it says.
        var forGlobex = $"-H 'x-pico-endpoint: globex-net' -H 'x-pico-authorization: Bearer {ofGlobex}'";
        var kept = await network.RunAsync($"curl -sS -w '%{{num_connects}} ' {forGlobex} {BySocks("acme-net")} http://wiki.corp", ofAcme);
        Assert.Equal("acme 1 acme 0 ", kept.Succeeded().Text);

        // One program that serves both in turn. With CONNECT, curl would reuse its first connection, as the guide warns.
        var inTurn = $"curl -sS {BySocks("acme-net")} --next {BySocks("globex-net", ofGlobex)} --next {BySocks("acme-net")}";
        Assert.Equal("acme globex acme ", (await network.RunAsync(inTurn, ofAcme)).Succeeded().Text);

        (await network.RunAsync("echo ann > new.txt && mv new.txt revoked.txt")).Succeeded();
        await network.ClientProxy.WaitUntilAsync(
            "the token is refused", async _ => await ConnectStatusAsync(network, "acme-net", ofAcme) == "407", BackgroundProcess.StartPatience);
        Assert.Equal(ProxyError, (await network.RunAsync($"curl -sS {BySocks("acme-net")}", ofAcme)).ExitCode);
        Assert.Equal("globex ", (await network.RunAsync($"curl -sS {BySocks("globex-net")}", ofGlobex)).Succeeded().Text);

        await globexAgent.WaitUntilAsync("globex has recorded its token's two connections", () => CountConnections(globexAgent) >= 2);
        Assert.Equal(2, CountConnections(globexAgent));
    }

    private static string BySocks(string user, string token = "$TOKEN") => $"-x socks5h://{user}:{token}@pico-proxy.pico:8000 http://wiki.corp";

    private static string ByConnect(string user, string token, int port) => $"-p -x http://{user}:{token}@pico-proxy.pico:{port} http://wiki.corp";

    private static async Task<string> ConnectStatusAsync(ClientProxyNetwork network, string user, string token, int port = 8000) =>
        (await network.RunAsync($"curl -s -o /dev/null -w '%{{http_connect}}' {ByConnect(user, token, port)}")).Text;

    private static int CountConnections(BackgroundProcess agent) => agent.Log.Split('\n').Count(line => line.StartsWith('{'));
}
