namespace Pico.IntegrationTests.Delivery;

/// <summary>The events of one run, in the order in which clients and services have recorded them. Any thread may call it.</summary>
internal sealed class History
{
    private readonly long _start = TimeProvider.System.GetTimestamp();
    private readonly List<DeliveryEvent> _events = []; // also the lock
    private readonly Dictionary<int, PlannedRequest> _requests = [];
    private TimeSpan _latest;

    /// <summary>Returns a time that is later than all that it has returned before.</summary>
    public TimeSpan ReadClock()
    {
        lock (_events)
        {
            var ticks = Math.Max(_latest.Ticks + 1, TimeProvider.System.GetElapsedTime(_start).Ticks);
            _latest = TimeSpan.FromTicks(ticks);
            return _latest;
        }
    }

    /// <summary>Adds an event with the present time.</summary>
    public void Record(DeliveryEvent happened)
    {
        lock (_events)
        {
            _events.Add(happened with { At = ReadClock() });
            if (happened is Began began)
                _requests.Add(began.Number, began.Request);
        }
    }

    /// <summary>Returns the request that a client has begun with this method and path; null if there is none.</summary>
    public PlannedRequest? FindRequest(string method, string path)
    {
        if (!int.TryParse(path.TrimStart('/'), out var number))
            return null;
        lock (_events)
            return _requests.TryGetValue(number, out var request) && request.Method == method ? request : null;
    }

    /// <summary>True if a request has had such an event.</summary>
    public bool Has<T>(int number, Func<T, bool>? condition = null)
        where T : RequestEvent
    {
        lock (_events)
            return _events.OfType<T>().Any(happened => happened.Number == number && (condition?.Invoke(happened) ?? true));
    }

    /// <summary>The events so far.</summary>
    public DeliveryEvent[] ToArray()
    {
        lock (_events)
            return [.. _events];
    }
}
