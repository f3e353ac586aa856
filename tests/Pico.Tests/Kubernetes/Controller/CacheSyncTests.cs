using System.Net;
using Pico.Cli.Verbs;
using Pico.Kubernetes;
using Pico.Kubernetes.Settings;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Controller;

/// <summary>What a controller shows while it cannot read the cluster.</summary>
public sealed class CacheSyncTests : IAsyncDisposable
{
    private const string Deployment = "/apis/apps/v1/namespaces/pico/deployments/pico-controller";
    private const string Lease = "/apis/coordination.k8s.io/v1/namespaces/pico/leases/pico-controller";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly TempFolder _folder = new();
    private readonly FakeApiServer _api = new();
    private readonly RecordingLogger _log = new();
    private readonly TestClock _time = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private FakeApiPort? _port;
    private PicoController? _controller;
    private Task _running = Task.CompletedTask;

    [Fact]
    public async Task Leader_WhoseListsFail_CountsAProblem_StaysReady_AndStops()
    {
        _api.Put(Deployment, "{}");
        Refuse(HttpStatusCode.InternalServerError, "pods");
        await StartAsync("Watching pods failed");

        await _time.RunUntilAsync(_api.WaitAsync(static api => api.Count("GET /api/v1/pods?limit=") >= 4, "it has tried again"), speed: 2);

        Assert.Equal(["1"], await ProblemsAsync());
        await Eventually.TrueAsync(async () => (await _http.GetAsync(Page("ready"), TestContext.Current.CancellationToken)).IsSuccessStatusCode);
        Assert.Null(_api.Get(Deployment)!["status"]);
        await _stop.CancelAsync();
        await _running.WaitAsync(Patience, PacedClock.Shared, TestContext.Current.CancellationToken);
        Assert.Equal("", (string?)_api.Get(Lease)!["spec"]!["holderIdentity"]);
    }

    [Fact]
    public async Task Leader_WhoseListsRecover_CountsNoProblem()
    {
        Refuse(HttpStatusCode.InternalServerError, "pods");
        await StartAsync("Watching pods failed");

        Refuse(HttpStatusCode.InternalServerError);
        await _time.RunUntilAsync(_log.WaitForAsync("Caches are synced", Patience));

        Assert.Equal(["0"], await ProblemsAsync());
    }

    [Theory]
    [InlineData(HttpStatusCode.OK)]
    [InlineData(HttpStatusCode.Forbidden, "endpointslices", "namespaces", "clusterroles", "mutatingwebhookconfigurations", "picocustomers")]
    [InlineData(HttpStatusCode.NotFound, "picocustomers", "picoworkloadclusters")]
    [InlineData(HttpStatusCode.InternalServerError, "statefulsets", "daemonsets", "events")]
    public async Task Leader_ThatReadsAllButOptionalKinds_CountsNoProblem(HttpStatusCode status, params string[] kinds)
    {
        Refuse(status, kinds);

        await StartAsync("Caches are synced");

        Assert.Equal(["0"], await ProblemsAsync());
    }

    [Fact]
    public async Task Replica_ThatDoesNotLead_CountsNoProblem()
    {
        _api.Put(Lease, """{"spec": {"holderIdentity": "other", "leaseDurationSeconds": 15}}""");

        await StartAsync("Detected Kubernetes");

        Assert.Equal(["0"], await ProblemsAsync());
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _time.RunUntilAsync(_running);
        await (_controller?.DisposeAsync() ?? default);
        await (_port?.DisposeAsync() ?? default);
        foreach (var resource in (IDisposable[])[_http, _stop, _log, _api, _folder])
            resource.Dispose();
    }

    private void Refuse(HttpStatusCode status, params string[] kinds) =>
        _api.Intercept = request => kinds.Contains(request.RequestUri!.Segments[^1]) ? FakeApiServer.Fail(status, $"{status}") : null;

    private async Task StartAsync(string expectedLine)
    {
        _port = await FakeApiPort.StartAsync(_api);
        var options = new ControllerOptions
        {
            BindAddress = "127.0.0.1:0",
            KubeConfigFile = _folder.Write("kubeconfig", _port.KubeConfig),
            Deployment = "pico-controller",
            Release = "pico",
        };
        options.Webhook.BindAddress = "";
        _controller = new(options, ControllerVerb.AgentOptions, _log, _time);
        _running = _controller.RunAsync(_stop.Token);
        await _log.WaitForAsync(expectedLine, Patience);
    }

    private string Page(string name) => $"http://{_controller!.Address}/{name}";

    // The values of the series cache_not_synced.
    private async Task<string[]> ProblemsAsync() =>
    [
        .. from line in (await _http.GetStringAsync(Page("metrics"), TestContext.Current.CancellationToken)).Split('\n')
           where line.StartsWith("pico_controller_problems{", StringComparison.Ordinal) && line.Contains("kind=\"cache_not_synced\"", StringComparison.Ordinal)
           select line.Split("} ")[1].Split(' ')[0],
    ];
}
