using System.Net;

namespace Pico.Gossip.Network;

/// <summary>
/// Decides when a node that chose its own address must advertise another one: the local address on the route to a node that it hears from.
/// A node that is cut off hears from nobody, so it keeps its address. Owned by the core's gate.
/// </summary>
/// <remarks>With another address, the node continues as a later instance, which the others take for a restart.</remarks>
/// <param name="isGuess">True if the first address was chosen without a join target.</param>
/// <param name="findSource">Returns the local address on the route to a node, or null if there is no usable route.</param>
/// <param name="isLocal">Returns true if this machine has an address.</param>
internal sealed class AddressTracker(bool isGuess, Func<IPEndPoint, IPAddress?> findSource, Func<IPAddress, bool> isLocal)
{
    /// <summary>For how many milliseconds an address may be missing, as it is while an interface is reconfigured.</summary>
    public const int MissingLimit = 5000;

    // A check makes system calls, and a member receives many packets each second.
    private const int CheckInterval = 1000;

    private long _checkAt;
    private long? _missingSince;
    private IPAddress? _lost;

    /// <summary>Returns the address to advertise, or null if <paramref name="other"/> gives no reason to choose one.</summary>
    /// <param name="current">The advertised address.</param>
    /// <param name="other">The address of another node.</param>
    /// <param name="hasMet">True once another node knows this one.</param>
    /// <param name="now">The time in milliseconds.</param>
    public IPAddress? Choose(IPAddress current, IPEndPoint other, bool hasMet, long now)
    {
        if (IPAddress.IsLoopback(current) && IPAddress.IsLoopback(other.Address))
            return null;
        if (hasMet && now < _checkAt)
            return null;
        _checkAt = now + CheckInterval;
        if (findSource(other) is not { } source)
            return null;

        // A node that comes over loopback reaches every other address of this machine too.
        if (isGuess && !hasMet && !IPAddress.IsLoopback(source))
            return source;
        if (IPAddress.IsLoopback(current))
            return isLocal(other.Address) ? null : source;
        if (source.Equals(_lost))
        {
            // The address that took its place may belong to a fallback route, over which the others cannot connect.
            _lost = null;
            return source;
        }

        // Before any node knows the address, a change costs nothing.
        if (!HasBeenMissing(current, hasMet ? MissingLimit : 0, now))
            return null;
        _lost = current;
        _missingSince = null;
        return source;
    }

    private bool HasBeenMissing(IPAddress address, int milliseconds, long now)
    {
        if (isLocal(address))
        {
            _missingSince = null;
            return false;
        }

        _missingSince ??= now;
        return now - _missingSince >= milliseconds;
    }
}
