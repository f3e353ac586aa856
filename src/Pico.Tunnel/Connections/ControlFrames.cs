using System.Buffers.Binary;
using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Connections;

/// <summary>Queues the control frames whose payloads have a common form. The caller holds the sender's <c>Gate</c> lock.</summary>
internal static class ControlFrames
{
    /// <summary>A frame whose payload is a number of 4 bytes.</summary>
    public static void AppendNumber(this TunnelSender sender, FrameType type, uint id, int value)
    {
        Span<byte> payload = stackalloc byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32BigEndian(payload, (uint)value);
        sender.AppendControl(type, id, payload);
    }

    /// <summary>A frame with an error code and a message.</summary>
    public static void AppendReason(this TunnelSender sender, FrameType type, uint id, ushort code, string message)
    {
        Span<byte> payload = stackalloc byte[MessageCodec.MaxMessage + 16];
        var length = MessageCodec.WriteReason(payload, code, message);
        sender.AppendControl(type, id, payload[..length]);
    }

    /// <summary>A PING, whose PONG repeats <paramref name="stamp"/>.</summary>
    public static void AppendPing(this TunnelSender sender, ulong stamp)
    {
        Span<byte> payload = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(payload, stamp);
        sender.AppendControl(FrameType.Ping, 0, payload);
    }
}
