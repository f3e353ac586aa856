using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Sessions;

/// <summary>The extra state of a stream that is a session's leg: its ACCEPT ticket, and PROGRESS in both directions.</summary>
/// <param name="stream">The stream.</param>
/// <param name="ticket">The ticket from its ACCEPT.</param>
public sealed class SessionLeg(TunnelStream stream, SessionTicket ticket)
{
    /// <summary>
    /// The lowest cap that <c>LimitWindow</c> sets.
    /// A sender with a smaller replay log just waits.
    /// </summary>
    private const int LeastLimit = 256 * 1024;

    // Guarded by the lock Sender.Gate.
    private SessionProgress? _received;
    private Action<SessionProgress>? _onProgress;

    /// <summary>The ticket from the stream's ACCEPT.</summary>
    public SessionTicket Ticket => ticket;

    /// <summary>What the stream's receive window may grow to.</summary>
    internal int MaxWindow { get; private set; } = int.MaxValue;

    /// <summary>The PROGRESS that waits for space in a batch. Guarded by the lock <c>Sender.Gate</c>.</summary>
    internal SessionProgress? Unsent { get; set; }

    internal TunnelStream Stream => stream;

    /// <summary>Sends PROGRESS. Reports are merged while the tunnel's batch is full. Does nothing on a closed stream.</summary>
    public void Send(SessionProgress progress)
    {
        lock (stream.Tunnel.Sender.Gate)
        {
            if (!stream.OutputClosed || !stream.InputClosed)
                stream.Tunnel.Sender.AppendProgress(this, progress);
        }
    }

    /// <summary>
    /// Registers <paramref name="callback"/> for each PROGRESS. It runs on the tunnel's read loop, so it must not block.
    /// Earlier reports are merged and delivered during this call, possibly after a newer report.
    /// </summary>
    public void OnProgress(Action<SessionProgress> callback)
    {
        ArgumentNullException.ThrowIfNull(callback);
        SessionProgress? earlier;
        lock (stream.Tunnel.Sender.Gate)
            (_onProgress, earlier) = (callback, _received);
        if (earlier is { } progress)
            callback(progress);
    }

    /// <summary>
    /// Caps the receive window, so that data in flight to a stalled reader, over up to three hops, fits the sender's replay log.
    /// The agent's tunnel gets half of that capacity, since only that hop has high latency.
    /// </summary>
    /// <param name="room">The <see cref="SessionTicket.Room"/> of the end whose bytes this stream receives.</param>
    /// <param name="isAgentsTunnel">The stream belongs to the tunnel between the agent and its node.</param>
    public void LimitWindow(int room, bool isAgentsTunnel) =>
        MaxWindow = room == 0 ? int.MaxValue : Math.Max(room / (isAgentsTunnel ? 2 : 6), LeastLimit);

    /// <summary>On the tunnel's reader: PROGRESS has come.</summary>
    internal void Receive(SessionProgress progress)
    {
        Action<SessionProgress>? callback;
        lock (stream.Tunnel.Sender.Gate)
        {
            callback = _onProgress;
            if (callback is null)
                _received = progress.Merge(_received ?? default);
        }

        callback?.Invoke(progress);
    }
}
