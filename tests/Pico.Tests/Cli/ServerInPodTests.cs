using System.Net;
using Pico.Cli.Kubernetes;
using Pico.Cli.Settings;
using Pico.Server.Admin.Status;
using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Agent;
using Pico.Server.Node;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Kubernetes;
using Pico.Tests.Fixtures.Server;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Cli;

/// <summary>What the other nodes see of a server whose API server is away, or whose pod is deleted.</summary>
public sealed class ServerInPodTests : IAsyncDisposable
{
    private readonly FakeApiServer _api = new();
    private readonly TempFolder _folder = new();
    private readonly RecordingLogger _log = new();
    private FakeApiPort? _port;
    private IDisposable? _access;

    public async ValueTask DisposeAsync()
    {
        _access?.Dispose();
        if (_port is not null)
            await _port.DisposeAsync();
        _api.Dispose();
        _folder.Dispose();
        _log.Dispose();
    }

    [Fact(Timeout = 180_000)]
    public async Task Server_StartedWhileTheApiServerIsAway_IsStartingAtEveryNode_UntilThatIsBack()
    {
        // A balancer's page is far longer than a value of the gossip.
        var page = $"no healthy upstream {new string('<', 5000)}";
        _api.Intercept = _ => new(HttpStatusCode.ServiceUnavailable) { Content = new StringContent(page) };
        await using var cluster = await TestCluster.StartAsync(1);
        await using var server = await LaunchAsync(cluster, o => (o.Proxy.ServicePorts, o.Upstream.Auth.Secret) = ("1024-65535", TokenMint.Secret));
        const string Cause = "The server cannot read the Kubernetes API, so it refuses connections to customers' Services: 503 no healthy upstream";

        foreach (var node in new[] { cluster[0], server })
        {
            await node.StatusAsync(s => s.Nodes.Any(n => n.State == "starting" && n.Reason?.StartsWith(Cause, StringComparison.Ordinal) == true));
            using var answer = await node.AdminAsync("/status?scope=cluster");
            var status = await answer.Content.ReadFromJsonAsync(StatusJson.Default.ServerStatus, TestContext.Current.CancellationToken);
            var problem = status!.Cluster!.Problems[0];
            Assert.Equal(("node", "pod", "starting"), (problem.Kind, problem.Name, problem.State));
            var (_, output, _) = await CommandLine.RunAsync("status", "nodes", "--server", $"http://{node.Server.AdminAddress}", "--timeout", "1m");
            Assert.Contains($"pod. {Cause}", output, StringComparison.Ordinal);
        }

        _api.Intercept = static _ => null;

        await cluster[0].StatusAsync(s => s.Nodes is [_, { State: "ready", Reason: null }]);
    }

    [Theory]
    [InlineData("PicoCustomers", HttpStatusCode.Forbidden)]
    [InlineData("PicoWorkloadClusters", HttpStatusCode.ServiceUnavailable)]
    public async Task Server_ThatHasNeverReadAKind_TakesNoAgentsAndStaysUnreadyBesideAReadyOne_UnlessTheCrdIsMissing(string kind, HttpStatusCode status)
    {
        _api.Intercept = request =>
            request.RequestUri!.AbsolutePath.EndsWith(kind, StringComparison.OrdinalIgnoreCase) ? FakeApiServer.Fail(status, "not now") : null;
        await using var cluster = await TestCluster.StartAsync(1);
        await using var server = await LaunchAsync(cluster, o => (o.Proxy.ServicePorts, o.Upstream.Auth.Secret) = ("1024-65535", TokenMint.Secret));
        var token = TokenMint.Create("HS256", PacedClock.Shared.GetUtcNow(), new { endpoints = (string[])["db"] });
        var (lifecycle, cause) = (server.Get<NodeLifecycle>(), $"this server has not been able to read {kind} yet");

        Assert.StartsWith($"503 {cause}", await TestCustomers.RefusalAsync(server.Server.UpstreamAddress, token), StringComparison.Ordinal);
        await Eventually.TrueAsync(() => lifecycle.Reason.Contains(cause, StringComparison.Ordinal));
        Assert.False(lifecycle.IsReady);

        status = HttpStatusCode.NotFound;

        await Eventually.TrueAsync("the server is ready", TimeSpan.FromMinutes(2), _ => Task.FromResult(lifecycle.IsReady));
        await using var agent = await server.ServeTcpAsync("db", token);
    }

    [Fact(Timeout = 180_000)]
    public async Task LingeringServer_WhosePodsDeadlineIsShortened_ShowsIt_AndEndsAtIt()
    {
        var now = DateTimeOffset.FromUnixTimeSeconds(PacedClock.Shared.GetUtcNow().ToUnixTimeSeconds());
        await using var cluster = await TestCluster.StartAsync(1);
        await using var server = await LaunchAsync(cluster, o => (o.Proxy.Ports, o.SessionGracePeriod) = ([Port("db")], TimeSpan.FromHours(1)));
        await using var database = await server.ServeTcpAsync("db");
        await using var session = await ConnectAsync((await server.PortAsync("db")).Port);
        await session.ExpectAsync("db");
        var stopping = server.Server.StopAsync(TestContext.Current.CancellationToken);
        await cluster[0].StatusAsync(s => s.Nodes is [_, { Lingering.Sessions: 1 }]);

        Delete(now.AddMinutes(10), gracePeriod: 600);
        await cluster[0].StatusAsync(s => s.Nodes[1].Lingering!.Until < now.AddMinutes(15));
        await session.EchoAsync();
        Delete(now, gracePeriod: 1);

        await stopping;
        Assert.Equal("1", _log.LastValue(eventId: 2002, "InUse"));
    }

    private void Delete(DateTimeOffset deadline, int gracePeriod) => _api.Put(
        "/api/v1/namespaces/pico/pods/pod",
        $$$"""
        {"metadata": {"uid": "uid-1", "labels": {"app": "pico"},
                      "deletionTimestamp": "{{{deadline:s}}}Z", "deletionGracePeriodSeconds": {{{gracePeriod}}}},
         "status": {"phase": "Running"}}
        """);

    private async Task<TestServer> LaunchAsync(TestCluster cluster, Action<ServerOptions> configure)
    {
        _port = await FakeApiPort.StartAsync(_api);
        return await TestServer.LaunchAsync(
            o =>
            {
                (o.NodeId, o.Cluster.Key) = ("pod", cluster.Key);
                (o.Cluster.BindAddress, o.Cluster.Join) = ("127.0.0.1:0", [$"{cluster[0].Server.ClusterAddress}"]);
                configure(o);
                var settings = new ServerSettings
                {
                    Server = { Proxy = o.Proxy, Upstream = o.Upstream, Cluster = o.Cluster },
                    Kubernetes = { ConfigFile = _folder.Write("config", _port.KubeConfig), Selector = "app=pico", PodUid = "uid-1" },
                };
                _access = KubernetesJoint.Join(settings, _log, PacedClock.Shared);
            },
            _log);
    }
}
