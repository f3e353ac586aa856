using System.Globalization;
using System.Net;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Operation;

/// <summary>Every credential is replaced while requests run, and no request notices.</summary>
[Slow(OnlyWaits = true)]
[Collection(nameof(Longest))]
public sealed class CredentialRotationTests(ITestOutputHelper output)
{
    private const int RequestsPerSecond = 200;

    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Fact(Timeout = 300_000)]
    public async Task TokensKeysAndJwks_RotatedUnderLoad_FailNoRequest()
    {
        using var folder = new TempFolder();
        using var first = new TokenIssuer("first");
        using var second = new TokenIssuer("second");
        using var firstOfClients = new TokenIssuer("first");
        using var secondOfClients = new TokenIssuer("second");
        var jwks = folder.Write("jwks.json", TokenIssuer.Jwks(first));
        var clientKeys = folder.Write("clients.pem", TokenIssuer.Pem(firstOfClients));
        var agentToken = folder.Write("agent.token", first.Mint(TimeSpan.FromSeconds(60), "web"));
        await using var nginx = await NginxService.StartAsync("location / { return 200 ok; }");
        await using var pico = await Deployment.StartAsync(
            $"web/http://127.0.0.1:{nginx.Port}",
            ["--upstream.auth.jwks-file", jwks, "--upstream.auth.require-endpoints", "true", "--proxy.auth.public-key-files", clientKeys, "--proxy.auth.require-endpoints", "true"],
            ["--token-file", agentToken]);
        string[] clientTokens = [firstOfClients.Mint(Hour, "web"), secondOfClients.Mint(Hour, "web")];
        var clientToken = clientTokens[0];
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(20) };
        await using var load = SteadyLoad.Start(RequestsPerSecond, _ => AskAsync(http, pico.Proxy, Volatile.Read(ref clientToken)), maxOpen: RequestsPerSecond);

        // The key set learns of the second key; then the agent's token is one of the second; then the first key goes.
        folder.Write("jwks.json", TokenIssuer.Jwks(first, second));
        await pico.Server.Process.WaitUntilAsync("the server has both keys", () => pico.Server.Process.Log.Contains("2 keys are in use", StringComparison.Ordinal));
        folder.Write("agent.token", second.Mint(Hour, "web"));
        await pico.Agent.Process.WaitUntilAsync("both tunnels have the new token", _ => Task.FromResult(CountRenewals() == 2), Hour / 30);
        folder.Write("jwks.json", TokenIssuer.Jwks(second));

        // The same for clients: keys, tokens, keys.
        folder.Write("clients.pem", TokenIssuer.Pem(firstOfClients, secondOfClients));
        await Eventually.TrueAsync("the server takes clients' tokens of the second key", Hour / 60, token => IsTakenAsync(pico, clientTokens[1], token));
        Volatile.Write(ref clientToken, clientTokens[1]);
        await load.RunOnAsync(RequestsPerSecond, TimeSpan.FromSeconds(30));
        folder.Write("clients.pem", TokenIssuer.Pem(secondOfClients));
        await Eventually.TrueAsync("the server takes none of the first key", Hour / 60, async token => !await IsTakenAsync(pico, clientTokens[0], token));

        // Until the token that the agent began with has expired, and what ran with it had its time.
        await Eventually.TrueAsync("the requests of 75 s are sent", Hour / 20, () => load.Count > 75 * RequestsPerSecond || !load.Failures.IsEmpty);
        await load.StopAsync();

        output.WriteLine($"{load.Count} requests in {load.Duration.TotalSeconds:F1} s, {load.Failures.Count} failed; {await CountTunnelsAsync(pico)} tunnels opened.");
        Assert.True(load.Failures.IsEmpty, $"{load.Failures.Count} failed, first {load.Failures.FirstOrDefault()}\n{pico.Server.Process.Log}\n{pico.Agent.Process.Log}");
        Assert.Equal(2, await CountTunnelsAsync(pico));
        foreach (var secret in clientTokens.Append(await File.ReadAllTextAsync(agentToken, TestContext.Current.CancellationToken)))
            Assert.DoesNotContain(secret[^60..], pico.Server.Process.Log + pico.Agent.Process.Log, StringComparison.Ordinal);

        int CountRenewals() => pico.Agent.Process.Log.AsSpan().Count("now uses the new token");
    }

    private static HttpRequestMessage Request(Uri proxy, string token) => new(HttpMethod.Get, proxy)
    {
        Headers = { { "x-pico-endpoint", "web" }, { "x-pico-authorization", "Bearer " + token } },
    };

    private static async Task AskAsync(HttpClient http, Uri proxy, string token)
    {
        using var request = Request(proxy, token);
        using var response = await http.SendAsync(request);
        if (response.StatusCode != HttpStatusCode.OK)
            throw new IOException($"{TimeProvider.System.GetUtcNow():O}: {response.StatusCode} {await response.Content.ReadAsStringAsync()}");
    }

    private static async Task<bool> IsTakenAsync(Deployment pico, string token, CancellationToken cancellationToken)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var response = await http.SendAsync(Request(pico.Proxy, token), cancellationToken);
        return response.StatusCode == HttpStatusCode.OK;
    }

    private static async Task<int> CountTunnelsAsync(Deployment pico)
    {
        const string Metric = "pico_tunnels_opened_total";
        var line = (await Readiness.GetAsync(new(pico.Server.Admin, "/metrics"))).Split('\n').First(l => l.StartsWith(Metric, StringComparison.Ordinal) && !l.StartsWith('#'));
        return int.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture);
    }
}
