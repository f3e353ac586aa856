using Pico.Server.Limits.Sites;
using Pico.Tunnel.Buffers;

namespace Pico.Server.Proxy.Sites;

/// <summary>Tells whether live data has reached one level of the heap, since garbage must refuse nobody. One thread at a time.</summary>
/// <param name="memory">Measures the heap.</param>
/// <param name="margin">How far the level lies below the one at which all new clients are refused. It is negative for a higher one.</param>
/// <param name="time">The clock.</param>
internal sealed class MemoryShortage(MemoryReserve memory, long margin, TimeProvider time)
{
    /// <summary>
    /// How long a shortage counts as confirmed while its site holds as much as before. Confirming takes a collection, which all clients wait for.
    /// </summary>
    private static readonly TimeSpan ConfirmedFor = TimeSpan.FromSeconds(30);

    private (long Held, long At)? _confirmed;

    /// <summary>False if the level is certainly not reached. It never collects.</summary>
    public bool MayExist => memory.MayBeReached(margin);

    /// <summary>True if the level is reached. <paramref name="share"/> is that of the dominating site.</summary>
    public bool Exists(SiteShare share)
    {
        if (!MayExist)
            return false;
        var isUnchanged = _confirmed is var (held, at) && share.Held >= held / 8 * 7 && time.GetElapsedTime(at) < ConfirmedFor;
        if (isUnchanged)
            return true;
        var isReached = memory.IsReached(margin);
        _confirmed = isReached && memory.WasReachedByLiveData(margin) ? (share.Held, time.GetTimestamp()) : null;
        return isReached;
    }
}
