using System.Diagnostics;
using Microsoft.Extensions.Logging;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using Pico.Core;

namespace Pico.Server.Observing.Tracing;

/// <summary>Exports spans and counts lost ones. Logs once per outage and once per recovery.</summary>
internal sealed partial class SpanExporter(OtlpExporterOptions options, int capacity, ILogger logger) : OtlpTraceExporter(options)
{
    private readonly string _receiver =
        $"{Secrets.HideInUrl(options.Endpoint.ToString())} ({(options.Protocol == OtlpExportProtocol.Grpc ? "grpc" : "http/protobuf")})";
    private int _waiting;
    private long _lost;

    // Of the thread that exports.
    private bool _isAway;
    private long _lostBefore;

    /// <summary>How many spans were lost.</summary>
    public long Lost => Volatile.Read(ref _lost);

    /// <summary>True if there is room for one more span to wait; false if it is lost.</summary>
    public bool TryWait()
    {
        if (Interlocked.Increment(ref _waiting) <= capacity)
            return true;
        Interlocked.Decrement(ref _waiting);
        Interlocked.Increment(ref _lost);
        return false;
    }

    /// <inheritdoc/>
    public override ExportResult Export(in Batch<Activity> activityBatch)
    {
        var count = activityBatch.Count;
        Interlocked.Add(ref _waiting, -(int)count);
        ExportEvents.Take();
        var result = base.Export(activityBatch);
        if (result == ExportResult.Success)
        {
            if (_isAway)
                LogBack(_receiver, Lost - _lostBefore);
            _isAway = false;
            return result;
        }

        if (!_isAway)
        {
            _lostBefore = Lost;
            LogAway(_receiver, ExportEvents.Take() ?? "unknown reason");
        }

        _isAway = true;
        Interlocked.Add(ref _lost, count);
        return result;
    }

    [LoggerMessage(2861, LogLevel.Warning, "Spans cannot be sent to {Receiver} and are being dropped. Most receivers use port 4317 for grpc and 4318 for http/protobuf "
        + "(OTEL_EXPORTER_OTLP_PROTOCOL). Cause: {Reason}")]
    private partial void LogAway(string receiver, string reason);

    [LoggerMessage(2862, LogLevel.Information, "Resumed sending spans to {Receiver}; {Count} were lost.")]
    private partial void LogBack(string receiver, long count);
}
