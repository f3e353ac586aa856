using System.Collections.Concurrent;
using System.Net;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Resources.Client;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Kubernetes.Cache;

/// <summary>How often Events are written when audits repeat many warnings.</summary>
public sealed class EventRecorderTests : IDisposable
{
    private readonly EventSink _sink = new();
    private readonly TestClock _time = new();
    private readonly RecordingLogger _log = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly EventRecorder _recorder;

    public EventRecorderTests()
    {
        var client = new KubeClient(new HttpClient(_sink) { BaseAddress = new Uri("http://api") }, null, PacedClock.Shared);
        _recorder = new(client, "test", new(TestMetrics.Meters()), _time, _log);
        _ = _recorder.RunAsync(_stop.Token);
    }

    [Fact]
    public async Task StandingWarnings_OfFiveThousandPods_AreWrittenOnceInTenMinutes()
    {
        await WarnAsync(0, 5_000);

        _time.Advance(TimeSpan.FromMinutes(9));
        Warn(0, 5_000);
        await WarnAsync(5_000, 1); // Events are written in order
        Assert.Equal(5_001, _sink.Pods.Count);

        _time.Advance(TimeSpan.FromMinutes(1));
        await WarnAsync(0, 1);
        Assert.Equal("pod-0", _sink.Pods.Last());
    }

    [Fact]
    public async Task Warnings_AboveTheLimit_AreDropped_UntilOthersAreTenMinutesOld()
    {
        const int Limit = EventRecorder.MaxRemembered;
        await WarnAsync(0, Limit);

        _time.Advance(TimeSpan.FromMinutes(9));
        Warn(0, Limit + 1);
        await _log.WaitForAsync($"shop/pod-{Limit}: the limit of {Limit} events in 10 minutes is reached", TimeSpan.FromSeconds(30));
        Assert.Equal(Limit, _sink.Pods.Count);
        Assert.Equal(LogLevel.Debug, Assert.Single(_log.Messages).Level);

        _time.Advance(TimeSpan.FromMinutes(1));
        await WarnAsync(Limit, 1);
        Assert.Equal($"pod-{Limit}", _sink.Pods.Last());
    }

    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
        _sink.Dispose();
        _log.Dispose();
    }

    private void Warn(int first, int count)
    {
        foreach (var number in Enumerable.Range(first, count))
            _recorder.Warning(new("v1", "Pod", new("shop", $"pod-{number}"), $"uid-{number}"), "InjectionMissed", "The pod has no agent.");
    }

    // In batches that fit into the recorder's queue.
    private async Task WarnAsync(int first, int count)
    {
        foreach (var batch in Enumerable.Range(first, count).Chunk(1000))
        {
            var expected = _sink.Pods.Count + batch.Length;
            Warn(batch[0], batch.Length);
            await Eventually.TrueAsync(() => _sink.Pods.Count >= expected);
        }
    }

    /// <summary>Accepts every Event, and keeps only the name of its pod.</summary>
    private sealed class EventSink : HttpMessageHandler
    {
        public ConcurrentQueue<string> Pods { get; } = [];

        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Pods.Enqueue((string)JsonNode.Parse(await request.Content!.ReadAsStringAsync(cancellationToken))!["involvedObject"]!["name"]!);
            return new(HttpStatusCode.Created) { Content = new StringContent("{}") };
        }
    }
}
