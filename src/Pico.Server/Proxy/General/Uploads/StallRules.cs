namespace Pico.Server.Proxy.General.Uploads;

/// <summary>
/// Chooses HTTP/2 uploads to reset when their unread bytes hold window or memory that other requests need. It has no clock and no I/O.
/// <code>
///   a connection's window   it is used up, stalled uploads hold half of it, and a request of another endpoint waits for its bytes
///   the node's memory       stalled uploads hold more than their budget, or the node would have to refuse new clients
/// </code>
/// </summary>
internal static class StallRules
{
    /// <summary>What one request may have in flight towards a slow service before its client must wait.</summary>
    public const int StreamWindow = 1024 * 1024;

    /// <summary>A request with at most this many unread bytes is never reset. Even 256 such requests cannot exhaust a connection's window.</summary>
    private const int FewBytes = 4 * 1024;

    /// <summary>A window of this size is used up, because a client may reserve a byte of it for each of its streams.</summary>
    private const int UsedUpWindow = 256;

    /// <summary>
    /// An upload has stalled after this long without progress. Buffers hide progress: a service that reads 10 kB/s shows none for about 25 s.
    /// </summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    /// <summary>How long a request must wait for its client's bytes to count as blocked. A shorter wait may be network latency.</summary>
    private static readonly TimeSpan LeastWait = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The window that all requests of a connection share. Waiting uploads delay no other request until they fill half of it. But any client can make
    /// the server buffer this much, so it depends on the heap's <paramref name="limit"/>: three full connections stay within <see cref="StalledBudget"/>.
    /// </summary>
    /// <remarks>GOAWAY would send new requests to another connection. But Java's HttpClient, httpx and HAProxy then fail their running uploads.</remarks>
    public static int ConnectionWindow(long limit) => (int)Math.Clamp(limit / 12, 4 * StreamWindow, 64 * StreamWindow);

    /// <summary>How many bytes all connections may receive between two polls, for a heap with that <paramref name="limit"/>.</summary>
    public static long BytesPerPoll(long limit) => limit / 32;

    /// <summary>The indexes of the <paramref name="uploads"/> that keep their connection's window closed.</summary>
    /// <param name="uploads">All uploads of one connection.</param>
    /// <param name="limit">The heap's limit.</param>
    /// <param name="window">How many bytes the client may still send on the connection.</param>
    /// <param name="silence">The time since any upload received data.</param>
    public static List<int> ChooseForWindow(UploadSample[] uploads, long limit, long window, TimeSpan silence)
    {
        if (window > UsedUpWindow || silence < LeastWait)
            return [];

        int[] stalled = [.. LongestFirst(uploads).Where(i => IsStalled(uploads[i]))];
        var waitingEndpoints = uploads.Where(upload => upload.WaitsForClient && upload.Still >= LeastWait).Select(upload => upload.EndpointId);
        foreach (var endpoint in waitingEndpoints.Distinct())
        {
            if (FreeWindow(uploads, ConnectionBudget(limit), stalled, endpoint) is { Count: > 0 } chosen)
                return chosen;
        }

        return [];
    }

    /// <summary>Chooses uploads to reset for memory. Those that move are chosen only if the node would otherwise refuse new clients.</summary>
    /// <param name="connections">The uploads of each connection.</param>
    /// <param name="limit">The heap's limit, or less if admitted streams need that.</param>
    /// <param name="wouldRefuse">Whether the node would refuse clients with so many more bytes in use.</param>
    /// <param name="heap">The heap's whole limit, from which the connections' windows follow.</param>
    public static List<(int Connection, int Upload)> ChooseForMemory(UploadSample[][] connections, long limit, Func<long, bool> wouldRefuse, long heap)
    {
        var held = connections.Sum(uploads => uploads.Sum(upload => upload.Unread));
        var excess = Math.Max(0, held - LowMemoryBudget(limit));
        // If the usual budgets do not free enough, uploads get only a quarter of them.
        if (held > StalledBudget(limit / 4) && wouldRefuse(-excess))
            return ChooseOverBudget(connections, limit / 4, isMemoryLow: true);

        return ChooseOverBudget(connections, limit, isMemoryLow: excess > 0 && WillRunOut());

        bool WillRunOut() => IsOvercommitted(connections, ConnectionWindow(heap), limit) || wouldRefuse(BytesPerPoll(limit));
    }

