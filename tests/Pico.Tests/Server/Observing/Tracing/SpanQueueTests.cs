using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using OpenTelemetry.Exporter;
using OpenTelemetry.Trace;
using Pico.Server.Observing.Tracing;
using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.Server.Observing.Tracing;

public sealed class SpanQueueTests
{
    private const int Capacity = 10;
    private const int Spans = 1000;

    [Fact(Timeout = 60_000)]
    public async Task Receiver_ThatTakesNothing_LosesWhatHasNoRoom_AndEverySpanIsCounted()
    {
        using var receiver = new TcpListener(IPAddress.Loopback, 0);
        receiver.Start();
        using var log = new RecordingLogger();
        var options = new OtlpExporterOptions { Endpoint = new Uri($"http://{receiver.LocalEndpoint}/v1/traces"), Protocol = OtlpExportProtocol.HttpProtobuf };
        using var exporter = new SpanExporter(options, Capacity, log);
        using var queue = new SpanQueue(exporter, new BatchExportActivityProcessorOptions { MaxQueueSize = Capacity, ScheduledDelayMilliseconds = 1 });

        End(queue, 1);
        using (await receiver.AcceptSocketAsync(TestContext.Current.CancellationToken))
        {
            // The thread that exports waits for an answer, and the queue fills.
            End(queue, Spans - 1);
            Assert.Equal(Spans - 1 - Capacity, exporter.Lost);
            receiver.Stop();
        }

        queue.Shutdown();
        Assert.Equal(Spans, exporter.Lost);
        Assert.Single(log.Messages, m => m.Level == LogLevel.Warning);
    }

    private static void End(SpanQueue queue, int count)
    {
        for (var i = 0; i < count; i++)
        {
            using var span = new Activity("span") { ActivityTraceFlags = ActivityTraceFlags.Recorded };
            span.Start().Stop();
            queue.OnEnd(span);
        }
    }
}
