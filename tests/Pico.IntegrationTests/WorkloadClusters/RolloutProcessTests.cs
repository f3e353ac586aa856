using System.Text.Json;
using System.Text.Json.Nodes;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.MixedVersions;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.IntegrationTests.WorkloadClusters;

/// <summary>Server processes that find each other through one API server, and fetch their keys from a real issuer. The test is their kubelet.</summary>
/// <remarks>A pod's name is its revision and a digit, such as <c>old1</c>. The digit decides its address.</remarks>
[Slow(OnlyWaits = true)]
public sealed class RolloutProcessTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const string Pods = "/api/v1/namespaces/pico/pods";

    private readonly FakeApiServer _api = new();
    private readonly TempFolder _folder = new();
    private readonly List<ServerProcess> _servers = [];
    private readonly int _gossipPort = Ports.Free();
    private FakeApiPort _apiPort = null!;
    private TestIssuer _issuer = null!;
    private string _trusted = "";
    private string _jwks = "";
    private bool _isGossipBlocked; // the pods are then listed with addresses that lead nowhere

    public async ValueTask InitializeAsync()
    {
        var certificate = TestCertificate.WriteSelfSigned(_folder, "keys.test");
        _trusted = certificate.Certificate;
        _issuer = await TestIssuer.StartAsync(certificate);
        var (signer, listed) = (new ClusterSigner { Issuer = _issuer.Url }, new ClusterSigner().Jwks);
        _issuer.Jwks = _jwks = signer.Jwks;
        _api.Intercept = request => request.RequestUri!.AbsolutePath == "/openid/v1/jwks" ? FakeApiServer.Json(JsonNode.Parse(listed)!.AsObject()) : null;
        _apiPort = await FakeApiPort.StartAsync(_api);
        _folder.Write("kubeconfig", _apiPort.KubeConfig.Replace("\"secret\"", $"\"{signer.Sign(TimeProvider.System.GetUtcNow())}\"", StringComparison.Ordinal));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers)
            await server.DisposeAsync();
        await _apiPort.DisposeAsync();
        await _issuer.DisposeAsync();
        _api.Dispose();
        _folder.Dispose();
    }

    [Fact(Timeout = 400_000)]
    public async Task Rollout_WhileTheIssuerIsAway_StallsAndSaysWhy_AndFinishesByItself_ButScalingUpGoesOn()
    {
        var old = await RunAsync("old1", Surroundings.Here, joinTimeout: "1s");
        await old.Process.WaitForLogAsync("(this cluster's issuer): 1 key is in use");
        _issuer.Jwks = null;

        await RunAsync("old2", Surroundings.Here);
        var held = Launch("new3", Surroundings.Here, joinTimeout: "2s");

        await held.Process.WaitForLogAsync($"delete all old server pods. Cannot get this cluster's ServiceAccount keys from {_issuer.KeysUrl}");
        Assert.False(await Readiness.IsOkAsync(new(held.Admin, "/ready"), TestContext.Current.CancellationToken));
        await old.Process.WaitUntilAsync(
            "the status names it", async _ => (await StatusAsync(old)).Contains("The rollout is paused", StringComparison.Ordinal), ChainScene.Patience);
        output.WriteLine(await StatusAsync(old));

        _issuer.Jwks = _jwks;
        await held.WaitUntilReadyAsync();
        await held.Process.WaitForLogAsync("The rollout continues");
    }

    [Fact(Timeout = 900_000)]
    public async Task Upgrade_AndItsRollback_AreNotHeld()
    {
        var released = await ReleasedPrograms.GetAsync();
        var old = await RunAsync("old1", released, joinTimeout: "1s");
        await old.Process.WaitForLogAsync("(this cluster's issuer): 1 key is in use");

        var upgraded = await RunAsync("new2", Surroundings.Here);
        var rolledBack = await RunAsync("old3", released);

        Assert.DoesNotContain("rollout", upgraded.Process.Log + await StatusAsync(upgraded), StringComparison.Ordinal);
        Assert.DoesNotContain("cannot read; not routing", old.Process.Log + rolledBack.Process.Log, StringComparison.Ordinal);
    }

    [Fact(Timeout = 400_000)]
    public async Task FirstInstallation_WithGossipBlocked_ShowsTheProblem_UntilTheBlockEnds()
    {
        _isGossipBlocked = true;
        var began = TimeProvider.System.GetTimestamp();
        var server = (await Task.WhenAll(RunAsync("new1", Surroundings.Here, "10s"), RunAsync("new2", Surroundings.Here, "10s")))[0];
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        Assert.False(await HasProblemAsync(TestContext.Current.CancellationToken));

        await server.Process.WaitUntilAsync("the status has the problem", HasProblemAsync, TimeSpan.FromMinutes(2));

        output.WriteLine($"Shown {TimeProvider.System.GetElapsedTime(began).TotalSeconds:0} s after the start.");
        var status = (await PicoProgram.RunAsync("status", "--server", $"{server.Admin}")).Succeeded().Text;
        output.WriteLine(status);
        Assert.Contains("is Ready in Kubernetes", status, StringComparison.Ordinal);
        _isGossipBlocked = false;
        List("new2", isReady: true);
        await server.Process.WaitUntilAsync("the problem is gone", async token => !await HasProblemAsync(token), ChainScene.Patience);

        async Task<bool> HasProblemAsync(CancellationToken token) =>
            (await http.GetStringAsync(new Uri(server.Admin, "/status?scope=cluster"), token)).Contains("server_not_joined", StringComparison.Ordinal);
    }

    private static async Task<string> StatusAsync(ServerProcess server) =>
        (await PicoProgram.RunAsync("status", "--server", $"{server.Admin}", "--output", "json")).Text;

    // The default join timeout outlasts the test, so such a server gets ready only by joining.
    private async Task<ServerProcess> RunAsync(string name, Surroundings release, string joinTimeout = "30m")
    {
        var server = Launch(name, release, joinTimeout);
        await server.WaitUntilReadyAsync();
        List(name, isReady: true);
        return server;
    }

    private ServerProcess Launch(string name, Surroundings release, string joinTimeout)
    {
        List(name, isReady: false);
        string[] options =
        [
            "--node-id", name, "--kube-config", _folder.File("kubeconfig"), "--upstream.auth.issuers", """{"name": "cluster", "kubernetes-keys": true}""",
            "--cluster.kubernetes.selector", "app=pico", "--cluster.kubernetes.pod-uid", $"uid-{name}",
            "--cluster.bind-addr", $"127.0.183.{name[^1]}:{_gossipPort}", "--cluster.join-timeout", joinTimeout,
        ];
        var surroundings = release with { Environment = new Dictionary<string, string> { ["SSL_CERT_FILE"] = _trusted } };
        _servers.Add(ServerProcess.Launch(ServerAddresses.Free(options), surroundings, options));
        return _servers[^1];
    }

    private void List(string name, bool isReady) => _api.Put($"{Pods}/{name}", JsonSerializer.Serialize(new
    {
        metadata = new { uid = $"uid-{name}", labels = new Dictionary<string, string> { ["app"] = "pico", ["pod-template-hash"] = name[..^1] } },
        status = new
        {
            podIP = $"127.0.{(_isGossipBlocked ? 184 : 183)}.{name[^1]}",
            conditions = new[] { new { type = "Ready", status = isReady ? "True" : "False" } },
        },
    }));
}
