using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Sessions;

/// <summary>What a stream has beside its bytes when it is a leg of a session: the ticket of its ACCEPT, and PROGRESS in both directions.</summary>
/// <param name="stream">The stream.</param>
/// <param name="ticket">What its ACCEPT has said.</param>
public sealed class SessionLeg(TunnelStream stream, SessionTicket ticket)
{
    /// <summary>No window is limited to less. A sender with so little room waits, and one of 0.5.0 cannot protect a stalled transfer anyway.</summary>
    private const int LeastLimit = 256 * 1024;

    // Guarded by the tunnel's gate.
    private SessionProgress? _received;
    private Action<SessionProgress>? _onProgress;

    /// <summary>What the stream's ACCEPT has said.</summary>
    public SessionTicket Ticket => ticket;

    /// <summary>What the stream's receive window may grow to.</summary>
    internal int MaxWindow { get; private set; } = int.MaxValue;

    /// <summary>Guarded by the gate: what waits for room in a batch.</summary>
    internal SessionProgress? Unsent { get; set; }

    internal TunnelStream Stream => stream;

    /// <summary>Sends PROGRESS. While the tunnel has no room, later ones merge with it. Does nothing on a stream that is over.</summary>
    public void Send(SessionProgress progress)
    {
        lock (stream.Tunnel.Sender.Gate)
        {
            if (!stream.OutputClosed || !stream.InputClosed)
                stream.Tunnel.Sender.AppendProgress(this, progress);
        }
    }

    /// <summary>
    /// Has <paramref name="callback"/> called for each PROGRESS, on the tunnel's reader, so it must not block.
    /// What has come before is passed on at once, merged, and may be overtaken.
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
    /// Keeps what can be under way to a stalled reader within what its sender can keep. There are at most three hops.
    /// The agent's tunnel gets half, since only its line is long.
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
