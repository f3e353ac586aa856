using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Server.Hosting;
using Pico.Server.Observing;
using Pico.Server.Observing.AccessLogs;
using Pico.Server.Observing.Tracing;

namespace Pico.Tests.Fixtures.Server;

/// <summary>An observer whose access log is a file, and whose spans are kept.</summary>
internal sealed class Observed : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly Tracer _tracer;
    private readonly ActivityListener? _listener;
    private readonly ConcurrentQueue<Activity> _spans = new();

    private Observed(Action<AccessLogOptions>? configure, ActivitySamplingResult? traces, TimeProvider time)
    {
        var options = new AccessLogOptions { IsEnabled = true, Output = _folder.File("access.log") };
        configure?.Invoke(options);
        LogPath = options.Output;
        var node = new ServerOptions { NodeId = "node-1" }.CreateIdentity();
        _tracer = new Tracer(node, time, new TracingOptions());
        Log = new AccessLog(options, node, TestMetrics.Meters(), time, NullLogger<AccessLog>.Instance) { FlushDeadline = TimeSpan.FromMinutes(1) };
        Observer = new RequestObserver(TestMetrics.Create(time), _tracer, Log, time);
        if (traces is not { } sampling)
            return;
        _listener = new ActivityListener
        {
            ShouldListenTo = source => source == _tracer.Source,
            Sample = (ref ActivityCreationOptions<ActivityContext> _) => sampling,
            ActivityStopped = _spans.Enqueue,
        };
        ActivitySource.AddActivityListener(_listener);
    }

    public RequestObserver Observer { get; }

    public AccessLog Log { get; }

    public string LogPath { get; }

    public static Observed Create(Action<AccessLogOptions>? configure = null, ActivitySamplingResult? traces = null, TimeProvider? time = null) =>
        new(configure, traces, time ?? PacedClock.Shared);

    /// <summary>An observer that nothing is reported to.</summary>
    public static RequestObserver Nobody(TimeProvider time)
    {
        var node = new ServerOptions().CreateIdentity();
        var log = new AccessLog(new AccessLogOptions(), node, TestMetrics.Meters(), time, NullLogger<AccessLog>.Instance) { FlushDeadline = TimeSpan.FromMinutes(1) };
        return new RequestObserver(TestMetrics.Create(time), new Tracer(node, time, new TracingOptions()), log, time);
    }

    /// <summary>The spans that have ended, the first to end first.</summary>
    public Activity[] Spans => [.. _spans];

    /// <summary>Waits for <paramref name="count"/> lines. A request is logged after its end, and a disposed Kestrel waits only a second for that.</summary>
    public Task WhenLoggedAsync(int count = 1) => Eventually.TrueAsync(() => File.Exists(LogPath) && File.ReadAllLines(LogPath).Length >= count);

    /// <summary>Ends the log and gives its lines.</summary>
    public string[] Lines()
    {
        Log.Dispose();
        return File.Exists(LogPath) ? File.ReadAllLines(LogPath) : [];
    }

    /// <summary>Ends the log and gives its entries.</summary>
    public JsonElement[] Entries() => [.. Lines().Select(line => JsonDocument.Parse(line).RootElement)];

    public void Dispose()
    {
        _listener?.Dispose();
        Log.Dispose();
        _tracer.Dispose();
        _folder.Dispose();
    }
}
