namespace Pico.Server.Proxy.General.Uploads;

/// <summary>
/// Chooses the uploads of HTTP/2 that are reset, because other requests need what their unread bytes hold. It has no clock and no I/O.
/// <code>
///   a connection's window   stalled uploads hold half of it, and a request of another endpoint waits for its bytes
///   the node's memory       the uploads of all connections hold more than their budget
/// </code>
/// </summary>
internal static class StallRules
{
    /// <summary>What one request may have in flight towards a slow service before its client must wait.</summary>
    public const int StreamWindow = 1024 * 1024;

    /// <summary>The same for all requests of a connection. Any client can make the node hold this much, so it is small.</summary>
    public const int ConnectionWindow = 4 * StreamWindow;

    /// <summary>
    /// Kestrel reopens a window only when more than half of it was read, so stalled bytes must stay below that. The margin is for uncounted first frames.
    /// </summary>
    private const int ConnectionBudget = (ConnectionWindow / 2) - (StreamWindow / 4);

    /// <summary>A request that holds no more is never reset. A connection's 256 requests cannot close its window with so little.</summary>
    private const int FewBytes = 4 * 1024;

    /// <summary>For so long after a reset, the same endpoint's uploads get only <see cref="ShortPatience"/>.</summary>
    public static readonly TimeSpan RepeatPeriod = TimeSpan.FromSeconds(10);

    /// <summary>How long an upload may stand still while it surely holds up others.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(8);

    /// <summary>The same if that is in doubt: the other request may be idle, or the service reads other uploads and may only be slow.</summary>
    private static readonly TimeSpan LongPatience = TimeSpan.FromSeconds(30);

    /// <summary>An endpoint's further uploads take the freed window, four at a time. Others must not wait the whole time again for each four.</summary>
    private static readonly TimeSpan ShortPatience = TimeSpan.FromMilliseconds(150);

    /// <summary>A shorter wait for a client's bytes can be a round trip.</summary>
    private static readonly TimeSpan LeastWait = TimeSpan.FromSeconds(1);

    /// <summary>The indexes of the <paramref name="uploads"/> that keep their connection's window closed.</summary>
    /// <param name="uploads">All uploads of one connection.</param>
    /// <param name="silence">For how long no bytes of any upload have come. While some come, the window is open.</param>
    /// <param name="lastReset">The endpoint whose uploads were last reset for this window, if that was within <see cref="RepeatPeriod"/>.</param>
    public static List<int> ChooseForWindow(UploadSample[] uploads, TimeSpan silence, string? lastReset = null)
    {
        var chosen = ChooseAfter(Patience, uploads, silence);
        if (chosen.Count > 0 || lastReset is null)
            return chosen;
        return ChooseAfter(ShortPatience, Array.ConvertAll(uploads, upload => upload.EndpointId == lastReset ? upload : upload with { Unread = 0 }), silence);
    }

    /// <summary>
    /// The uploads that take too much of the heap's <paramref name="limit"/>, beginning with the endpoint that holds most. Stalled ones may fill
    /// a quarter of it. Those that move may fill a third. Their connections and requests can need as much again.
    /// </summary>
    public static List<(int Connection, int Upload)> ChooseForMemory(UploadSample[][] connections, long limit)
    {
        var all = connections.SelectMany(uploads => uploads);
        var held = all.Sum(upload => upload.Unread);
        var stalled = all.Where(upload => IsStalled(upload, Patience)).Sum(upload => upload.Unread);
        var isFull = held > limit / 3;
        var excess = isFull ? held - (limit / 3) : stalled - (limit / 4);
        if (excess <= 0)
            return [];

        var endpoints = connections
            .SelectMany((uploads, connection) => uploads.Select((upload, index) => (Place: (connection, index), Upload: upload)))
            .Where(candidate => candidate.Upload.Unread > FewBytes && (isFull || IsStalled(candidate.Upload, Patience)))
            .OrderByDescending(candidate => candidate.Upload.Still)
            .GroupBy(candidate => candidate.Upload.EndpointId)
            .OrderByDescending(endpoint => endpoint.Sum(candidate => candidate.Upload.Unread));
        var chosen = new List<(int, int)>();
        foreach (var (place, upload) in endpoints.SelectMany(endpoint => endpoint))
        {
            if (excess <= 0)
                break;
            excess -= upload.Unread;
            chosen.Add(place);
        }

        return chosen;
    }

    private static List<int> ChooseAfter(TimeSpan patience, UploadSample[] uploads, TimeSpan silence)
    {
        var leastWait = patience < LeastWait ? patience : LeastWait;
        if (silence < leastWait || uploads.Sum(upload => upload.Unread) < ConnectionBudget)
            return [];

        var reading = uploads.Where(upload => upload.Unread > FewBytes && !IsStalled(upload, patience)).Select(upload => upload.EndpointId).ToHashSet();
        foreach (var waiting in uploads.Where(upload => upload.WaitsForClient && upload.Still >= leastWait).GroupBy(upload => upload.EndpointId))
        {
            var isHeldUp = waiting.Any(upload => !upload.MayBeIdle && upload.Still >= patience / 2);
            var stalled = LongestFirst(uploads).Where(i => uploads[i].Still >= LongPatience || (isHeldUp && !reading.Contains(uploads[i].EndpointId)));
            if (FreeWindow(uploads, [.. stalled], waiting.Key) is { Count: > 0 } chosen)
                return chosen;
        }

        return [];
    }

    /// <summary>Chooses from the endpoints that hold most, and nothing if <paramref name="waitingEndpoint"/> would still hold itself up.</summary>
    private static List<int> FreeWindow(UploadSample[] uploads, int[] stalled, string waitingEndpoint)
    {
        var held = stalled.Sum(i => uploads[i].Unread);
        var others = stalled.GroupBy(i => uploads[i].EndpointId).Where(endpoint => endpoint.Key != waitingEndpoint)
            .OrderByDescending(endpoint => endpoint.Sum(i => uploads[i].Unread));
        var chosen = new List<int>();
        foreach (var endpoint in others)
        {
            if (held < ConnectionBudget)
                break;
            var large = endpoint.Where(i => uploads[i].Unread > FewBytes).ToArray();
            held -= large.Sum(i => uploads[i].Unread);
            // An upload that stays will fill its own window, so there is room for one at most.
            chosen.AddRange(large.SkipLast(held + StreamWindow < ConnectionBudget ? 1 : 0));
        }

        return held < ConnectionBudget ? chosen : [];
    }

    // A service that has read on after a pause will probably do so again.
    private static bool IsStalled(UploadSample upload, TimeSpan patience) =>
        upload.Still >= patience && (upload.LongestPause < LeastWait || upload.Still >= 4 * upload.LongestPause);

    private static IEnumerable<int> LongestFirst(UploadSample[] uploads) =>
        Enumerable.Range(0, uploads.Length).Where(i => uploads[i].Unread > 0).OrderByDescending(i => uploads[i].Still);
}
