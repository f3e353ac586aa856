using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Net;
using k8s.Models;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Endpoints.Sidecars;
using Pico.Kubernetes.Observing;
using Pico.Kubernetes.Watching;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Endpoints.Sidecars;

/// <summary>Annotations of pods, in simulated time. An admission policy refuses updates of the pods whose names begin with "old".</summary>
public sealed class PodAnnotatorTests : IAsyncDisposable
{
    private const string Ready = "pico.dev/ready";
    private const string Hash = "pico.dev/config-hash";
    private static readonly TimerOwner Backoff = typeof(WorkQueue<>);
    private static readonly TimerOwner Pace = typeof(PodAnnotator);

    private readonly FedView _cluster = new();
    private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private readonly CancellationTokenSource _stop = new();
    private readonly MeterListener _listener = new();
    private readonly ConcurrentQueue<string> _results = new();
    private readonly EventRecorder _events;
    private readonly PodAnnotator _annotator;
    private readonly NamespaceReconciler _namespaces;
    private readonly Task _running;
    private HttpStatusCode? _refusal = HttpStatusCode.UnprocessableEntity;

    public PodAnnotatorTests()
    {
        var meters = _services.GetRequiredService<IMeterFactory>();
        var metrics = new ControllerMetrics(meters);
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Meter.Scope == meters && instrument.Name == "pico.controller.reconcile.duration")
                listener.EnableMeasurementEvents(instrument);
        };
        _listener.SetMeasurementEventCallback<double>((_, _, tags, _) => _results.Enqueue($"{tags[0].Value} {tags[1].Value}"));
        _listener.Start();
        _events = new(_cluster.Client, "test", metrics, Clock, NullLogger.Instance);
        _annotator = new(_cluster.Client, _cluster.View, _events, metrics, Clock, NullLogger.Instance);
        _namespaces = new(_cluster.Client, _cluster.View, _annotator, Clock, NullLogger.Instance);
        _running = Task.WhenAll(_events.RunAsync(_stop.Token), _annotator.RunAsync(_stop.Token));
        Api.Intercept = request => _refusal is { } status && request.RequestUri!.AbsolutePath.Contains("/pods/old", StringComparison.Ordinal)
            ? FakeApiServer.Fail(status, $"denied by the policy, in request {Api.Requests.Count}")
            : null;
    }

    private FakeApiServer Api => _cluster.Api;

    private TestClock Clock => _cluster.Clock;

    [Theory]
    [InlineData(HttpStatusCode.Forbidden, "pod ok")]
    [InlineData(HttpStatusCode.BadRequest, "pod error")]
    [InlineData(HttpStatusCode.UnprocessableEntity, "pod error")]
    public async Task Readiness_ThatIsRefused_IsRetriedWithBackoff_UntilThePolicyIsGone(HttpStatusCode refusal, string result)
    {
        _refusal = refusal;
        await _annotator.WriteReadinessAsync(AddPod("old").Key, _stop.Token);

        var pauses = new List<TimeSpan>();
        for (var retry = 0; retry < 12; retry++)
            pauses.Add(await RetryAsync());
        Assert.InRange(pauses[0].TotalSeconds, 0.125, 0.25);
        Assert.InRange(pauses[^1].TotalSeconds, 60, 120);
        Assert.Equal(Enumerable.Repeat(result, 12), _results);
        _refusal = null;
        await Clock.ElapseAsync(Backoff);

        await Eventually.TrueAsync(() => _results.Count == 13);
        Assert.Equal("true", AnnotationOf("old", Ready));
        Assert.Equal(14, Patches("old"));
        Assert.Equal("pod ok", _results.Last());
    }

    [Fact]
    public async Task Pod_WhoseWritesAreRefused_GetsOneWarningWithTheReason()
    {
        var pod = AddPod("old");
        await _annotator.WriteReadinessAsync(pod.Key, _stop.Token);
        await RetryAsync();
        await _annotator.SetAsync(pod, Hash, "1", _stop.Token);

        // Events are written in order.
        _events.Normal(EventTarget.Of(pod), "Last", "");
        await Api.WaitAsync(api => api.Objects("/events/").Any(e => (string?)e["reason"] == "Last"), "the Events are written");

        var warning = Assert.Single(Api.Objects("/events/"), e => (string?)e["type"] == "Warning");
        Assert.Equal(("old", "AnnotationRefused"), ((string?)warning["involvedObject"]!["name"], (string?)warning["reason"]));
        Assert.Contains("denied by the policy", (string?)warning["message"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Retries_OfManyPods_AreFiveASecond_AndHoldUpNoOtherPod()
    {
        var pods = Enumerable.Range(0, 30).Select(n => AddPod($"old-{n}")).ToList();
        foreach (var pod in pods.Concat(pods))
            await _annotator.WriteReadinessAsync(pod.Key, _stop.Token);
        Assert.Equal(30, Patches("old"));

        await Clock.ElapseAsync(Backoff);
        for (var retry = 1; retry <= 20; retry++)
        {
            Assert.Equal(TimeSpan.FromMilliseconds(200), await Clock.WhenTimerAsync(Pace));
            Assert.Equal(30 + retry, Patches("old"));
            await Clock.ElapseAsync(Pace);
        }

        await _annotator.WriteReadinessAsync(AddPod("new").Key, _stop.Token);
        Assert.Equal("true", AnnotationOf("new", Ready));
    }

    [Fact]
    public async Task Pod_ThatIsChangedToMeetThePolicy_WaitsForNoOtherPodsRetry()
    {
        await RefuseManyAsync();
        _refusal = null;

        await _annotator.WriteReadinessAsync(AddPod("old-29", mark: "false").Key, _stop.Token);

        Assert.Equal("true", AnnotationOf("old-29", Ready));
    }

    [Fact]
    public async Task Retries_OnceThePolicyIsGone_DoNotPause()
    {
        var pods = await RefuseManyAsync();
        _refusal = null;

        Clock.Advance(TimeSpan.FromSeconds(1));

        await Api.WaitAsync(_ => pods.Count(pod => AnnotationOf(pod, Ready) == "true") >= pods.Count - 1, "the pods that are due are annotated");
    }

    [Theory]
    [InlineData("{causes: [{reason: FieldValueInvalid, field: metadata.uid}]}", false)]
    [InlineData("{causes: [{reason: FieldValueInvalid, field: metadata.annotations}]}", true)]
    [InlineData("{causes: [{message: 'denied by the policy: metadata.uid: Invalid value'}]}", true)]
    [InlineData("{causes: [null, 1, {field: 2}]}", true)]
    [InlineData("none", true)]
    public async Task Patch_ThatIsInvalid_IsRetried_UnlessThePodWasReplacedUnseen(string details, bool isRetried)
    {
        var status = Manifests.Parse($"{{kind: Status, code: 422, reason: Invalid, message: invalid, details: {details} }}");
        Api.Intercept = request => request.Method == HttpMethod.Patch ? FakeApiServer.Json(status, HttpStatusCode.UnprocessableEntity) : null;

        Assert.False(await _annotator.SetAsync(AddPod("web-0"), Ready, "true", _stop.Token));

        Assert.Equal(isRetried, Clock.TimeLeftOf(Backoff).Any());
        Assert.Equal(1, Patches("web-0"));
    }

    [Theory]
    [InlineData("is right again")]
    [InlineData("is deleted")]
    [InlineData("is replaced")]
    public async Task Retry_ForAPodThatNoLongerNeedsIt_IsDropped(string change)
    {
        var pod = AddPod("old", mark: "false");
        await _annotator.WriteReadinessAsync(pod.Key, _stop.Token);
        _cluster.View.Pods.Set(pod.Key, change switch
        {
            "is right again" => AddPod("old", mark: "true"),
            "is replaced" => pod with { Uid = "next" },
            _ => null,
        });
        if (change == "is right again")
            await _annotator.WriteReadinessAsync(pod.Key, _stop.Token);
        await Clock.ElapseAsync(Backoff);

        // One worker makes the retries in order, so this one comes after the first pod's turn.
        await _annotator.WriteReadinessAsync(AddPod("old-too").Key, _stop.Token);
        await RetryAsync();

        Assert.Equal(2, Patches("old-too"));
        Assert.Equal(3, Patches("old"));
    }

    [Theory]
    [InlineData(HttpStatusCode.Forbidden)]
    [InlineData(HttpStatusCode.UnprocessableEntity)]
    public async Task ConfigHash_ThatIsRefused_HoldsUpNoOtherPod_AndItsRetryWritesTheLatestValue(HttpStatusCode refusal)
    {
        _refusal = refusal;
        AddPod("old");
        AddPod("new");
        await ConfigureAsync(8080);
        var first = AnnotationOf("new", Hash);
        await ConfigureAsync(9090);
        Assert.NotNull(first);
        Assert.NotEqual(first, AnnotationOf("new", Hash));
        Assert.Equal(1, Patches("old"));

        _refusal = null;
        await Clock.ElapseAsync(Backoff);

        await Api.WaitAsync(_ => AnnotationOf("old", Hash) is not null, "the retry has succeeded");
        Assert.Equal(AnnotationOf("new", Hash), AnnotationOf("old", Hash));
    }

    /// <summary>A cache that lags makes a running leader repeat a touch.</summary>
    [Fact]
    public async Task Pod_ThatIsConcerned_IsTouchedTwice()
    {
        AddPod("new");

        for (var round = 0; round < 4; round++)
        {
            _cluster.FeedPod(InjectedPods.Path + "new");
            await ConfigureAsync(8080);
            Clock.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Matches("^[0-9a-f]+$", AnnotationOf("new", Hash));
        Assert.Equal(2, Patches("new"));
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _annotator.Dispose();
        _listener.Dispose();
        _stop.Dispose();
        _cluster.Dispose();
        await _services.DisposeAsync();
    }

    private AgentPod AddPod(string name, string? mark = null)
    {
        var pod = InjectedPods.Create("orders", "pico.dev/inject: 'true'").Ready(Clock.GetUtcNow());
        if (mark is not null)
            pod["metadata"]!["annotations"]![Ready] = mark;
        Api.Put(InjectedPods.Path + name, pod);
        return _cluster.FeedPod(InjectedPods.Path + name);
    }

    // The first look writes the ConfigMap, and the second touches the pods.
    private async Task ConfigureAsync(int port)
    {
        Api.Put(RunningLeader.Orders, Manifests.ForPods("orders", "orders", port));
        _cluster.FeedEndpoint(RunningLeader.Orders);
        if (await _namespaces.ReconcileAsync("shop", _stop.Token) != TimeSpan.FromMilliseconds(200))
            return;
        var map = _cluster.Read<V1ConfigMap>("/api/v1/namespaces/shop/configmaps/pico-agent-endpoints");
        _cluster.View.ConfigMaps.Set(new("shop", map.Metadata.Name), map);
        await _namespaces.ReconcileAsync("shop", _stop.Token);
    }

    // Returns while the retries pause after the first of them.
    private async Task<List<string>> RefuseManyAsync()
    {
        List<string> pods = [.. Enumerable.Range(0, 30).Select(n => $"old-{n}")];
        foreach (var pod in pods)
            await _annotator.WriteReadinessAsync(AddPod(pod).Key, _stop.Token);
        await Clock.ElapseAsync(Backoff);
        await Clock.WhenTimerAsync(Pace);
        return pods;
    }

    // Gives the backoff before a retry that is refused.
    private async Task<TimeSpan> RetryAsync()
    {
        var pause = await Clock.ElapseAsync(Backoff);
        await Clock.ElapseAsync(Pace);
        return pause;
    }

    private int Patches(string prefix) => Api.Count($"PATCH {InjectedPods.Path}{prefix}");

    private string? AnnotationOf(string pod, string name) => (string?)Api.Get(InjectedPods.Path + pod)!["metadata"]!["annotations"]![name];
}
