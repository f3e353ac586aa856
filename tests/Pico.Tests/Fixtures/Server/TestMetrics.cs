using System.Diagnostics.Metrics;
using Pico.Server.Upstreams.Metrics;

namespace Pico.Tests.Fixtures.Server;

/// <summary>Real metrics that nobody reads.</summary>
internal static class TestMetrics
{
    public static ServerMetrics Create(TimeProvider? time = null) => new(Meters(), TestParts.Routes(), time ?? PacedClock.Shared);

    public static IMeterFactory Meters() => new UnpublishedMeters();

    /// <summary>
    /// Gives meters that are disposed of already, so their instruments are not published.
    /// A published instrument would stay in the process, and each server that starts later would have to examine it.
    /// </summary>
    private sealed class UnpublishedMeters : IMeterFactory
    {
        public Meter Create(MeterOptions options)
        {
            var meter = new Meter(options);
            meter.Dispose();
            return meter;
        }

        public void Dispose()
        {
        }
    }
}
