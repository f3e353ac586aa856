namespace Pico.Benchmarks.Scale.BusyDay;

/// <summary>One kind of ordinary traffic. None of its calls may fail.</summary>
/// <param name="Name">Its row in the tables.</param>
/// <param name="RunAsync">Runs it.</param>
/// <param name="WaitsUntilFull">True if it begins only when the server is full. The others are there while it fills.</param>
internal sealed record Bystander(string Name, Func<OrdinaryTraffic, Task<Calls>> RunAsync, bool WaitsUntilFull = false)
{
    /// <summary>The one whose time is judged too.</summary>
    public static Bystander Upload { get; } = new("distant upload", traffic => traffic.RunUploadsAsync(), WaitsUntilFull: true);

    public static IReadOnlyList<Bystander> All { get; } =
    [
        new("gateway's pool", traffic => traffic.RunGatewayAsync()),
        new("visitors", traffic => traffic.RunVisitorsAsync()),
        new("distant pool", traffic => traffic.RunDistantPoolAsync()),
        Upload,
        new("database session", traffic => traffic.RunSessionAsync()),
        new("restarted agent", traffic => traffic.RunAgentAsync(), WaitsUntilFull: true),
    ];
}
