using System.Net;
using System.Text;
using System.Threading.Channels;
using k8s.Models;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Watching;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Watching;

/// <summary>Lists that fail after some of their items have been read.</summary>
public sealed class InterruptedListTests : IDisposable
{
    private const string List = "GET /api/v1/services?limit=";

    // Longer than the reader's buffer, so that its first items are decoded before the rest fails.
    private static readonly string UnfinishedPage = """{"metadata": {"resourceVersion": "900", "continue": "next"}, "items": ["""
        + string.Join(',', Enumerable.Range(0, 2000).Select(i => $$$"""{"metadata": {"namespace": "ns", "name": "new-{{{i}}}"}}"""));

    private readonly FakeApiServer _api = new();
    private readonly ObjectStore<V1Service> _store = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly TestClock _time = new();
    private int _decoded;

    public enum Interruption
    {
        EndsEarly,
        IsReset,
        Expires,
    }

    [Theory]
    [InlineData(Interruption.EndsEarly)]
    [InlineData(Interruption.IsReset)]
    [InlineData(Interruption.Expires)]
    public async Task List_ThatFailsHalfway_ChangesNothing(Interruption interruption)
    {
        _api.Put("/api/v1/namespaces/ns/services/old", "{}");
        await Start().Synced;
        await _api.WaitAsync(static api => api.Requests.Count == 2, "it watches");
        var changes = 0;
        _store.Changed += (_, _, _) => Interlocked.Increment(ref changes);
        _api.Intercept = request => request.RequestUri!.Query == "?limit=500" ? FirstPage(interruption) : FakeApiServer.Fail(HttpStatusCode.Gone, "Expired");

        _api.CutWatches();
        await _time.RunUntilAsync(_api.WaitAsync(static api => api.Requests.Count(r => r == List + "500") >= 3, "a list has failed"), speed: 10);

        Assert.InRange(Volatile.Read(ref _decoded), 1000, int.MaxValue);
        Assert.Equal((0, "old"), (changes, Assert.Single(_store.All()).Metadata.Name));
    }

    [Theory]
    [InlineData(true, "250")]
    [InlineData(false, "500")]
    public async Task Page_ThatTimesOut_IsHalved_OnlyIfItemsHaveArrived(bool hasItems, string nextLimit)
    {
        _api.Intercept = _ => hasItems ? Respond(UnfinishedPage, static _ => { }) : FakeApiServer.Hang();
        var informer = Start();
        await Eventually.TrueAsync(() => hasItems ? Volatile.Read(ref _decoded) > 0 : _api.Count(List) > 0);
        _api.Intercept = static _ => null;

        _time.Advance(TimeSpan.FromSeconds(30));
        await _time.ElapseAsync(typeof(Informer<,>));

        await informer.Synced;
        Assert.Equal(List + nextLimit, _api.Requests[1]);
        Assert.Equal(0, _store.Count);
    }

    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
        _api.Dispose();
    }

    private static HttpResponseMessage FirstPage(Interruption interruption) => interruption switch
    {
        Interruption.EndsEarly => Respond(UnfinishedPage, static body => body.Complete()),
        Interruption.IsReset => Respond(UnfinishedPage, static body => body.Complete(new IOException("Connection reset by peer."))),
        _ => Respond(UnfinishedPage + "]}", static body => body.Complete()),
    };

    private static HttpResponseMessage Respond(string text, Action<ChannelWriter<byte[]>> end)
    {
        var body = Channel.CreateUnbounded<byte[]>();
        body.Writer.TryWrite(Encoding.UTF8.GetBytes(text));
        end(body.Writer);
        return new() { Content = new StreamContent(new LineStream(body.Reader)) };
    }

    private Informer<V1Service, V1Service> Start()
    {
        var informer = new Informer<V1Service, V1Service>(_api.Connect(_time), ResourceTypes.Services, new(null), Count, _store, _time, NullLogger.Instance);
        _ = informer.RunAsync(_stop.Token);
        return informer;

        V1Service Count(V1Service service)
        {
            Interlocked.Increment(ref _decoded);
            return service;
        }
    }
}
