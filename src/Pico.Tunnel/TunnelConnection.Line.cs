using Pico.Tunnel.Lines;
using Pico.Tunnel.Protocol;

namespace Pico.Tunnel;

/// <summary>What the tunnel knows of its line, and what it tells the peer.</summary>
public sealed partial class TunnelConnection
{
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(1);

    /// <summary>A side that receives data sends something at least this often.</summary>
    private static readonly TimeSpan AnswerInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>A round trip of this length is a reason for time-outs.</summary>
    private static readonly TimeSpan Overloaded = TimeSpan.FromSeconds(2);

    private volatile LineFigures? _peerFigures;

    // Owned by the reader.
    private LineFigures? _reported;
    private long _reportedAt;
    private long _unansweredSince;
    private int _batchesSeen = -1;

    /// <summary>The line at this moment. Any thread.</summary>
    public TunnelLine Line => new(RoundTripTime, _transport.Line?.Measure(), _peerFigures, IsResuming, _resumable?.Resumes ?? 0);

    /// <summary>What is wrong with the line, to follow "the line" in a message; null if nothing is known to be.</summary>
    public string? LineTrouble
    {
        get
        {
            if (IsResuming)
                return "is interrupted";
            if (IsSilent)
                return "is silent";
            var delay = Delay;
            return delay >= Overloaded ? $"is overloaded: a round trip takes {delay.TotalSeconds:0} s" : null;
        }
    }

    /// <summary>The last round trip with its queues, or the age of an unanswered ping.</summary>
    private TimeSpan Delay
    {
        get
        {
            lock (Sender.Gate)
                return _time.GetElapsedTime(0, _keepAlive.Delay(_time.GetTimestamp()));
        }
    }

    /// <summary>A record without frames has come. While probes go to and fro no PING does, so the line is reported from here as often.</summary>
    private void OnSignOfLife()
    {
        _keepAlive.OnReceived(_time.GetTimestamp());
        ReportLine(_options.PingInterval);
    }

    /// <summary>Only the sender's kernel knows a direction. So a client tells the node of the uplink, which is the thin one.</summary>
    private void ReportLine(TimeSpan interval)
    {
        var now = _keepAlive.LastReceived;
        if (!_isClient || (_reported is not null && _time.GetElapsedTime(_reportedAt, now) < interval))
            return;
        _reportedAt = now;
        if (_transport.Line?.Measure() is not { } figures || figures == _reported)
            return;
        _reported = figures;
        Span<byte> payload = stackalloc byte[64];
        var length = MessageCodec.WriteLine(payload, figures);
        lock (Sender.Gate)
            Sender.AppendControl(FrameType.Line, 0, payload[..length]);
    }

    /// <summary>Data has come. The peer's pings may wait behind more of it, so it gets an answer unasked: it must not take this side for frozen.</summary>
    private void KeepAnswering()
    {
        var now = _keepAlive.LastReceived;
        if (Sender.Batches != _batchesSeen)
        {
            (_batchesSeen, _unansweredSince) = (Sender.Batches, now);
        }
        else if (_time.GetElapsedTime(_unansweredSince, now) >= AnswerInterval)
        {
            _unansweredSince = now;
            if (_resumable is not null)
            {
                _resumable.AnswerUnasked();
                return;
            }

            lock (Sender.Gate)
                Sender.AppendUnaskedPong();
        }
    }
}
