using Pico.Server.Errors;
using Pico.Server.Limits;
using Pico.Server.Limits.Sites;
using Pico.Server.Proxy.General.Uploads;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Sites;
using Pico.Tunnel.Buffers;

namespace Pico.Server.Proxy.Sites;

/// <summary>
/// Keeps one site's unread bytes from using up the memory of all. Any thread.
/// <code>
///   1 shortly before all clients would be refused   the dominating site gets no new streams
///   2 when they would be refused all the same       its stalled HTTP/1.1 uploads are reset
/// </code>
/// </summary>
internal sealed class MemoryShare(MemoryReserve memory, UnreadBytes unread, OpenClients clients, RouteTable routes, LimitMetrics metrics, TimeProvider time)
{
    private const string ResetReason = "An upload was reset: the service did not read it, and this server had no memory left for other sites' clients.";

    /// <summary>How much earlier than all others a dominating site is refused. Its admitted streams still fill their windows afterwards.</summary>
    private static readonly long Margin = MemoryReserve.Limit / 8;

    /// <summary>A site must hold half of this at least. With less, its bytes are not the reason that memory is short.</summary>
    private static readonly long LeastUnread = MemoryReserve.Limit / 8;

    /// <summary>How many uploads are reset at a time: they hold a quarter of the margin.</summary>
    private static readonly int ResetsAtOnce = (int)Math.Max(1, Margin / 4 / ProxyLimits.ReadAhead);

    /// <summary>How often requests ask for the heap's size, which takes the collector's lock.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>
    /// How long a shortage counts as confirmed while its site holds as much as before. Confirming takes a collection, which all clients wait for.
    /// </summary>
    private static readonly TimeSpan ConfirmedFor = TimeSpan.FromSeconds(30);

    private readonly SiteSurvey _survey = new(routes, unread.Measure, time);
    private readonly Lock _lock = new();
    private volatile SiteShare? _refused; // written under _lock
    private long _polledAt; // written under _lock
    private (SiteShare Share, long At)? _confirmed; // under _lock
    private (long At, bool HasFreed)? _resets; // under _lock

    /// <summary>False if <paramref name="endpointId"/> must get no new stream.</summary>
    public bool Admits(string endpointId) // 1
    {
        if (time.GetElapsedTime(Volatile.Read(ref _polledAt)) >= PollInterval)
            Poll();
        if (_refused is not { } share || routes.SiteOf(endpointId) != share.Site)
            return true;

        if (metrics.Count(Limit.Connections))
            metrics.Report(Limit.Connections, $"{Describe(share)}. The remaining memory is reserved for other sites");
        return false;
    }

    /// <summary>Names the site with most unread bytes; null if there is none worth naming.</summary>
    public string? DescribeLargest() => _survey.FindLargest() is { IsWorthNaming: true } largest ? Describe(largest) : null;

    /// <summary>Call this before a client is refused for lack of memory. True if uploads were reset just now, so that the client can be served.</summary>
    public bool TryMakeRoom() // 2
    {
        lock (_lock)
        {
            if (_resets is not { } last || time.GetElapsedTime(last.At) >= SiteSurvey.Interval)
                _resets = last = (time.GetTimestamp(), FindDominating() is { } share && ResetStalledUploads(share));
            return last.HasFreed;
        }
    }

    private static string Describe(SiteShare share) => $"{share.Site.Describe()}, whose streams hold {share.Held >> 20} MiB of unread data";

    private SiteShare? FindDominating() => _survey.FindLargest() is { } largest && largest.Dominates(Math.Max(largest.Total, LeastUnread)) ? largest : null;

    private void Poll()
    {
        if (!_lock.TryEnter())
            return;
        try
        {
            _refused = memory.MayBeReached(Margin) && FindDominating() is { } share && IsShortageReal(share) ? share : null;
            Volatile.Write(ref _polledAt, time.GetTimestamp());
        }
        finally
        {
            _lock.Exit();
        }
    }

    // Garbage must refuse nobody. The caller holds _lock.
    private bool IsShortageReal(SiteShare share)
    {
        var isUnchanged = _confirmed is var (before, at) && share.Held >= before.Held / 8 * 7 && time.GetElapsedTime(at) < ConfirmedFor;
        if (isUnchanged)
            return true;
        var isReached = memory.IsReached(Margin);
        _confirmed = isReached && memory.WasReachedByLiveData(Margin) ? (share, time.GetTimestamp()) : null;
        return isReached;
    }

    private bool ResetStalledUploads(SiteShare share)
    {
        var stalled = clients.Served.Select(static client => (Work: client.Value, client.Value.Use.EndpointId, client.Value.Use.StalledFor))
            .Where(upload => upload.StalledFor >= StallRules.Patience && upload.EndpointId is { } id && routes.SiteOf(id) == share.Site)
            .OrderByDescending(static upload => upload.StalledFor)
            .Take(ResetsAtOnce)
            .ToList();
        if (stalled.Count == 0)
            return false;

        foreach (var upload in stalled)
            upload.Work.Cut(ResetReason, EndCause.UploadStalled);
        memory.RecordFreed((long)stalled.Count * ProxyLimits.ReadAhead);
        if (metrics.Count(Limit.Connections))
            metrics.Report(Limit.Connections, $"{Describe(share)}. Its stalled uploads are reset to free memory");
        return true;
    }
}
