namespace Pico.Benchmarks.Web;

/// <summary>Something that a client asks of a distant pod: one row of the table.</summary>
/// <param name="Name">As given to <c>--only</c>.</param>
/// <param name="Title">What the tables call it.</param>
/// <param name="RunAsync">Does it once.</param>
internal sealed record WebCase(string Name, string Title, Func<WebClients, CancellationToken, Task> RunAsync)
{
    private const int Small = 125;
    private const int Megabyte = 1_000_000;

    private static readonly TimeSpan ShortPause = TimeSpan.FromSeconds(2);

    /// <summary>Every case, in the order of the table.</summary>
    public static IReadOnlyList<WebCase> All { get; } =
    [
        new("web-small", "small request", (clients, token) => clients.DownloadAsync(Small, token)),
        new("web-socket", "WebSocket message", (clients, token) => clients.EchoAsync(token)),
        new("web-page", "page with 30 files", (clients, token) => clients.LoadPageAsync(files: 30, bytes: 30_000, token)),
        new("web-download", "10 MB response", (clients, token) => clients.DownloadAsync(10 * Megabyte, token)) { WarmUps = 2, Repeats = 3 },
        new("web-upload", "1 MB upload", (clients, token) => clients.UploadAsync(Megabyte, token)),
        new("web-pause-upload", "1 MB upload after 2 s idle", (clients, token) => clients.UploadAsync(Megabyte, token))
        {
            Pause = ShortPause, MaxRatio = 1.7,
        },
        new("web-pause-download", "1 MB response after 2 s idle", (clients, token) => clients.DownloadAsync(Megabyte, token))
        {
            Pause = ShortPause, MaxRatio = 1.25, MaxRatioOfTwo = 1.7,
        },
        new("web-pause-small", "small request after 2 s idle", (clients, token) => clients.DownloadAsync(Small, token))
        {
            Pause = ShortPause, Repeats = 3, MaxRatio = 1.15, MaxRatioOfTwo = 2.15,
        },
        new("web-grpc", "small gRPC call", (clients, token) => clients.CallAsync(1, Small, Small, token)),
        new("web-grpc-100k", "100 kB gRPC response", (clients, token) => clients.CallAsync(1, Small, Megabyte / 10, token)) { MaxRatio = 1.15 },
        new("web-grpc-1m", "1 MB gRPC response", (clients, token) => clients.CallAsync(1, Small, Megabyte, token)) { MaxRatio = 1.15 },
        new("web-grpc-uploads", "ten 1 MB gRPC uploads", (clients, token) => clients.CallAsync(10, Megabyte, Small, token)) { WarmUps = 2, Repeats = 3 },
        new("web-minute", "small request after a minute", (clients, token) => clients.DownloadAsync(Small, token))
        {
            Pause = TimeSpan.FromSeconds(70), Repeats = 1, MaxRatio = 1.15, MaxRatioOfTwo = 2.15,
        },
    ];

    /// <summary>How often it runs before it is measured, so that connections are open and windows have grown, also on a second replica's tunnel.</summary>
    public int WarmUps { get; init; } = 6;

    /// <summary>How often it is measured in a round.</summary>
    public int Repeats { get; init; } = 5;

    /// <summary>How long the client rests before each measurement.</summary>
    public TimeSpan Pause { get; init; }

    /// <summary>The goal for Pico's time divided by the direct time; null if there is none.</summary>
    public double? MaxRatio { get; init; }

    /// <summary>The goal with two replicas, if it differs: a request then waits for its stream, so that it can fail over.</summary>
    public double? MaxRatioOfTwo { get; init; }
}
