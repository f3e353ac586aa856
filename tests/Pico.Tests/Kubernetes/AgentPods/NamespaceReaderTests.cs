using System.Threading.Channels;
using Pico.Kubernetes.AgentPods;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.AgentPods;

/// <summary>Reviews that overlap share their lists, and none gets facts from before it began.</summary>
public sealed class NamespaceReaderTests : IDisposable
{
    private const string Quota = "/api/v1/namespaces/shop/resourcequotas/compute";
    private const string Endpoints = "/apis/pico.dev/v1alpha1/namespaces/shop/picoendpoints";

    private readonly FakeApiServer _api = new();
    private readonly TestClock _time = new();
    private readonly RecordingLogger _log = new();
    private readonly Channel<byte[]> _heldList = Channel.CreateUnbounded<byte[]>();
    private readonly NamespaceReader _reader;

    public NamespaceReaderTests() => _reader = new(_api.Connect(_time), _time, _log);

    [Fact(Timeout = 60_000)]
    public async Task Burst_DuringARead_SharesOneMore_WhichSeesWhatHasJustChanged()
    {
        PutQuota(used: 1);
        var first = await BeginHeldReadAsync();
        PutQuota(used: 4);
        _api.Put($"{Endpoints}/orders", """{"spec": {"port": 8004}}""");

        var burst = Enumerable.Range(0, 29).Select(_ => ReadAsync()).ToArray();
        ReleaseList();

        Assert.Equal("1", UsedCpu(await first));
        Assert.All(await Task.WhenAll(burst), facts => Assert.Equal(("4", 8004), (UsedCpu(facts), Assert.Single(facts.Endpoints).Spec.Port)));
        Assert.Equal(6, _api.Requests.Count);
        Assert.Empty(_log.Messages);
    }

    [Fact]
    public async Task Read_AfterAnother_IsNotServedFromIt()
    {
        PutQuota(used: 1);
        await ReadAsync();
        PutQuota(used: 4);

        Assert.Equal("4", UsedCpu(await ReadAsync()));
    }

    [Fact(Timeout = 60_000)]
    public async Task Read_ThatHangs_DelaysItsNamespaceAQuarterSecond_AndNoOther()
    {
        var first = await BeginHeldReadAsync();
        var second = ReadAsync();
        await _reader.ReadAsync("billing", TestContext.Current.CancellationToken);

        Assert.Equal(TimeSpan.FromMilliseconds(250), await _time.ElapseAsync(new(typeof(NamespaceReader), "RunAsync")));
        await second;
        Assert.False(first.IsCompleted);

        _time.Advance(TimeSpan.FromMilliseconds(1750));
        Assert.Empty((await first).Endpoints);
        Assert.StartsWith("Cannot list picoendpoints in namespace shop", Assert.Single(_log.Messages).Message, StringComparison.Ordinal);
    }

    [Fact(Timeout = 60_000)]
    public async Task Caller_ThatGivesUp_DoesNotEndTheSharedRead()
    {
        PutQuota(used: 1);
        _ = await BeginHeldReadAsync();
        using var impatience = new CancellationTokenSource();
        var impatient = _reader.ReadAsync("shop", impatience.Token);
        var patient = ReadAsync();

        await impatience.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => impatient);
        ReleaseList();

        Assert.Equal("1", UsedCpu(await patient));
    }

    public void Dispose()
    {
        _api.Dispose();
        _log.Dispose();
    }

    private static string UsedCpu(NamespaceFacts facts) => $"{Assert.Single(facts.Quotas).Status.Used["cpu"]}";

    private void PutQuota(int used) => _api.Put(Quota, $$"""{"status": {"hard": {"cpu": "4"}, "used": {"cpu": "{{used}}"} } }""");

    private Task<NamespaceFacts> ReadAsync() => _reader.ReadAsync("shop", TestContext.Current.CancellationToken);

    // Its list of PicoEndpoints stays open until ReleaseList.
    private async Task<Task<NamespaceFacts>> BeginHeldReadAsync()
    {
        _api.Intercept = request => request.RequestUri!.AbsolutePath == Endpoints ? new() { Content = new StreamContent(new LineStream(_heldList.Reader)) } : null;
        var read = ReadAsync();
        await _api.WaitAsync(static api => api.Count("GET") == 3, "all three kinds are requested");
        _api.Intercept = static _ => null;
        return read;
    }

    private void ReleaseList()
    {
        _heldList.Writer.TryWrite("""{"metadata": {"resourceVersion": "1"}}"""u8.ToArray());
        _heldList.Writer.Complete();
    }
}
