using Pico.Tunnel.Connections;
using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Streams;

/// <summary>
/// Grants and takes a tunnel's credit. All windows share a budget, so the sender of an idle stream gives back what its window has grown by (RETURN).
/// A receiver whose budget runs short asks for more (RECLAIM), and idle streams then keep only their least window, which lies outside the budget.
/// The receiver cannot take credit back itself: data may be on its way.
/// </summary>
/// <param name="tunnel">Whose streams it serves.</param>
/// <param name="budget">What this side's windows share.</param>
internal sealed class TunnelCredit(TunnelConnection tunnel, ReceiveBudget budget)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    // Guarded by the gate. Both exist only while a stream has credit that it may have to return.
    private List<TunnelStream>? _holders;
    private ITimer? _timer;
    private int _reclaimingPolls; // guarded by the gate: so many of the next polls look at all streams

    /// <summary>What this side's windows share.</summary>
    public ReceiveBudget Budget => budget;

    private TunnelSender Sender => tunnel.Sender;

    /// <summary>The reader of <paramref name="stream"/> has taken enough for a WINDOW, and left <paramref name="unread"/>.</summary>
    public void Grant(TunnelStream stream, long unread)
    {
        lock (Sender.Gate)
        {
            if (stream.InputClosed)
            {
                if (!stream.OutputClosed)
                    stream.ReleaseCredit(0, budget);
                return;
            }

            var (now, keepAlive) = (tunnel.Time.GetTimestamp(), tunnel.KeepAlive);
            var use = new WindowUse(now, keepAlive.RoundTrip, keepAlive.PathRoundTrip, unread, LeastGap: tunnel.Time.TicksOf(ReceiveWindow.LeastGap));
            var credit = stream.UpdateReceiveWindow(use, budget);
            if (credit > 0)
                Sender.AppendNumber(FrameType.Window, stream.Id, credit);
            ReclaimIfShort();
            if (keepAlive.IsSampleDue(now))
                Sender.AppendPing(keepAlive.BeginPing(now));
        }
    }

    /// <summary>Credit was granted, or is about to be. Asks the peers for that of their idle streams, if the budget is short.</summary>
    public void ReclaimIfShort()
    {
        if (budget.IsShort)
            budget.Reclaim(tunnel.Time.GetTimestamp(), tunnel.Time.TicksOf(PollInterval));
    }

    /// <summary>Sends RECLAIM, if the tunnel has a stream. The caller holds no gate.</summary>
    public void SendReclaim()
    {
        // A peer that is not heard would find them piled up afterwards.
        if (tunnel.StreamCount == 0 || tunnel.IsSilent)
            return;
        lock (Sender.Gate)
            Sender.AppendControl(FrameType.Reclaim, 0, []);
    }

    /// <summary>
    /// A RECLAIM frame has come. The polls do the work, so that many such frames cost no more than one.
    /// Two polls also find the streams that are opened before the peer may ask again.
    /// </summary>
    public void OnReclaim()
    {
        if (!tunnel.Remote.ReturnsCredit)
            return;
        lock (Sender.Gate)
        {
            _reclaimingPolls = 2;
            StartPolling();
        }
    }

    /// <summary>A WINDOW frame has come.</summary>
    public void OnWindow(uint id, uint credit)
    {
        if (tunnel.Streams.Find(id) is not { } stream)
            return;
        bool overflow;
        lock (Sender.Gate)
        {
            stream.SendWindow += credit;
            overflow = stream.SendWindow > int.MaxValue;
            if (!overflow && tunnel.Remote.ReturnsCredit && stream.IdleCredit.BeginWatch(stream.SendWindow))
                Watch(stream);
            if (!overflow && !stream.Pending.IsEmpty)
                Sender.Resume(stream);
        }

        if (overflow)
            tunnel.Streams.Abort(stream, StreamError.FlowControl);
    }

    /// <summary>A RETURN frame has come.</summary>
    public void OnReturn(uint id, uint credit)
    {
        if (tunnel.Streams.Find(id) is not { } stream)
            return;
        lock (Sender.Gate)
        {
            if (stream.InputClosed)
                return;
            if (credit <= stream.UnusedCredit)
            {
                stream.ReleaseCredit((int)credit, budget);
                return;
            }
        }

        tunnel.Streams.Abort(stream, StreamError.FlowControl);
    }

    /// <summary>The caller holds the gate.</summary>
    private void Watch(TunnelStream stream)
    {
        (_holders ??= []).Add(stream);
        StartPolling();
    }

    private void StartPolling() => _timer ??= tunnel.Time.CreateTimer(static state => ((TunnelCredit)state!).Poll(), this, PollInterval, PollInterval);

    /// <summary>The caller holds the gate.</summary>
    private void WatchAll()
    {
        _reclaimingPolls--;
        foreach (var stream in tunnel.Streams.All)
        {
            // The peer has taken a stream's window from its budget already while it connects to the service.
            var holdsCredit = stream.SendWindow > IdleCredit.Least || stream.Phase == StreamPhase.Opening;
            if (holdsCredit && !stream.OutputClosed && stream.IdleCredit.BeginReclaim())
                Watch(stream);
        }
    }

    private void Poll()
    {
        lock (Sender.Gate)
        {
            if (_reclaimingPolls > 0)
                WatchAll();
            _holders?.RemoveAll(TryReturn);
            if (_holders is { Count: > 0 } || _reclaimingPolls > 0)
                return;
            _timer?.Dispose();
            (_holders, _timer) = (null, null);
        }
    }

    /// <summary>False while the stream is busy. The caller holds the gate.</summary>
    private bool TryReturn(TunnelStream stream)
    {
        if (stream.OutputClosed)
            return true;
        if (stream.Phase != StreamPhase.Open)
            return false;
        if (stream.IdleCredit.Poll(stream.Written, isWriting: !stream.Pending.IsEmpty, stream.SendWindow) is not { } credit)
            return false;
        stream.SendWindow -= credit;
        if (credit > 0)
            Sender.AppendNumber(FrameType.Return, stream.Id, credit);
        return true;
    }
}
