using System.Text;
using System.Threading.Channels;
using Pico.Kubernetes.AgentPods;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.AgentPods;

/// <summary>Reviews that overlap share their lists, and none gets quotas from before it began.</summary>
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
    public async Task SlowListOfEndpoints_IsSharedWithTheNextRead_WhoseQuotasAreFresh()
    {
        PutQuota(used: 1);
        var first = await BeginHeldReadAsync();
        PutQuota(used: 4);
        var second = ReadAsync();

        Assert.Equal(TimeSpan.FromMilliseconds(250), await _time.ElapseAsync(new(typeof(NamespaceReader), "RunAsync")));
        await _api.WaitAsync(static api => api.Count("GET") == 5, "quotas and LimitRanges are requested again");
        ReleaseList("""{"spec": {"port": 8004}}""");

        Assert.Equal(("1", "4"), (UsedCpu(await first), UsedCpu(await second)));
        Assert.Equal(8004, Assert.Single((await second).Endpoints).Spec.Port);
        Assert.Equal(1, _api.Count($"GET {Endpoints}"));
    }

    [Fact(Timeout = 60_000)]
    public async Task List_ThatHangs_CountsAsEmptyAfterTwoSeconds_AndDelaysNoOtherNamespace()
    {
        var read = await BeginHeldReadAsync();
        await _reader.ReadAsync("billing", TestContext.Current.CancellationToken);
        Assert.False(read.IsCompleted);

        _time.Advance(TimeSpan.FromSeconds(2));

        Assert.Empty((await read).Endpoints);
        Assert.Contains(_log.Messages, line => line.Message.StartsWith("Cannot list picoendpoints in namespace shop", StringComparison.Ordinal));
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
        _api.Intercept = request =>
            request.RequestUri!.AbsolutePath == Endpoints ? new() { Content = new StreamContent(new LineStream(_heldList.Reader)) } : null;
        var read = ReadAsync();
        await _api.WaitAsync(static api => api.Count("GET") == 3, "all three kinds are requested");
        _api.Intercept = static _ => null;
        return read;
    }

    private void ReleaseList(string items = "")
    {
        _heldList.Writer.TryWrite(Encoding.UTF8.GetBytes($$"""{"metadata": {"resourceVersion": "1"}, "items": [{{items}}]}"""));
        _heldList.Writer.Complete();
    }
}
