using Pico.Gossip.Sealing;

namespace Pico.Gossip;

/// <summary>Tells the greetings of nodes that look for a cluster from whatever else arrives at a port on which no <see cref="GossipNode"/> runs. Used by one caller at a time.</summary>
/// <param name="keys">The keys that greetings must be sealed with; none: they must be in the clear.</param>
public sealed class GreetingReader(IReadOnlyList<GossipKey> keys) : IDisposable
{
    private readonly PacketSealer _sealer = new(new KeyRing(keys), tag: 1, salt: 1, new GossipCounters());
    private readonly byte[] _payload = new byte[PacketSealer.MaxPacket];

    /// <summary>True if <paramref name="packet"/> is a greeting that passes the key check. Replays do not count.</summary>
    /// <param name="now">The time in milliseconds, which never goes back.</param>
    /// <param name="packet">As received.</param>
    public bool IsGreeting(long now, ReadOnlySpan<byte> packet) =>
        packet.Length <= _payload.Length && _sealer.TryOpen(now, packet, _payload, out var opened, out _) && opened.IsGreeting;

    /// <inheritdoc/>
    public void Dispose() => _sealer.Dispose();
}
