using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Cluster;

/// <summary>Servers that choose their own address, on two machines whose hosts files map their own names to 127.0.1.1, as Debian's do.</summary>
[Slow(OnlyWaits = true)]
public sealed class AdvertisedAddressTests : IAsyncLifetime
{
    private const string Changed = "Advertising";
    private const string ChangeAddress = "ip address flush dev line1 && ip address add 198.18.1.7/24 dev line1";

    private Site _first = null!;
    private Site _second = null!;

    public async ValueTask InitializeAsync()
    {
        _first = await Site.CreateAsync("127.0.1.1 pico-1\n198.18.1.2 pico-2");
        _second = await Site.CreateAsync("198.18.1.1 pico-1\n127.0.1.1 pico-2");
        await _first.ConnectAsync(_second);
    }

    public async ValueTask DisposeAsync()
    {
        if (_first is not null)
            await _first.DisposeAsync();
        if (_second is not null)
            await _second.DisposeAsync();
    }

    [Theory]
    [InlineData("pico-1,pico-2")]
    [InlineData("pico-1")]
    public async Task Nodes_ThatShareAListOfNames_ReachEachOther(string join)
    {
        var one = await StartAsync(_first, 8000, "--cluster.join", join);
        var other = await StartAsync(_second, 8000, "--cluster.join", join);

        await WaitForRoutesAsync(one, other);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Node_WhoseAddressChanges_IsReachedAtTheNewOne(int nonLocalBind)
    {
        (await _first.RunAsync($"echo {nonLocalBind} >/proc/sys/net/ipv4/ip_nonlocal_bind")).Succeeded();
        var one = await StartAsync(_first, 8000);
        var other = await StartAsync(_second, 8000, "--cluster.join", "pico-1");
        await WaitForRoutesAsync(one, other);

        (await _first.RunAsync(ChangeAddress)).Succeeded();

        await WaitForRoutesAsync(one, other);
        await one.Server.WaitForLogAsync($"{Changed} 198.18.1.7:8002");
    }

    [Fact]
    public async Task Nodes_OnLoopback_KeepItWhileOtherAddressesChange_UntilAnotherMachineJoins()
    {
        var one = await StartAsync(_first, 8000, "--cluster.join", "pico-1:8002,localhost:8012");
        var other = await StartAsync(_first, 8010, "--cluster.join", "pico-1:8002,localhost:8012");
        await WaitForRoutesAsync(one, other);

        (await _first.RunAsync(ChangeAddress)).Succeeded();

        await WaitForRoutesAsync(one, other);
        Assert.All([one, other], node => Assert.Contains("and advertises 127.0.0.1:", node.Server.Log, StringComparison.Ordinal));
        Assert.DoesNotContain(Changed, one.Server.Log + other.Server.Log, StringComparison.Ordinal);

        await WaitForRoutesAsync(one, other, await StartAsync(_second, 8000, "--cluster.join", "198.18.1.7"));
    }

    [Fact]
    public async Task FirstNode_ThatWasJoinedOverLoopback_IsReachedAfterItsMachineLosesItsAddress()
    {
        var one = await StartAsync(_first, 8000);
        var other = await StartAsync(_first, 8010, "--cluster.join", "localhost:8002");
        await WaitForRoutesAsync(one, other);

        (await _first.RunAsync("ip address flush dev line1")).Succeeded();

        await WaitForRoutesAsync(one, other);
    }

    [Fact]
    public async Task Address_ThatIsConfigured_StaysAlthoughTheMachineLacksIt()
    {
        var one = await StartAsync(_first, 8000, "--cluster.advertise-addr", "198.18.1.99");
        var other = await StartAsync(_second, 8000, "--cluster.join", "pico-1");

        await other.Server.WaitForLogAsync("at 198.18.1.99:8002 is up");
        Assert.DoesNotContain(Changed, one.Server.Log, StringComparison.Ordinal);
    }

    // Each node has an agent of its own, whose service is the node's admin port.
    private async Task<Node> StartAsync(Site site, int port, params string[] options)
    {
        var name = $"{(site == _first ? "first" : "second")}-{port}";
        var server = await site.StartAsync(
            "listens for clients",
            [
                .. PicoProgram.Pico, "server", "--node-id", name, "--proxy.bind-addr", $":{port}", "--upstream.bind-addr", $":{port + 1}",
                "--cluster.bind-addr", $":{port + 2}", "--admin.bind-addr", $":{port + 3}", .. options,
            ]);
        IReadOnlyList<string> agent = PicoProgram.NativeAgent is { } native ? [native] : PicoProgram.Pico;
        await site.StartAsync("", [.. agent, "agent", $"{name}/{port + 3}", "--server", $"ws://127.0.0.1:{port + 1}", "--connections", "1"]);
        return new(site, port, name, server);
    }

    private static async Task WaitForRoutesAsync(params Node[] nodes)
    {
        foreach (var from in nodes)
        {
            foreach (var to in nodes)
            {
                var request = $"curl --silent --fail --max-time 5 -H 'x-pico-endpoint: {to.Name}' localhost:{from.Port}/ready";
                await from.Server.WaitUntilAsync(
                    $"{from.Name} reaches {to.Name}", async _ => (await from.Site.RunAsync(request)).ExitCode == 0, BackgroundProcess.StartPatience);
            }
        }
    }

    private sealed record Node(Site Site, int Port, string Name, BackgroundProcess Server);
}
