using System.Net;
using k8s.Models;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Watching;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Watching;

/// <summary>How a lingering server finds out that it would not hear of a withdrawal.</summary>
public sealed class WatchGuardTests : IDisposable
{
    private const string Watch = "GET /api/v1/services?watch=true";

    private readonly FakeApiServer _api = new();
    private readonly TestClock _time = new();
    private readonly WatchGuard _guard = new();
    private readonly CancellationTokenSource _stop = new();

    [Fact(Timeout = 60_000)]
    public async Task PermissionTakenAway_WhileALongWatchRuns_IsFoundAfterTwoMinutes()
    {
        Start();
        await UntilWatchesAsync(1);
        _time.Advance(TimeSpan.FromMinutes(1));
        _api.Intercept = _ => new(HttpStatusCode.Forbidden);

        var failing = _guard.WhenFailingAsync(_time, TestContext.Current.CancellationToken);
        await UntilWatchesAsync(2);
        Assert.Equal(WatchGuard.Limit, await _time.WhenTimerAsync(typeof(WatchGuard)));
        _time.Advance(WatchGuard.Limit - TimeSpan.FromSeconds(1));
        Assert.False(failing.IsCompleted);
        _time.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal("its watch of services in the Kubernetes API has been failing for 2 minutes", await failing);
    }

    [Fact(Timeout = 60_000)]
    public async Task Watches_ThatWork_AreBriefAndNeverFail()
    {
        Start();
        await UntilWatchesAsync(1);

        var failing = _guard.WhenFailingAsync(_time, TestContext.Current.CancellationToken);
        for (var count = 2; count < 30; count++)
        {
            await UntilWatchesAsync(count);
            Assert.EndsWith("timeoutSeconds=20", _api.Requests[^1], StringComparison.Ordinal);
            _time.Advance(WatchGuard.BriefWatch);
            _api.CutWatches();
        }

        await UntilWatchesAsync(30);
        Assert.False(failing.IsCompleted);
        Assert.Equal(1, _api.Count("GET /api/v1/services?limit="));
    }

    [Fact(Timeout = 60_000)]
    public async Task ApiServer_IsBackJustBeforeTheLimit_IsAskedInTime()
    {
        Start();
        await UntilWatchesAsync(1);
        var began = _time.GetTimestamp();
        var back = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _api.Intercept = request =>
        {
            if (_time.GetElapsedTime(began) < WatchGuard.Limit - TimeSpan.FromSeconds(10))
                return new(HttpStatusCode.Forbidden);
            if (request.RequestUri!.Query.Contains("watch=true", StringComparison.Ordinal))
                back.TrySetResult();
            return null;
        };

        var failing = _guard.WhenFailingAsync(_time, TestContext.Current.CancellationToken);
        await _time.RunUntilAsync(back.Task, speed: 25);

        Assert.InRange(_time.GetElapsedTime(began), TimeSpan.Zero, WatchGuard.Limit);
        Assert.False(failing.IsCompleted);
    }

    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
        _guard.Dispose();
        _api.Dispose();
    }

    private Task UntilWatchesAsync(int count) => _api.WaitAsync(api => api.Count(Watch) >= count, $"it has begun {count} watches");

    private void Start() => _ = new Informer<V1Service, V1Service>(
        _api.Connect(_time), ResourceTypes.Services, new(null), static service => service, new(), _time, NullLogger.Instance)
    {
        Guard = _guard,
    }.RunAsync(_stop.Token);
}
