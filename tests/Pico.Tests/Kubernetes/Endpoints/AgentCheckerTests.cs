using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Endpoints;
using Pico.Kubernetes.Watching;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Endpoints;

/// <summary>Which agents are asked when, in simulated time.</summary>
public sealed class AgentCheckerTests : IAsyncDisposable
{
    private const string Annotated = "pico.dev/endpoints: orders/8080";
    private const string Injected = "pico.dev/inject: 'true'";
    private static readonly TimerOwner Pause = typeof(WorkQueue<>);

    private readonly FedView _cluster = new();
    private readonly ScriptedAgentPort _agent = new();
    private readonly ScriptedAgentPort _others = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly AgentChecker _checker;
    private readonly Task _running;

    public AgentCheckerTests()
    {
        _checker = new(_cluster.View, Clock, NullLogger.Instance);
        _running = _checker.RunAsync(_stop.Token);
        PutEndpoint(8080);
    }

    private TestClock Clock => _cluster.Clock;

    [Fact]
    public async Task Endpoint_ThatChanges_HasItsPodsCheckedAtOnce()
    {
        AddPod("web", "orders", Injected, _agent);
        await _agent.NextRequestAsync();

        PutEndpoint(9090);

        Assert.StartsWith("/check/", await _agent.NextRequestAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Pod_WithoutAnEndpoint_IsNotAsked_UntilOneSelectsIt()
    {
        var pod = AddPod("web", "later", Injected, _agent);
        Assert.Equal(TimeSpan.FromSeconds(30), await Clock.WhenTimerAsync(Pause));
        Assert.Null(_cluster.View.ReportOf(pod));

        PutEndpoint(8080, app: "later");

        Assert.EndsWith("?pod=started", await _agent.NextRequestAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Silence_IsBelievedAtTheThirdCheck()
    {
        var pod = AddPod("web", "orders", Injected, _agent);
        var beliefs = new List<bool>();

        for (var check = 0; check < 4; check++)
        {
            var pause = await Clock.WhenTimerAsync(Pause);
            beliefs.Add(_cluster.View.ReportOf(pod)!.Endpoints is null);
            _agent.Answer = "silent";
            Clock.Advance(pause);
        }

        Assert.Equal([false, false, false, true], beliefs);
    }

    [Theory]
    [InlineData("web", Annotated, "ok")]
    [InlineData("orders", Injected, "silent")]
    public async Task Pods_OfAnotherGroup_DoNotLengthenTheInterval(string app, string annotations, string answer)
    {
        _others.Answer = answer;
        AddOthers(250, app, annotations);
        await Clock.WhenTimerAsync(Pause, 250);

        var next = Clock.WhenNextTimerAsync(Pause);
        AddPod("web", "orders", Injected, _agent);

        Assert.Equal(TimeSpan.FromSeconds(2), await next);
    }

    [Fact]
    public async Task Pods_OfOneGroup_ShareAHundredChecksASecond()
    {
        AddOthers(250, "orders", Injected);

        await Clock.WhenTimerAsync(Pause, 250);

        Assert.Equal(TimeSpan.FromSeconds(2.5), Clock.TimeLeftOf(Pause)[^1]);
    }

    [Fact]
    public async Task AnnotatedPods_ThatGoDark_HoldUpNoPodOfAnEndpoint()
    {
        _others.Answer = "dark";
        AddOthers(200, "web", Annotated);

        AddPod("web", "orders", Injected, _agent);

        Assert.Equal(TimeSpan.FromSeconds(2), await Clock.WhenTimerAsync(Pause));
    }

    [Fact]
    public async Task Pods_ThatStayDark_HoldUpNoPodOfTheSameEndpoint()
    {
        _others.Answer = "silent";
        AddOthers(200, "orders", Injected);
        await Clock.WhenTimerAsync(Pause, 200);
        _others.Answer = "dark";
        Clock.Advance(TimeSpan.FromSeconds(2));

        AddPod("web", "orders", Injected, _agent);

        Assert.Equal(TimeSpan.FromSeconds(2), await Clock.WhenTimerAsync(Pause));
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _checker.Dispose();
        _stop.Dispose();
        _agent.Dispose();
        _others.Dispose();
        _cluster.Dispose();
    }

    private void PutEndpoint(int port, string app = "orders")
    {
        _cluster.Api.Put(RunningLeader.Orders, Manifests.ForPods("orders", app, port));
        _cluster.FeedEndpoint(RunningLeader.Orders);
    }

    private AgentPod AddPod(string name, string app, string annotations, ScriptedAgentPort agent)
    {
        _cluster.Api.Put(InjectedPods.Path + name, InjectedPods.Create(app, annotations, agent.Port).Ready(Clock.GetUtcNow().AddHours(-1)));
        return _cluster.FeedPod(InjectedPods.Path + name);
    }

    private void AddOthers(int count, string app, string annotations)
    {
        var first = AddPod("other", app, annotations, _others);
        for (var n = 1; n < count; n++)
            _cluster.View.Pods.Set(new("shop", $"other-{n}"), first with { Key = new("shop", $"other-{n}") });
    }
}
