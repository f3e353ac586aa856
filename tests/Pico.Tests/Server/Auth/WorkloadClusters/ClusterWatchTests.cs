using System.Net;
using System.Text.Json;
using Pico.Kubernetes.Discovery;
using Pico.Kubernetes.Watching;
using Pico.Server.Auth;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Server.Auth.WorkloadClusters;

/// <summary>How a server reads PicoWorkloadClusters from the Kubernetes API, and what it does while it cannot.</summary>
public sealed class ClusterWatchTests : IAsyncDisposable
{
    private static readonly TimerOwner Pause = typeof(Informer<,>);

    private readonly GateScene _scene = new();
    private readonly FakeApiServer _api = new();
    private readonly KubeAccess _access;
    private readonly ClusterSigner _store = new();
    private readonly ClusterSigner _other = new();
    private volatile HttpStatusCode _status = HttpStatusCode.OK;

    public ClusterWatchTests()
    {
        _api.Intercept = _ => _status == HttpStatusCode.OK ? null : FakeApiServer.Fail(_status, $"{_status}");
        _access = KubeAccess.Over(_api.Connect(PacedClock.Shared), "pico");
        _scene.Options.WorkloadClusterSource = new WorkloadClusterResources(_access, "pico", _scene.Log, _scene.Clock);
    }

    public async ValueTask DisposeAsync()
    {
        await _scene.DisposeAsync();
        _access.Dispose();
        _api.Dispose();
    }

    [Fact]
    public async Task Resources_CountOnlyInTheReleasesNamespace_AndGoByNameIfEquallyOld()
    {
        Put("store", new { spec = new { jwks = _other.Jwks, suspended = true } }, "shop");
        Put("foreign", new { spec = new { jwks = _other.Jwks } }, "shop");
        Put("twin", new { spec = new { jwks = _store.Jwks } });
        Put("store", new { spec = new { jwks = _store.Jwks } });
        Put("empty", new { });

        await StartAsync();

        Assert.Equal(("store", null), (await _scene.AdmitAsync(_store), await _scene.AdmitAsync(_other)));
        Assert.Equal(["empty", "store", "twin"], _scene.Store.All.Select(setup => setup.Name));
    }

    [Fact]
    public async Task Status_IsPassedOn_AndAFinalizerDoesNotProlongAccess()
    {
        var spec = new { jwks = _store.Jwks };
        Put("store", new { spec });
        await StartAsync();
        var admitted = (await _scene.VerifyAsync(_store)).Token!;

        Put("store", new { spec, status = new { conditions = new[] { new { type = "Connected", status = "False", lastTransitionTime = _api.Now } } } });
        await Eventually.TrueAsync(() => _scene.Store.StoredOf("store")?.Since == _api.Now);
        Assert.Null(_scene.Gate.FindWithdrawal(admitted));
        Put("store", new { spec, metadata = new { deletionTimestamp = _api.Now } });

        await Eventually.TrueAsync(() => _scene.Gate.FindWithdrawal(admitted) is not null);
    }

    [Theory]
    [InlineData(HttpStatusCode.NotFound, false)]
    [InlineData(HttpStatusCode.Forbidden, false)]
    [InlineData(HttpStatusCode.ServiceUnavailable, true)]
    public async Task Server_WithoutAList_TellsAgentsToRetry_UnlessTheCrdOrPermissionIsMissing(HttpStatusCode status, bool keepsWaiting)
    {
        _status = status;
        Put("store", new { spec = new { jwks = _store.Jwks } });
        await _scene.StartAsync(_scene.Issuer("other", _other.Jwks));
        Assert.True((await _scene.VerifyAsync(_store)).LacksKeys);

        await RetryAsync(4);

        await Eventually.TrueAsync(() => _scene.Store.IsKnown != keepsWaiting);
        var refusal = await _scene.VerifyAsync(_store);
        Assert.Equal((TokenFailure.UnknownKey, keepsWaiting), (refusal.Failure, refusal.LacksKeys));
        Assert.Equal("other", await _scene.AdmitAsync(_other));
        _status = HttpStatusCode.OK;
        await _scene.Clock.ElapseAsync(Pause);
        await Eventually.TrueAsync(async () => await _scene.AdmitAsync(_store) == "store");
    }

    [Theory]
    [InlineData(HttpStatusCode.NotFound)]
    [InlineData(HttpStatusCode.Forbidden)]
    [InlineData(HttpStatusCode.ServiceUnavailable)]
    public async Task List_HoldsThroughAnyFailure_AndMissedChangesApplyAfterwards(HttpStatusCode status)
    {
        Put("store", new { spec = new { jwks = _store.Jwks } });
        await StartAsync();
        await FailAsync(status);
        _api.Remove(PathOf("store"));
        Put("store", new { spec = new { jwks = _other.Jwks } });

        await RetryAsync(6);

        var admitted = await _scene.VerifyAsync(_store);
        Assert.True(admitted.IsValid);
        _status = HttpStatusCode.OK;
        await _scene.Clock.ElapseAsync(Pause);
        await Eventually.TrueAsync(() => _scene.Gate.FindWithdrawal(admitted.Token) is not null);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)] // somebody takes the permission away
    [InlineData(true, true)]
    public async Task LingeringServer_WithoutThePermission_GivesUpOnlyIfItHasAResource(bool hadList, bool hasResource)
    {
        if (hasResource)
            Put("store", new { spec = new { jwks = _store.Jwks } });
        _status = hadList ? HttpStatusCode.OK : HttpStatusCode.Forbidden;
        await _scene.StartAsync();
        if (hadList)
            await FailAsync(HttpStatusCode.Forbidden);

        var failing = _access.WhenWatchFailsAsync(_scene.Clock, TestContext.Current.CancellationToken);
        await _scene.Clock.WhenTimerAsync(typeof(WatchGuard)); // set on another thread, which the clock must not overtake
        for (var end = _scene.Now + (2 * WatchGuard.Limit); _scene.Now < end;)
            await RetryAsync(1);

        if (hasResource)
            await Eventually.TrueAsync(() => failing.IsCompletedSuccessfully);
        else
            await _scene.Clock.WhenTimerAsync(typeof(WatchGuard));
    }

    private static string PathOf(string name, string @namespace = "pico") => $"/apis/pico.dev/v1alpha1/namespaces/{@namespace}/picoworkloadclusters/{name}";

    private void Put(string name, object resource, string @namespace = "pico") => _api.Put(PathOf(name, @namespace), JsonSerializer.Serialize(resource));

    private async Task StartAsync()
    {
        await _scene.StartAsync();
        await _scene.Store.Known.WaitAsync(TestContext.Current.CancellationToken);
    }

    private async Task FailAsync(HttpStatusCode status)
    {
        await _api.WaitAsync(api => api.Count("GET") == 2, "the server lists and watches");
        _status = status;
        _api.CutWatches();
    }

    private async Task RetryAsync(int times)
    {
        for (var i = 0; i < times; i++)
            await _scene.Clock.ElapseAsync(Pause);
        await _scene.Clock.WhenTimerAsync(Pause);
    }
}
