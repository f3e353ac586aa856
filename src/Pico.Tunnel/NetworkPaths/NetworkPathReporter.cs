using Pico.Tunnel.Connections;
using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.NetworkPaths;

/// <summary>
/// Sends and receives the TCP statistics in LINE frames.
/// Only the sender's kernel can measure a direction, so the client reports its uplink, usually the slower one.
/// Called by the tunnel's read loop.
/// </summary>
internal struct NetworkPathReporter
{
    private volatile NetworkPathFigures? _peerFigures;
    private NetworkPathFigures? _reported;
    private long _reportedAt;

    /// <summary>What the peer last reported. Any thread.</summary>
    public readonly NetworkPathFigures? PeerFigures => _peerFigures;

    public void OnLine(ReadOnlySpan<byte> payload) => _peerFigures = MessageCodec.ReadLine(payload);

    /// <summary>Measures <paramref name="path"/> at most once in <paramref name="interval"/> ticks, and sends the figures if they have changed.</summary>
    public void Report(INetworkPath? path, TunnelSender sender, long now, long interval)
    {
        if (_reported is not null && now - _reportedAt < interval)
            return;
        _reportedAt = now;
        if (path?.Measure() is not { } figures || figures == _reported)
            return;
        _reported = figures;
        Span<byte> payload = stackalloc byte[64];
        var length = MessageCodec.WriteLine(payload, figures);
        lock (sender.Gate)
            sender.AppendControl(FrameType.Line, 0, payload[..length]);
    }
}
