using Pico.Benchmarks.Processes;

namespace Pico.Benchmarks.Scale.BusyDay;

/// <summary>A server's memory limit, and the traffic that is scaled to it.</summary>
internal sealed record DaySize
{
    /// <summary>The chart's memory limit.</summary>
    public static DaySize Chart { get; } = new();

    /// <summary>An eighth of that.</summary>
    public static DaySize Small { get; } = new()
    {
        Name = $"{BusyDayPart.Name}-small",
        MemoryLimit = ContainerMemory.OfServer / 8,
        GatewayConnections = 25,
        DistantConnections = 38,
        UploadBytes = 5_000_000,
        RushPerSecond = 400,
        VisitorsPerSecond = 20,
    };

    /// <summary>The name by which <c>--only</c> chooses its days.</summary>
    public string Name { get; private init; } = $"{BusyDayPart.Name}-chart";

    /// <summary>The server's memory limit, in bytes.</summary>
    public long MemoryLimit { get; private init; } = ContainerMemory.OfServer;

    /// <summary>The size of the nearby gateway's pool.</summary>
    public int GatewayConnections { get; private init; } = 200;

    /// <summary>The size of the distant pool.</summary>
    public int DistantConnections { get; private init; } = 300;

    /// <summary>The size of the distant upload.</summary>
    public int UploadBytes { get; private init; } = 20_000_000;

    /// <summary>How fast visitors arrive until the server is full. Requests to hung services arrive half as fast.</summary>
    public int RushPerSecond { get; private init; } = 1_000;

    /// <summary>How fast visitors arrive from then on.</summary>
    public int VisitorsPerSecond { get; private init; } = 100;

    public override string ToString() => $"{MemoryLimit >> 20:N0} MiB";
}
