using System.Diagnostics.CodeAnalysis;
using System.Diagnostics.Metrics;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Cache.Servers;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Settings;
using Pico.Kubernetes.WorkloadClusters;
using Pico.Model;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.WorkloadClusters;

/// <summary>When the controller changes a PicoWorkloadCluster's conditions, and when it must not, in simulated time.</summary>
public sealed class WorkloadClusterTimingTests : IDisposable
{
    private const string Clusters = "/apis/pico.dev/v1alpha1/namespaces/pico/picoworkloadclusters/";
    private const string Edge = "edge";

    private readonly TestClock _time = new(new(2026, 1, 1, 12, 0, 0, TimeSpan.Zero));
    private readonly FakeApiServer _api = new();
    private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private ClusterView _view;
    private WorkloadClusterReconciler _reconciler;
    private TimeSpan? _requeueAfter;

    public WorkloadClusterTimingTests()
    {
        RestartController();
        Create(Edge);
    }

    private DateTimeOffset Now => _time.GetUtcNow();

    private int Writes => _api.Count("PATCH");

    private PicoWorkloadCluster Resource => KubeJson.Deserialize<PicoWorkloadCluster>(_api.Get(Clusters + Edge)!.ToJsonString());

    private string Conditions => string.Join(", ", Resource.Status?.Conditions?.Select(c => $"{c.Type} {c.Status} {c.Reason}") ?? []);

    [Fact]
    public async Task RollingUpdate_OfServersAndController_WritesNothing()
    {
        await ConnectAsync();

        await ForAsync(5, Server("a", Connected()), Silent("b", isReady: false));
        await ForAsync(2, Server("a", Departed()), Server("b"));
        await ForAsync(3, Server("b", AtNewServer()));
        RestartController();
        await ForAsync(5, Server("b", Idle()));
        await ForAsync(60, Server("b", Connected()));

        Assert.Equal(1, Writes);
    }