    /// <summary>
    /// How many bytes stalled uploads may hold on one connection.
    /// Kestrel reopens a window only after more than half was read, so this stays below half.
    /// The margin covers frames that arrive before an upload is tracked.
    /// </summary>
    private static int ConnectionBudget(long limit) => (ConnectionWindow(limit) / 2) - (StreamWindow / 4);

    /// <summary>How much of the heap's <paramref name="limit"/> stalled uploads may hold.</summary>
    private static long StalledBudget(long limit) => limit / 4;

    /// <summary>How much of the heap's <paramref name="limit"/> all uploads may hold while memory is low. Their connections can need as much again.</summary>
    private static long LowMemoryBudget(long limit) => limit / 3;

    /// <summary>
    /// True if the windows granted to waiting uploads, with their overhead, reach the two thirds of the heap at which clients are refused.
    /// A window cannot be taken back, and a burst fills the rest of the heap faster than resets free it.
    /// </summary>
    private static bool IsOvercommitted(UploadSample[][] connections, int window, long limit) =>
        connections.Sum(uploads => Math.Min(window, uploads.Sum(CountCommitted))) > limit / 5 * 3;

    private static long CountCommitted(UploadSample upload) => upload switch
    {
        { WaitsForClient: false, Remaining: { } remaining } => Math.Min(remaining, StreamWindow),
        { WaitsForClient: false, Unread: > FewBytes } => StreamWindow,
        _ => upload.Unread,
    };

    /// <summary>Chooses uploads until the rest keep their budget, beginning with the endpoint that holds most.</summary>
    private static List<(int Connection, int Upload)> ChooseOverBudget(UploadSample[][] connections, long limit, bool isMemoryLow)
    {
        var all = connections.SelectMany(uploads => uploads);
        var held = all.Sum(upload => upload.Unread);
        var stalled = all.Where(IsStalled).Sum(upload => upload.Unread);
        var isFull = isMemoryLow && held > LowMemoryBudget(limit);
        var excess = isFull ? held - LowMemoryBudget(limit) : stalled - StalledBudget(limit);
        if (excess <= 0)
            return [];

        var endpoints = connections
            .SelectMany((uploads, connection) => uploads.Select((upload, index) => (Place: (connection, index), Upload: upload)))
            .Where(candidate => candidate.Upload.Unread > FewBytes && (isFull || IsStalled(candidate.Upload)))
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

    /// <summary>
    /// Returns the uploads to reset to unblock <paramref name="waitingEndpoint"/>, from the other endpoints that hold most. Empty if resets would not help.
    /// </summary>
    private static List<int> FreeWindow(UploadSample[] uploads, int budget, int[] stalled, string waitingEndpoint)
    {
        var held = stalled.Sum(i => uploads[i].Unread);
        var others = stalled.GroupBy(i => uploads[i].EndpointId).Where(endpoint => endpoint.Key != waitingEndpoint)
            .OrderByDescending(endpoint => endpoint.Sum(i => uploads[i].Unread));
        var chosen = new List<int>();
        foreach (var endpoint in others)
        {
            if (held < budget)
                break;
            var large = endpoint.Where(i => uploads[i].Unread > FewBytes).ToArray();
            held -= large.Sum(i => uploads[i].Unread);
            // Spare this endpoint's last upload from the reset if the budget has space for the whole stream window that it will fill.
            chosen.AddRange(large.SkipLast(held + StreamWindow < budget ? 1 : 0));
        }

        return held < budget ? chosen : [];
    }

    // A service that has resumed reading after a pause will probably do so again, so allow four times its longest pause.
    private static bool IsStalled(UploadSample upload) => upload.Still >= Patience && upload.Still >= 4 * upload.LongestPause;

    private static IEnumerable<int> LongestFirst(UploadSample[] uploads) =>
        Enumerable.Range(0, uploads.Length).Where(i => uploads[i].Unread > 0).OrderByDescending(i => uploads[i].Still);
}
