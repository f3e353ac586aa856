namespace Pico.IntegrationTests.Delivery;

/// <summary>Finds the promises that a history breaks. A request that fails breaks none.</summary>
internal sealed class DeliveryChecks
{
    /// <summary>Pico takes a FIN after 500 ms for a departure. The rest is for a server that reads the request after it has answered a pulse.</summary>
    private static readonly TimeSpan LateFin = TimeSpan.FromSeconds(1);

    /// <summary>The time that a running server has to notice a departure.</summary>
    private static readonly TimeSpan TimeToNotice = TimeSpan.FromSeconds(1);

    private readonly Conditions _conditions;
    private readonly Life[] _lives;

    /// <summary>Reads <paramref name="events"/>, which are in their order.</summary>
    public DeliveryChecks(IReadOnlyList<DeliveryEvent> events)
    {
        _conditions = new(events);
        var byNumber = events.OfType<RequestEvent>().ToLookup(happened => happened.Number);
        _lives = [.. events.OfType<Began>().Select(began => new Life(began.Request, began.At, [.. byNumber[began.Number]]))];
    }

    /// <summary>How many requests <see cref="Promise.NoWorkAfterLeaving"/> applies to.</summary>
    public int CountAbandoned() => _lives.Count(IsAbandoned);

    /// <summary>Returns each broken promise, once for a request.</summary>
    public IEnumerable<Violation> FindViolations()
    {
        foreach (var life in _lives)
        {
            var copies = life.All<Arrived>().Count();
            if (HasForeignAnswer(life))
                yield return new(Promise.OwnAnswer, life.Request);
            if (copies > CountAllowedCopies(life))
                yield return new(Promise.ArrivesOnce, life.Request);
            if (HasCopyAfterSuccess(life))
                yield return new(Promise.NoCopyAfterSuccess, life.Request);
            if (copies > 0 && IsAbandoned(life))
                yield return new(Promise.NoWorkAfterLeaving, life.Request);
        }
    }

    // Pico's own answers have no stamp, and all are errors.
    private static bool HasForeignAnswer(Life life) =>
        life.All<ReadOtherBody>().Any() || life.All<Answered>().Any(answer => answer.Stamp is { } stamp ? stamp != answer.Number : answer.Status < 400);

    private static bool HasCopyAfterSuccess(Life life)
    {
        var success = life.All<Answered>().FirstOrDefault(answer => answer.Status == 200 && answer.Stamp == answer.Number);
        return life.Request.IsWrite() && success is not null && life.All<Arrived>().Any(copy => copy.At > success.At);
    }

    private int CountAllowedCopies(Life life)
    {
        if (life.All<Arrived>().LastOrDefault() is not { } last)
            return 1;
        var allowed = 1;
        if (life.Request.IsIdempotent() && life.All<ClosedByService>().Any(close => close.At < last.At))
            allowed++;
        if (life.Request.IsRead() && _conditions.MayHaveLostTunnel(life.BeganAt, last.At))
            allowed++;
        return allowed;
    }

    /// <summary>True if no replica could take the request from its beginning until a second after its server could know that its client had left.</summary>
    private bool IsAbandoned(Life life)
    {
        if (life.All<Left>().FirstOrDefault() is not { } left || !IsUnmistakable(left, life))
            return false;
        if (_conditions.FindSignOfLife(life.Request.Server, left.At) is not { } knownAt)
            return false;
        return Enumerable.Range(0, life.Request.Endpoint.Replicas).All(replica => WasOutOfReach(replica, life, knownAt + TimeToNotice));
    }

    // A server that stands still reads a request and its late FIN at once. So the time before a FIN counts only from the server's next sign of life.
    private bool IsUnmistakable(Left left, Life life)
    {
        if (left.How != Departure.Fin)
            return left.How != Departure.HalfClose;
        if (life.All<Wrote>().LastOrDefault() is not { } lastBytes)
            return false;
        return _conditions.FindSignOfLife(life.Request.Server, lastBytes.At) is { } readAt && left.At - readAt >= LateFin;
    }

    private bool WasOutOfReach(int replica, Life life, TimeSpan until)
    {
        if (_conditions.FindOutage(replica, life.BeganAt, until) is not { } outage)
            return false;

        // A read can travel with its OPEN, and is then sent already. If it is held up on its way, it reaches the agent when the service is back.
        var mayTravelWithOpen = life.Request.IsRead() && life.Request.Body is null;
        return outage.IsOfAgent || !mayTravelWithOpen || !_conditions.MayHaveDelayedTunnel(life.BeganAt, outage.At);
    }

    private sealed record Life(PlannedRequest Request, TimeSpan BeganAt, RequestEvent[] Events)
    {
        public IEnumerable<T> All<T>() => Events.OfType<T>();
    }
}

/// <summary>A promise that Pico has broken for a request.</summary>
internal sealed record Violation(Promise Promise, PlannedRequest Request);

/// <summary>What Pico promises for each request.</summary>
internal enum Promise
{
    /// <summary>Each answer belongs to its request.</summary>
    OwnAnswer,

    /// <summary>A request arrives once. An idempotent one may be repeated after a service's close, and GET, HEAD or OPTIONS after a lost tunnel.</summary>
    ArrivesOnce,

    /// <summary>No copy of a write begins to arrive after its client has seen it succeed.</summary>
    NoCopyAfterSuccess,

    /// <summary>A request whose client had left a second before any stream was available never arrives.</summary>
    NoWorkAfterLeaving,
}