    /// <summary>To the controller, a rolling update of the cluster's only Deployment is such an outage too.</summary>
    [Theory]
    [InlineData(10)]
    [InlineData(29)]
    public async Task Outage_OfTheClusterOrOfAllServers_WritesNothingIfItIsShort(int seconds)
    {
        await ConnectAsync();

        await ForAsync(seconds, Server("a", Departed()));
        await ForAsync(60, Server("a", Connected()));
        await ForAsync(seconds, Silent("a"));
        await ForAsync(seconds, Server("b", AtNewServer()));
        await ForAsync(60, Server("b", Connected()));

        Assert.Equal(1, Writes);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Cluster_IsOffline30SecondsAfterItsLastAgent_AlsoIfItsServerDied(bool isReported)
    {
        await ConnectAsync();
        var lostAt = Now;
        var server = Server("b", isReported ? Departed() : Idle());

        await ForAsync(30, server);
        Assert.Equal((1, TimeSpan.FromSeconds(1)), (Writes, _requeueAfter));
        await ForAsync(1, server);

        Assert.Equal("Accepted True Accepted, Connected False NotConnected, Ready False NotConnected", Conditions);
        Assert.Equal(lostAt, Resource.Stored!.Since);
        Assert.Null(_requeueAfter);
    }

    [Theory]
    [InlineData(10, 0)]
    [InlineData(300, 2)]
    public async Task OfflineCluster_KeepsItsSinceAndCause_ThroughARestartOfEverything(int secondsWithoutServers, int writes)
    {
        await ConnectAsync();
        await ForAsync(60, Server("a", Departed()));
        var (offline, before) = (Resource.Stored, Writes);
        Assert.False(offline!.IsConnected);

        RestartController();
        await ForAsync(secondsWithoutServers);
        Assert.Equal(offline, Resource.Stored);
        await ForAsync(60, Server("b", AtNewServer()));

        Assert.Equal(offline, Resource.Stored);
        Assert.EndsWith("Ready False NotConnected", Conditions, StringComparison.Ordinal);
        Assert.Equal(writes, Writes - before);
    }

    [Theory]
    [InlineData(5, true)]
    [InlineData(3 * 24 * 60, false)]
    public async Task NewLeader_DatesAnOutageByTheLastReportedDeparture_OnlyIfThatIsRecent(int minutes, bool isRecent)
    {
        await ConnectAsync();
        var departed = Departed();
        _time.Advance(TimeSpan.FromMinutes(minutes));
        var expected = isRecent ? departed.LastSeen!.At : Now;

        RestartController();
        await ForAsync(31, Server("a", departed));

        Assert.Equal((false, expected), (Resource.Stored!.IsConnected, Resource.Stored.Since));
    }

    [Fact]
    public async Task Cluster_WhoseServerCannotBeQueried_IsUnknown_AndOfflineOnlyOnceThatServerIsGone()
    {
        await ConnectAsync();

        await ForAsync(120, Silent("a"), Server("b", Idle()));
        Assert.Contains("Connected Unknown ServersUnreachable", Conditions, StringComparison.Ordinal);

        await ForAsync(1, Server("b", Idle()));
        Assert.Contains("Connected False NotConnected", Conditions, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("predecessor", 1)]
    [InlineData(Edge, 0)]
    public async Task Report_OfAnotherResourceOrGeneration_DoesNotCount(string uid, int generation)
    {
        var server = Server("a", Connected() with { Setup = Idle().Setup with { Uid = uid, Generation = generation } });

        await ForAsync(30, server);
        Assert.Equal(0, Writes);
        await ForAsync(1, server);

        Assert.Equal("Accepted Unknown NotRead, Ready Unknown NotRead", Conditions);
    }

    [Fact]
    public async Task Refusals_OfAgentsThatKeepRetrying_AreWrittenOnceInFiveMinutes()
    {
        for (var retry = 0; retry <= 30; retry++)
            await ForAsync(10, Server("a", Idle() with { LastRefusal = new(Now, $"Token {retry} has expired.", "192.0.2.1") }));

        Assert.Equal(2, Writes);
        Assert.Contains("Token 30", Resource.Status!.Connection!.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ThousandClusters_AtRest_CauseNoWriteAndNoTimer_AlsoAtANewLeader()
    {
        string[] names = [Edge, .. Enumerable.Range(1, 999).Select(number => $"store-{number}")];
        Array.ForEach(names, Create);
        _time.Advance(TimeSpan.FromMilliseconds(1500));
        var server = Server("a", [.. names[..600].Select(Connected), .. names[600..900].Select(Departed), .. names[900..].Select(Idle)]);
        _time.Advance(TimeSpan.FromHours(1));
        await ForAsync(1, server);
        Assert.Equal(1000, Writes);

        _view.Remote.Survey.WorkloadClusters.Changed += name => Assert.Fail($"{name} has changed");
        _time.Advance(TimeSpan.FromDays(1));
        await ForAsync(1, server);
        RestartController();
        await ForAsync(1, server);

        Assert.Equal(1000, _api.Requests.Count);
        Assert.Null(_requeueAfter);
    }

    public void Dispose()
    {
        _services.Dispose();
        _api.Dispose();
    }

    private static ServerReport Silent(string name, bool isReady = true) =>
        new(new(name, name, new(IPAddress.Loopback, 1), isReady, true, []), null, "refused");

    private static ServerReport Server(string name, params WorkloadClusterReport[] clusters) =>
        new(Silent(name).Server, new("20000-29999", []) { WorkloadClusters = clusters }, "");

    private WorkloadClusterReport Idle(string name = Edge) => new(new(name, IsResource: true) { Uid = name, Generation = 1 }) { SetupSince = _time.Start };

    private WorkloadClusterReport AtNewServer() => Idle() with { SetupSince = Now };

    private WorkloadClusterReport Connected(string name = Edge) => Idle(name) with { ConnectedSince = Now };

    private WorkloadClusterReport Departed(string name = Edge) =>
        Idle(name) with { LastSeen = new(Now, "The agent closed the connection.", "", "", "192.0.2.1"), LossNoticedAt = Now };

    private void Create(string name) => _api.Put(Clusters + name, $$"""{"metadata": {"uid": "{{name}}"}, "spec": {} }""");

    [MemberNotNull(nameof(_view), nameof(_reconciler))]
    private void RestartController()
    {
        var options = new ControllerOptions { Namespace = "pico", Remote = { ServerLabels = ["app=pico"] } };
        var client = _api.Connect(PacedClock.Shared);
        var logger = NullLogger.Instance;
        _view = new(client, options, new(client, options, _time, logger), _time, logger);
        _reconciler = new(client, _view, new(client, "test", new(_services.GetRequiredService<IMeterFactory>()), _time, logger), _time);
    }

    private async Task ConnectAsync()
    {
        await ForAsync(60, Server("a", Connected()));
        Assert.Equal("Accepted True Accepted, Connected True AgentsConnected, Ready True Ready", Conditions);
    }

    // Reconciles every resource at the start of each second, so that even a brief change would be written.
    private async Task ForAsync(int seconds, params ServerReport[] servers)
    {
        for (var second = 0; second < seconds; second++)
        {
            _view.Remote.Survey.Note(servers);
            _requeueAfter = null;
            foreach (var cluster in _api.Objects(Clusters).Select(json => KubeJson.Deserialize<PicoWorkloadCluster>(json.ToJsonString())))
            {
                _view.WorkloadClusters.Set(cluster.Key, cluster);
                _requeueAfter = await _reconciler.ReconcileAsync(cluster.Key, TestContext.Current.CancellationToken) ?? _requeueAfter;
            }

            _time.Advance(TimeSpan.FromSeconds(1));
        }
    }
}
