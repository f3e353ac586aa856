namespace Pico.Server.Proxy.General.H2c;

/// <summary>
/// Decides which of an upstream's HTTP/2 connections a new call takes. It has no clock and no lock.
/// A service has one window, and one limit of abandoned calls, for all calls of a connection. A connection is clogged while some calls use these up.
/// Node.js also has one limit of unsent responses, beyond which it rejects new calls. So they avoid a connection with a backlog.
/// A web server takes a connection for one client. Tomcat runs only 20 of its requests at once, and closes it if a few are cancelled.
/// So new calls avoid a connection that is crowded by many requests. They also prefer one without another client's request.
/// </summary>
internal static class ClogRules
{
    /// <summary>
    /// How many connections an upstream offers to new calls, apart from those that are crowded or have a backlog. Further clients share these.
    /// One for each client would fill a small agent, and lose the batching of frames.
    /// </summary>
    public const int MaxConnections = 7;

    /// <summary>How many it offers in all. Each slow reader can leave a connection with a backlog, until that is renewed.</summary>
    public const int MaxLanes = 64;

    /// <summary>What a backlog adds to a load. It is more than all else can.</summary>
    public const int Backlog = 1 << 30;

    /// <summary>So many running requests crowd a connection. Tomcat runs 20, and may still be working on some that were cancelled.</summary>
    public const int MaxRequests = 16;

    /// <summary>What every <see cref="MaxRequests"/> add to a connection's weight. It is more than clogging does.</summary>
    public const int Crowded = 1 << 20;

    /// <summary>The load of a clogged connection. Kestrel ends a connection that has 100 abandoned calls beside 100 running ones.</summary>
    public const int Clogged = 50;

    /// <summary>
    /// So many streams that their clients have ended within <see cref="EndedPeriod"/> clog a connection. Cancelling is the only way to end a stream,
    /// so a moderate rate is normal. But Netty ends a connection at 200 resets in that time, and Kestrel at 200 handlers that still run.
    /// </summary>
    public const int MaxEndedStreams = 175;

    /// <summary>How long an ended stream counts.</summary>
    public static readonly TimeSpan EndedPeriod = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan MinPatience = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MaxRoundTrip = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MaxHold = TimeSpan.FromSeconds(10);

    /// <summary>How long a healthy upload may wait for its window. TCP's slow start takes several round trips.</summary>
    public static TimeSpan Patience(TimeSpan roundTrip) => MinPatience + (4 * (roundTrip < MaxRoundTrip ? roundTrip : MaxRoundTrip));

    /// <summary>How long a connection stays clogged after a long <paramref name="wait"/>. A slow stream uses up each new window at once.</summary>
    public static TimeSpan HoldAfter(TimeSpan wait) => 2 * wait < MaxHold ? 2 * wait : MaxHold;

    /// <summary>Each stalled request body clogs a connection. Cancelled calls add up, because the service may still work on them.</summary>
    public static int Load(int stalledBodies, int cancelledCalls, int endedStreams) =>
        (stalledBodies * Clogged) + cancelledCalls + (endedStreams * Clogged / MaxEndedStreams);

    /// <summary>Returns what speaks against a connection. That is 0 if nothing does, and less than <see cref="Clogged"/> if it is only shared.</summary>
    /// <param name="load">Its <see cref="Load"/>.</param>
    /// <param name="requests">How many requests run on it.</param>
    /// <param name="areOfAnotherClient">True if the new call would share it.</param>
    public static int Weigh(int load, int requests, bool areOfAnotherClient)
    {
        var clogging = load < Clogged ? 0 : load;
        var sharing = areOfAnotherClient ? requests % MaxRequests : 0;
        var crowding = Math.Min(requests / MaxRequests, Backlog / Crowded / 2) * Crowded;
        return clogging + sharing + crowding;
    }

    /// <summary>Returns the index of the first connection that weighs nothing, or else of the lightest that is offered.</summary>
    public static int Choose(ReadOnlySpan<int> weights)
    {
        var best = 0;
        var offered = 0;
        for (var next = 0; next < weights.Length && offered < MaxConnections; next++)
        {
            if (weights[next] == 0)
                return next;
            if (weights[next] < weights[best])
                best = next;
            if (weights[next] < Crowded)
                offered++;
        }

        return best;
    }
}
