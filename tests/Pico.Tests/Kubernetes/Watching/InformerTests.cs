using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;
using k8s.Models;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Watching;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Watching;

public sealed class InformerTests : IDisposable
{
    private const string Watch = "GET /api/v1/services?watch=true";

    private readonly FakeApiServer _api = new();
    private readonly ObjectStore<V1Service> _store = new();
    private readonly CancellationTokenSource _stop = new();

    [Fact]
    public async Task Start_WithMoreThanAPage_KnowsEverything()
    {
        for (var i = 0; i < 1201; i++)
            Put($"n{i}");

        var informer = Start();
        await informer.Synced.WaitAsync(TimeSpan.FromSeconds(20), PacedClock.Shared, TestContext.Current.CancellationToken);

        Assert.Equal(1201, _store.Count);
        Assert.Equal(3, _api.Count("GET /api/v1/services?limit="));
    }

    [Theory]
    [InlineData(null, 0, 3.2)]
    [InlineData(HttpStatusCode.ServiceUnavailable, 0, 3.2)]
    [InlineData(HttpStatusCode.Forbidden, 15, 30)]
    [InlineData(HttpStatusCode.GatewayTimeout, 15, 30)]
    public async Task Pause_AfterManyFailures_IsShortIfTheApiServerIsAway(HttpStatusCode? answer, double least, double most)
    {
        var time = new TestClock();
        _api.Intercept = _ => answer is { } status ? new(status) : throw new HttpRequestException(HttpRequestError.ConnectionError);
        using var failed = new SemaphoreSlim(0);
        var informer = new Informer<V1Service, V1Service>(
            _api.Connect(PacedClock.Shared), ResourceTypes.Services, new(null), static s => s, _store, time, NullLogger.Instance, _ => failed.Release());
        _ = informer.RunAsync(_stop.Token);
        for (var failures = 0; failures < 20; failures++)
        {
            await failed.WaitAsync(TestContext.Current.CancellationToken);
            await time.ElapseAsync(typeof(Informer<,>));
        }

        await failed.WaitAsync(TestContext.Current.CancellationToken);
        var pause = await time.WhenTimerAsync(typeof(Informer<,>));
        _api.Intercept = static _ => null;
        time.Advance(pause);

        await informer.Synced;
        Assert.InRange(pause.TotalSeconds, least, most);
    }

    [Fact]
    public async Task Changes_AfterTheList_ArriveInOrder()
    {
        Put("a");
        await Start().Synced;

        Put("b");
        _api.Remove(Path("a"));
        await WaitAsync(() => _store.Get(new("ns", "b")) is not null && _store.Get(new("ns", "a")) is null);

        Assert.Equal(1, _store.Count);
    }

    [Fact]
    public async Task CutWatch_IsTakenUpWhereItWas_WithoutListing()
    {
        await Start().Synced;
        Put("a");
        await WaitAsync(() => _store.Count == 1);

        _api.CutWatches();
        Put("b");
        await WaitAsync(() => _store.Count == 2);

        Assert.Equal(1, _api.Count("GET /api/v1/services?limit="));
    }

    [Fact(Timeout = 60_000)]
    public async Task SilentWatch_IsNoticedWithinTwoMinutes_AndResumedWithoutListing()
    {
        var time = new TestClock();
        var failure = new TaskCompletionSource<Exception>(TaskCreationOptions.RunContinuationsAsynchronously);
        _api.Intercept = static request => request.RequestUri!.Query.Contains("watch=true", StringComparison.Ordinal) ? FakeApiServer.Hang() : null;
        Start(time, e => failure.TrySetResult(e));
        await _api.WaitAsync(static api => api.Count(Watch) == 1, "it watches");
        _api.Intercept = static _ => null;
        Put("a");

        time.Advance(TimeSpan.FromSeconds(110));

        Assert.IsType<TimeoutException>(await failure.Task);
        await time.ElapseAsync(typeof(Informer<,>));
        await WaitAsync(() => _store.Count == 1);
        Assert.InRange(time.GetUtcNow() - time.Start, TimeSpan.Zero, TimeSpan.FromMinutes(2));
        Assert.Equal(1, _api.Count("GET /api/v1/services?limit="));
    }

    [Fact(Timeout = 60_000)]
    public async Task WatchOfEvents_WhichGetsNoBookmarks_LastsSixMinutes()
    {
        var informer = new Informer<Corev1Event, Corev1Event>(
            _api.Connect(PacedClock.Shared), ResourceTypes.Events, new(null), static e => e, new(), new TestClock(), NullLogger.Instance);

        _ = informer.RunAsync(_stop.Token);

        await _api.WaitAsync(static api => api.Count("GET /api/v1/events?watch=true") == 1, "it watches");
        Assert.InRange(int.Parse(_api.Requests[^1].Split("timeoutSeconds=")[1], CultureInfo.InvariantCulture), 360, 380);
    }

