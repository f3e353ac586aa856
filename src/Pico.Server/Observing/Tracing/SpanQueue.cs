using System.Diagnostics;
using OpenTelemetry;

namespace Pico.Server.Observing.Tracing;

/// <summary>
/// Queues spans for the export thread. The library's queue drops spans silently when full, so it gets one extra batch of capacity. The exporter
/// enforces the real limit and counts the drops.
/// </summary>
internal sealed class SpanQueue(SpanExporter receiver, BatchExportProcessorOptions<Activity> options) : BatchActivityExportProcessor(
    receiver, options.MaxQueueSize + BatchSize(options), options.ScheduledDelayMilliseconds, options.ExporterTimeoutMilliseconds, BatchSize(options))
{
    /// <inheritdoc/>
    protected override void OnExport(Activity data)
    {
        if (receiver.TryWait())
            base.OnExport(data);
    }

    private static int BatchSize(BatchExportProcessorOptions<Activity> options) => Math.Min(options.MaxExportBatchSize, options.MaxQueueSize);
}
