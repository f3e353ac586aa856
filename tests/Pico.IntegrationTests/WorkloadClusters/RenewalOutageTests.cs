using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.Page;

namespace Pico.IntegrationTests.WorkloadClusters;

/// <summary>A workload cluster's agent reaches its server through HAProxy, with TLS. Its tokens expire in real time.</summary>
[Slow(OnlyWaits = true)]
public sealed class RenewalOutageTests(Browser browser, ITestOutputHelper output) : IAsyncLifetime
{
    private const int Patience = 900_000;
    private const string Adopted = "now uses the new token";

    // A token's expiry, the time to replace its tunnel, and the servers' grace period.
    private static readonly TimeSpan TimeToClose = TimeSpan.FromSeconds(15);

    private readonly ClusterSigner _key = new();
    private readonly TestAuthority _authority = new("Agents CA");
    private ChainScene _scene = null!;
    private ServerProcess _server = null!;
    private HAProxy _balancer = null!;
    private AgentProcess _agent = null!;
    private int _tcpPort;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static DateTimeOffset Now => TimeProvider.System.GetUtcNow();

    public async ValueTask InitializeAsync() => _scene = await ChainScene.StartAsync();

    public async ValueTask DisposeAsync()
    {
        await _scene.DisposeAsync();
        _authority.Dispose();
    }

    [Theory(Timeout = Patience)]
    [InlineData("expired", 45, "its certificate has expired")]
    [InlineData("closing", 45, "127.0.0.1")]
    [InlineData("silent", 90, "did not respond within 30 s")]
    public async Task Transactions_AndLongCalls_OutliveThreeRenewedTokens_WhileNewConnectionsFail(string failure, int lifetime, string logged)
    {
        var postgres = _scene.Own(await PostgresService.StartAsync());
        var databasePort = Ports.Free();
        await StartAsync($"db/tcp://127.0.0.1:{postgres.Port}", "--proxy.ports", $"db=127.0.0.1:{databasePort}?open=true");
        var forward = _scene.Own(await ForwardProcess.StartAsync(_server.Proxy, "db"));
        await using var calls = await LongCalls.OpenAsync(_server, _tcpPort);
        var commit = new TaskCompletionSource();
        Task<CommandResult>[] transactions = [RunTransactionAsync(databasePort, commit.Task), RunTransactionAsync(forward.Port, commit.Task)];
        await Eventually.TrueAsync("both transactions are open", ChainScene.Patience, async _ => await CountTransactionsAsync(postgres) == "2\n");
        await RenewAsync(TimeSpan.FromSeconds(lifetime));

        await FailNewConnectionsAsync(failure);
        for (var i = 0; i < 3; i++)
            await RenewAsync(TimeSpan.FromSeconds(lifetime));
        var allOver = Task.Delay(TimeSpan.FromSeconds(lifetime) + TimeToClose, TimeProvider.System, Stop);
        await RenewAsync(TimeSpan.FromHours(1));
        await allOver;

        await calls.AssertOpenAsync();
        commit.SetResult();
        Assert.All(await Task.WhenAll(transactions), result => Assert.Equal("BEGIN\nCOMMIT\n", result.Succeeded().Text));
        Assert.Equal(4, Regex.Count(_agent.Process.Log, $"(?i)warn.*Cannot open a new connection.*{logged}"));
        var status = await GetAsync("/status?scope=cluster");
        Assert.Equal(failure == "expired", status.Contains("certificate_ended", StringComparison.Ordinal));
        Assert.DoesNotContain("renewal_refused", status, StringComparison.Ordinal);
    }

    [Fact(Timeout = Patience)]
    public async Task Gateway_ThatAnswers403_EndsTheTunnelWithItsToken()
    {
        await StartAsync();
        await using var calls = await LongCalls.OpenAsync(_server, _tcpPort);
        await RenewAsync(TimeSpan.FromSeconds(45));

        await _balancer.SendAsync("add acl #0 /", "", Stop);
        WriteToken(_key, TimeSpan.FromHours(1));

        await WhenLoggedAsync("returned HTTP 403");
        await calls.AssertCutAsync();
        Assert.Equal(1, _agent.Process.Log.AsSpan().Count(Adopted));
    }

    [Fact(Timeout = Patience)]
    public async Task UnknownKey_IsNamedInTheStatus_AndAddingItCutsNothing()
    {
        await StartAsync();
        await using var calls = await LongCalls.OpenAsync(_server, _tcpPort);
        var next = new ClusterSigner();

        WriteToken(next, TimeSpan.FromHours(1));
        await WhenLoggedAsync("was rejected");
        var triedAt = Now;
        await _server.Process.WaitUntilAsync("the status names cluster and key", async _ =>
            (await ReadStoreAsync()).Warning?.Contains(next.KeyId!, StringComparison.Ordinal) == true);
        output.WriteLine($"The status named the key {(Now - triedAt).TotalSeconds:F1} s after the agent's try.");
        await using (var page = await browser.OpenAsync(new(_server.Admin, "#/agents")))
        {
            await page.ShowsAsync("#problems:has-text('renewed token of agent')", ChainScene.Patience);
            await page.ShowsAsync("#agents tbody tr:has-text('to 127.0.0.1'):has-text('Renewal refused')", ChainScene.Patience);
            page.AssertIsClean();
        }

        Trust(_key, next);
        await _agent.Process.WaitUntilAsync("the token is adopted", _ => Task.FromResult(CountAdopted() == 1), TimeSpan.FromMinutes(3));
        await calls.AssertOpenAsync();
        Assert.Equal(("connected", null), await ReadStoreAsync());
    }