    [Fact(Timeout = 60_000)]
    public async Task QuietWatches_ThatEndALittleLate_CauseNoFailureAndNoList()
    {
        var time = new TestClock();
        var failures = 0;
        Start(time, _ => Interlocked.Increment(ref failures));

        for (var count = 1; count <= 10; count++)
        {
            await _api.WaitAsync(api => api.Count(Watch) == count, $"it has begun {count} watches");
            var seconds = int.Parse(_api.Requests[^1].Split("timeoutSeconds=")[1], CultureInfo.InvariantCulture);
            Assert.InRange(seconds, 60, 80);
            time.Advance(TimeSpan.FromSeconds(seconds + 20));
            _api.CutWatches();
        }

        await _api.WaitAsync(static api => api.Count(Watch) == 11, "it watches again");
        Assert.Equal(0, failures);
        Assert.Equal(1, _api.Count("GET /api/v1/services?limit="));
    }

    [Fact]
    public async Task ExpiredVersion_MeansToListAgain_AndFindsWhatWasDeletedMeanwhile()
    {
        Put("a");
        await Start().Synced;
        await _api.WaitAsync(a => a.Count("GET /api/v1/services?watch=true") == 1, "it watches");

        // All of it happens before the next watch is answered: failed watches would be a reason to list, too.
        _api.Intercept = _ =>
        {
            _api.Intercept = static _ => null;
            _api.Remove(Path("a"));
            Put("b");
            _api.Compact();
            return null;
        };
        _api.CutWatches();
        await WaitAsync(() => _store.Get(new("ns", "b")) is not null);

        Assert.Null(_store.Get(new("ns", "a")));
        Assert.Equal(2, _api.Count("GET /api/v1/services?limit="));
    }

    [Fact]
    public async Task ApiServerThatIsAway_LeavesWhatIsKnown_AndIsFoundAgain()
    {
        Put("a");
        await Start().Synced;

        _api.Intercept = static _ => throw new HttpRequestException("connection refused");
        _api.CutWatches();
        await _api.WaitAsync(a => a.Count("GET /api/v1/services?watch=true") >= 3, "it tries again");
        Assert.Equal(1, _store.Count);
        Put("b");
        _api.Intercept = static _ => null;

        await WaitAsync(() => _store.Count == 2);
    }

    [Fact]
    public async Task ApiServerThatComesBackFromABackup_IsListedAgain()
    {
        Put("a");
        Put("b");
        await Start().Synced;
        await _api.WaitAsync(a => a.Count("GET /api/v1/services?watch=true") == 1, "it watches");

        _api.Intercept = static _ => throw new HttpRequestException("connection refused");
        _api.CutWatches();
        await _api.WaitAsync(a => a.Count("GET /api/v1/services?") >= 5, "it tries again");
        // What happened after the backup is gone, and no watch tells of it.
        _api.Remove(Path("b"));
        _api.Intercept = static r =>
            r.RequestUri!.Query.Contains("watch=true", StringComparison.Ordinal) ? FakeApiServer.Fail(HttpStatusCode.ServiceUnavailable, "watches nothing") : null;

        await WaitAsync(() => _store.Get(new("ns", "b")) is null);
        Assert.NotNull(_store.Get(new("ns", "a")));
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("{\"items\": [], \"metadata\": {}}")]
    public async Task AnswerThatIsNoList_ChangesNothing(string answer)
    {
        Put("a");
        await Start().Synced;

        var answers = 0;
        _api.Intercept = r =>
        {
            if (r.RequestUri!.Query.Contains("watch=true", StringComparison.Ordinal))
                return FakeApiServer.Fail(HttpStatusCode.Gone, "Expired");
            Interlocked.Increment(ref answers);
            return FakeApiServer.Json(JsonNode.Parse(answer)!.AsObject());
        };
        _api.CutWatches();
        await _api.WaitAsync(_ => Volatile.Read(ref answers) >= 2, "it is answered");
        Assert.Equal(1, _store.Count);
        Put("b");
        _api.Intercept = static _ => null;

        await WaitAsync(() => _store.Count == 2);
    }

    [Fact]
    public async Task SeveralNamespaces_ShareAStore_AndListOnlyTheirOwnAgain()
    {
        Put("a");
        _api.Put("/api/v1/namespaces/other/services/b", "{}");
        _api.Put("/api/v1/namespaces/third/services/c", "{}");
        await Start("ns").Synced;
        await Start("other").Synced;

        Assert.Equal(2, _store.Count);
        Assert.Single(_store.In("other"));
    }

    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
        _api.Dispose();
    }

    private static string Path(string name) => $"/api/v1/namespaces/ns/services/{name}";

    private void Put(string name) => _api.Put(Path(name), "{}");

    private Informer<V1Service, V1Service> Start(string? @namespace = null)
    {
        var informer = new Informer<V1Service, V1Service>(
            _api.Connect(PacedClock.Shared), ResourceTypes.Services, new ListQuery(@namespace), static s => s, _store, PacedClock.Shared, NullLogger.Instance);
        _ = informer.RunAsync(_stop.Token);
        return informer;
    }

    private void Start(TestClock time, Action<Exception> onFailure) => _ = new Informer<V1Service, V1Service>(
        _api.Connect(time), ResourceTypes.Services, new(null), static s => s, _store, time, NullLogger.Instance, onFailure).RunAsync(_stop.Token);

    private async Task WaitAsync(Func<bool> condition)
    {
        var changed = new SemaphoreSlim(0);
        _store.Changed += (_, _, _) => changed.Release();
        while (!condition())
            Assert.True(await changed.WaitAsync(PacedClock.RealPatience, TestContext.Current.CancellationToken), "The change never arrived.");
    }
}
