namespace Pico.Tunnel.Streams;

/// <summary>Shows whether a pending write is making progress.</summary>
public static class StreamProgress
{
    /// <summary>How many bytes the tunnel has taken from <paramref name="stream"/>, including those of a pending write. Any thread.</summary>
    public static long CountSent(this TunnelStream stream)
    {
        ArgumentNullException.ThrowIfNull(stream);
        lock (stream.Tunnel.Sender.Gate)
            return stream.Written - stream.Pending.Length;
    }

    /// <summary>How many bytes have arrived for <paramref name="stream"/>, including those that are unread. Any thread.</summary>
    public static long CountReceived(this TunnelStream stream)
    {
        ArgumentNullException.ThrowIfNull(stream);
        return stream.Granted.Received;
    }

    /// <summary>How many bytes the peer's window has room for. Any thread.</summary>
    public static long CountCredit(this TunnelStream stream)
    {
        ArgumentNullException.ThrowIfNull(stream);
        return Volatile.Read(ref stream.SendWindow);
    }

    /// <summary>The time since the tunnel last took bytes from <paramref name="stream"/>. Any thread.</summary>
    public static TimeSpan MeasureSendPause(this TunnelStream stream)
    {
        ArgumentNullException.ThrowIfNull(stream);
        lock (stream.Tunnel.Sender.Gate)
            return stream.Tunnel.Time.GetElapsedTime(stream.LastSent);
    }
}
