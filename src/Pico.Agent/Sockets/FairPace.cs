using System.Diagnostics.CodeAnalysis;
using Pico.Tunnel;

namespace Pico.Agent.Sockets;

/// <summary>One stream's state in a <see cref="FairPace{T}"/>. A stream queues one piece of data at a time.</summary>
internal class PacedFlow
{
    /// <summary>The flow's virtual finish time in bytes, including its queued piece. The lowest goes first.</summary>
    public double Share { get; set; }

    /// <summary>The latest piece's size in bytes, including packet headers.</summary>
    public int Cost { get; set; }

    /// <summary>True if the flow had sent little or nothing before its latest piece.</summary>
    public bool WasQuiet { get; set; }
}

/// <summary>
/// Limits the rate in one direction, and chooses which flow sends its next piece of data. Has no clock or lock.
/// (1) A piece may pass once the transmission time of the earlier pieces has elapsed.
/// (2) The waiting flow with the lowest virtual finish time goes first (self-clocked fair queueing).
/// (3) A flow that was quiet has a lead of one piece, so a keystroke overtakes all transfers.
/// </summary>
/// <remarks>
/// The headers count, so about 95 % of the rate is data. Calls to an HTTP/2 service share one flow, and so can wait behind each other. A new stream can bring
/// up to 16 KiB before the pace slows it. The agent's own messages are not paced, so a low rate does not break the tunnel.
/// </remarks>
/// <typeparam name="T">The flows.</typeparam>
/// <param name="bitsPerSecond">The rate on the line, with the headers of the packets.</param>
internal sealed class FairPace<T>(long bitsPerSecond)
    where T : PacedFlow
{
    // A packet's payload on Ethernet, and the headers of IP, TCP, TLS and the tunnel that come with it.
    private const int PacketPayload = 1448;
    private const int PacketHeaders = 64;

    /// <summary>Smaller pieces would be mostly headers.</summary>
    private const int LeastPiece = 512;

    /// <summary>How much unused time can accumulate, so that a late timer costs no throughput. It is spent in one burst.</summary>
    private static readonly TimeSpan MaxSaved = TimeSpan.FromMilliseconds(40);

    private readonly PriorityQueue<T, double> _waiting = new();
    private TimeSpan _due;
    private double _share; // the virtual time, which is the Share of an always-busy flow

    /// <summary>The largest piece.</summary>
    public int Piece { get; } = PieceAt(bitsPerSecond);

    /// <summary>When <see cref="TryRelease"/> will return the next flow; null if none waits.</summary>
    public TimeSpan? Due => _waiting.Count > 0 ? _due : null;

    /// <summary>Returns the largest piece size for a rate. It is 10 ms of data, since a keystroke may wait behind one piece.</summary>
    public static int PieceAt(long bitsPerSecond) => (int)Math.Clamp(bitsPerSecond / 8 / 100, LeastPiece, TunnelStream.FullPiece);

    /// <summary>True if <paramref name="bytes"/> may pass now. Otherwise the flow is queued until <see cref="TryRelease"/> returns it.</summary>
    public bool TryPass(T flow, int bytes, TimeSpan now)
    {
        flow.Cost = bytes + (PacketHeaders * ((bytes + PacketPayload - 1) / PacketPayload));
        flow.WasQuiet = flow.Share < _share - Piece;
        flow.Share = (flow.WasQuiet ? _share - Piece : flow.Share) + flow.Cost; // 3
        if (_waiting.Count > 0 || now < _due)
        {
            _waiting.Enqueue(flow, flow.Share);
            return false;
        }

        Charge(flow, now);
        return true;
    }

    /// <summary>Dequeues the flow whose piece may pass now, if any.</summary>
    public bool TryRelease(TimeSpan now, [NotNullWhen(true)] out T? flow)
    {
        flow = null;
        if (now < _due || !_waiting.TryDequeue(out flow, out _)) // 2
            return false;
        Charge(flow, now);
        return true;
    }

    /// <summary>Removes a waiting flow without charging for its piece.</summary>
    public void Remove(T flow) => _waiting.Remove(flow, out _, out _);

    private void Charge(T flow, TimeSpan now)
    {
        var earliest = now - MaxSaved;
        _due = (_due > earliest ? _due : earliest) + TimeSpan.FromSeconds(flow.Cost * 8.0 / bitsPerSecond); // 1
        // Quiet flows also advance the virtual time. Otherwise a flood of new flows would starve the busy ones.
        _share = Math.Max(flow.Share, flow.WasQuiet ? _share + ((double)flow.Cost / (_waiting.Count + 1)) : _share);
    }
}
