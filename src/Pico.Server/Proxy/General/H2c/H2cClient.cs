using Pico.Tunnel.Protocol;

namespace Pico.Server.Proxy.General.H2c;

/// <summary>
/// The HTTP/2 client of one upstream. It is closed when the upstream and its last request have left it: .NET fails a request whose client is closed
/// before the head is sent.
/// </summary>
/// <remarks>The client stays with its upstream. So a request tries one upstream at a time, and gives each the full connect time-out.</remarks>
/// <param name="createLane">Creates the lane with an index. Only index 0 decides whether the service is there.</param>
/// <param name="further">Opens the connections of the lanes between the first and <see cref="UpgradeLane"/>.</param>
/// <param name="time">The clock.</param>
internal sealed class H2cClient(Func<H2cClient, int, H2cLane> createLane, FurtherConnections further, TimeProvider time)
{
    /// <summary>WebSockets have connections of their own, which outlast a silence that fails requests.</summary>
    public const int UpgradeLane = ClogRules.MaxLanes;

    /// <summary>How much longer a call waits for a further connection, if the first might fail it instead of delaying it.</summary>
    private static readonly TimeSpan WaitBeforeRejection = TimeSpan.FromSeconds(1);

    private readonly H2cLane?[] _lanes = new H2cLane?[UpgradeLane + 1];
    private readonly Lock _creating = new();
    private readonly Lock _choosing = new();
    private int _users = 1; // the upstream, until it is withdrawn
    private bool _isRetired;
    private long _usedAt = time.GetTimestamp();

    /// <summary>How long ago a request last began, or got its whole answer.</summary>
    public TimeSpan Idle => time.GetElapsedTime(Volatile.Read(ref _usedAt));

    /// <summary>The <see cref="ClogRules.Patience"/> of the first connection, which knows the distance.</summary>
    public TimeSpan Patience => _lanes[0]?.Load?.Patience ?? ClogRules.Patience(TimeSpan.Zero);

    /// <summary>How long a call waits for a further connection, before it takes the first.</summary>
    public TimeSpan WaitForFurther => _lanes[0]?.MayFailOrStarve == true ? Patience + WaitBeforeRejection : Patience;

    /// <summary>Chooses a lane, and counts the call in there. The caller ends it.</summary>
    public H2cLane BeginCall(LaneCall call)
    {
        if (!call.OccupiesLane)
            return ChooseLane(call);
        // Otherwise the requests of a burst would all find the same lane free.
        lock (_choosing)
        {
            var lane = ChooseLane(call);
            lane.Begin(call);
            return lane;
        }
    }

    /// <summary>Returns the lane for a new request. Use it only after entering this client.</summary>
    public H2cLane ChooseLane(LaneCall call)
    {
        if (call.IsUpgrade)
            return GetLane(UpgradeLane);
        if (further.IsPaused)
            return GetLane(0);

        Span<int> weights = stackalloc int[ClogRules.MaxLanes];
        for (var index = 0; index < weights.Length; index++)
        {
            weights[index] = _lanes[index]?.Weigh(call) ?? 0;
            if (weights[index] == 0)
                break; // no later one would be chosen
        }

        return GetLane(ClogRules.Choose(weights));
    }

    /// <summary>Returns another lane for a request whose <paramref name="lane"/> could not open a connection, if one may help.</summary>
    public H2cLane? FindFallback(H2cLane lane, StreamError error)
    {
        if (lane == _lanes[UpgradeLane])
            return null;
        if (lane != _lanes[0])
            return GetLane(0);
        // A further connection may hold the agent's last free place.
        return error == StreamError.TooManyStreams ? Array.Find(_lanes[1..UpgradeLane], static other => other?.Load?.IsOpen == true) : null;
    }

    /// <summary>Counts a request in; false if the client is closed. Paired with <see cref="Exit"/>.</summary>
    public bool TryEnter()
    {
        Volatile.Write(ref _usedAt, time.GetTimestamp());
        while (Volatile.Read(ref _users) is > 0 and var users)
        {
            if (Interlocked.CompareExchange(ref _users, users + 1, users) == users)
                return true;
        }

        return false;
    }

    /// <summary>Counts a request out. One that its client has given up proves nothing about the agent.</summary>
    public void Exit(bool wasAnswered)
    {
        if (wasAnswered)
            Volatile.Write(ref _usedAt, time.GetTimestamp());
        if (Interlocked.Decrement(ref _users) != 0)
            return;
        foreach (var lane in _lanes)
            lane?.Invoker.Dispose();
    }

    /// <summary>Counts the upstream out. Only the first call does.</summary>
    public void Retire()
    {
        if (!Interlocked.Exchange(ref _isRetired, true))
            Exit(wasAnswered: false);
    }

    private H2cLane GetLane(int index)
    {
        if (Volatile.Read(ref _lanes[index]) is { } lane)
            return lane;
        lock (_creating)
            return _lanes[index] ??= createLane(this, index);
    }
}
