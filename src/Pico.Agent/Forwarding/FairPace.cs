using System.Diagnostics.CodeAnalysis;
using Pico.Tunnel;

namespace Pico.Agent.Forwarding;

/// <summary>One stream's place in a <see cref="FairPace{T}"/>. It waits with one piece at a time.</summary>
internal class PacedFlow
{
    /// <summary>The share of the line that it has had, with the piece that waits.</summary>
    public double Share { get; set; }

    /// <summary>What its latest piece takes on the line, in bytes.</summary>
    public int Cost { get; set; }

    /// <summary>True if it had sent little or nothing before that piece.</summary>
    public bool WasQuiet { get; set; }
}

/// <summary>
/// Says when the next piece may pass in one direction, and whose it is. Pure: no clock, no lock.
/// (1) A piece may pass when the earlier ones have had their time at the rate.
/// (2) Of those that wait, the flow goes first that will have had the least with its piece (self-clocked fair queueing).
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

    /// <summary>Unused time is saved up to this much, so that a late timer costs no speed. The line gets it as one burst.</summary>
    private static readonly TimeSpan MaxSaved = TimeSpan.FromMilliseconds(40);

    private readonly PriorityQueue<T, double> _waiting = new();
    private TimeSpan _due;
    private double _share; // what a flow has had that was always busy

    /// <summary>The largest piece.</summary>
    public int Piece { get; } = PieceAt(bitsPerSecond);

    /// <summary>When <see cref="TryRelease"/> gives the next flow; null if none waits.</summary>
    public TimeSpan? Due => _waiting.Count > 0 ? _due : null;

    /// <summary>The largest piece at a rate: what passes in 10 ms, since a keystroke waits for one such piece.</summary>
    public static int PieceAt(long bitsPerSecond) => (int)Math.Clamp(bitsPerSecond / 8 / 100, LeastPiece, TunnelStream.FullPiece);

    /// <summary>True if <paramref name="bytes"/> may pass now. Otherwise the flow waits, until <see cref="TryRelease"/> gives it.</summary>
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

    /// <summary>Gives the flow whose piece may pass now, if there is one.</summary>
    public bool TryRelease(TimeSpan now, [NotNullWhen(true)] out T? flow)
    {
        flow = null;
        if (now < _due || !_waiting.TryDequeue(out flow, out _)) // 2
            return false;
        Charge(flow, now);
        return true;
    }

    /// <summary>Takes a flow out that waits. Its piece costs the others nothing.</summary>
    public void Remove(T flow) => _waiting.Remove(flow, out _, out _);

    private void Charge(T flow, TimeSpan now)
    {
        var earliest = now - MaxSaved;
        _due = (_due > earliest ? _due : earliest) + TimeSpan.FromSeconds(flow.Cost * 8.0 / bitsPerSecond); // 1
        // Quiet flows count too, or a flood of new ones would keep the busy ones waiting for ever.
        _share = Math.Max(flow.Share, flow.WasQuiet ? _share + ((double)flow.Cost / (_waiting.Count + 1)) : _share);
    }
}