    private static Command Psql(int port, Func<Stream, Task> input) =>
        new(Tool.Psql, "-XAt", "-v", "ON_ERROR_STOP=1", $"host=127.0.0.1 port={port} user=postgres sslmode=disable")
        {
            Input = input,
            Timeout = TimeSpan.FromMilliseconds(Patience),
        };

    private static async Task SendAsync(Stream input, string sql)
    {
        await input.WriteAsync(Encoding.ASCII.GetBytes($"{sql};\n"), Stop);
        await input.FlushAsync(Stop);
    }

    private static Task<CommandResult> RunTransactionAsync(int port, Task commit) => Psql(port, async input =>
    {
        await SendAsync(input, "begin");
        await commit.WaitAsync(Stop);
        await SendAsync(input, "commit");
    }).RunAsync(Stop);

    private static async Task<string> CountTransactionsAsync(PostgresService postgres) =>
        (await Psql(postgres.Port, input => SendAsync(input, "select count(*) from pg_stat_activity where state = 'idle in transaction'")).RunAsync(Stop)).Text;

    // HAProxy passes TLS on. Once its list of denied paths has an entry, it sends new connections to its own gateway, which denies them.
    private async Task StartAsync(string? database = null, params string[] options)
    {
        Trust(_key);
        using var certificate = _authority.Issue("agents.test");
        var files = certificate.WriteTo(_scene.Folder.Path, "upstream");
        (_server, _tcpPort) = await _scene.StartServerAsync(
            ["--grace-period", "1s", "--upstream.tls.certificate-file", files.Certificate, "--upstream.tls.key-file", files.Key, .. options]);
        var pair = _scene.Folder.Write("gateway.pem", $"{certificate.ExportCertificatePem()}\n{certificate.ExportKeyPem()}");
        var (port, gateway) = (Ports.Free(), Ports.Free());
        _balancer = _scene.Own(await HAProxy.StartAsync($"""
            {HAProxy.Listen("upstream", $"127.0.0.1:{port}", [_server.Upstream.Authority], "acl denied str(/) -u 0 -m str", "use_backend denied if denied")}
            backend denied
              server gateway 127.0.0.1:{gateway}
            {HAProxy.Listen("gateway", $"127.0.0.1:{gateway} ssl crt {pair}", [], "mode http", "http-request deny")}
            """));
        WriteToken(_key, TimeSpan.FromHours(1), reloads: false);
        var endpoints = database is null ? _scene.Endpoints : $"{_scene.Endpoints},{database}";
        _agent = _scene.Own(AgentProcess.Launch(
            new($"wss://127.0.0.1:{port}"), endpoints,
            "--token-file", _scene.Folder.File("token"), "--connections", "1", "--server-tls.ca-file", _authority.WriteTo(_scene.Folder)));
        await WhenLoggedAsync("is up");
        await ServerProcess.WaitUntilKnownAsync([_server], endpoints.Split(',').Select(endpoint => endpoint.Split('/')[0]));
    }

    private async Task FailNewConnectionsAsync(string failure)
    {
        if (failure != "expired")
        {
            await _balancer.SendAsync(failure == "silent" ? "set maxconn frontend upstream 1" : "set server upstream/server0 state maint", "", Stop);
            return;
        }

        _authority.Issue("agents.test", Now.AddMinutes(-1)).WriteTo(_scene.Folder.Path, "upstream");
        _server.Process.Reload();
        await _server.Process.WaitForLogAsync("has expired");
    }

    private void Trust(params ClusterSigner[] keys) => _scene.Apply("store", new
    {
        jwks = ClusterSigner.SetOf([.. keys.Select(key => key.CreateJwk())]),
        namespaces = new { shop = (string[])["web", "grpc", "tcp", "db"] },
    });

    private void WriteToken(ClusterSigner signer, TimeSpan lifetime, bool reloads = true)
    {
        var token = signer.Sign(Now, claims => claims["exp"] = (Now + lifetime).ToUnixTimeSeconds());
        File.Move(_scene.Folder.Write("token.new", token), _scene.Folder.File("token"), overwrite: true);
        if (reloads)
            _agent.Process.Reload();
    }

    private Task WhenLoggedAsync(string text) => _agent.Process.WaitUntilAsync(
        $"it logs '{text}'", _ => Task.FromResult(_agent.Process.Log.Contains(text, StringComparison.Ordinal)), ChainScene.Patience);

    private int CountAdopted() => _agent.Process.Log.AsSpan().Count(Adopted);

    private async Task RenewAsync(TimeSpan lifetime)
    {
        var before = CountAdopted();
        WriteToken(_key, lifetime);
        await _agent.Process.WaitUntilAsync("the tunnel has the new token", _ => Task.FromResult(CountAdopted() > before), ChainScene.Patience);
    }

    private Task<string> GetAsync(string path) => Readiness.GetAsync(new(_server.Admin, path));

    private async Task<(string? State, string? Warning)> ReadStoreAsync()
    {
        var store = JsonNode.Parse(await GetAsync("/status/clusters"))!["items"]![0]!;
        return ((string?)store["state"], (string?)store["warning"]);
    }
}
