using Pico.Tunnel.Protocol;
using Pico.Tunnel.Sessions;

namespace Pico.Tests.Tunnel.Sessions;

/// <summary>The way between the ends of a <see cref="SimulatedTransfer"/>.</summary>
/// <param name="RoundTrip">In milliseconds.</param>
/// <param name="Window">What its hops take for a reader that has stopped.</param>
internal sealed record SimulatedPath(int RoundTrip, int Window = 16 * 1024 * 1024);

/// <summary>One direction of a session: the real sender and counts of both ends, with a path and a reader that are only numbers.</summary>
internal sealed class SimulatedTransfer
{
    private const int Piece = 120 * 1024;

    private static readonly byte[] Bytes = new byte[Piece];
    private static readonly SessionTicket Name = new() { Secret = 1, Number = 1 };

    private readonly SessionState _writer = new();
    private readonly SessionState _reader = new();
    private readonly Queue<(int At, long Position, SessionProgress? Progress)> _forth = new();
    private readonly Queue<(int At, SessionProgress Progress)> _back = new();
    private readonly SimulatedPath _path;
    private readonly long _length;
    private long _sent;
    private long _arrived;
    private int? _tickAt;
    private bool _hasLeg = true;
    private bool _isWriterAsleep;

    public SimulatedTransfer(SessionBudget budget, string endpoint, SimulatedPath path, long length) =>
        (Sender, _path, _length) = (new SessionSender(_writer, budget, endpoint), path, length);

    public SessionSender Sender { get; }

    /// <summary>The bytes that its reader can take in a second.</summary>
    public int Rate { get; set; }

    /// <summary>Nothing passes, but the leg stays, as while a tunnel resumes.</summary>
    public bool IsPaused { get; set; }

    public long Written => _writer.Written;

    public long Taken => _reader.Taken;

    public bool IsWhole => _writer.Acknowledged == _length;

    public bool WasDropped { get; private set; }

    public bool IsLost { get; private set; }

    public int Acknowledgements { get; private set; }

    /// <summary>How often the writer has said that it waits.</summary>
    public int Urges { get; private set; }

    public void Run(int now)
    {
        if (!_hasLeg || IsPaused)
            return;
        for (; _back.TryPeek(out var next) && next.At <= now; _back.Dequeue())
        {
            Assert.True(_writer.TryApply(next.Progress));
            _isWriterAsleep &= !Sender.Trim();
        }

        Send(now);
        for (; _forth.TryPeek(out var next) && next.At <= now; _forth.Dequeue())
        {
            _arrived = next.Position;
            if (next.Progress is { } progress && _reader.TryApply(progress) && _reader.IsAwaited)
                Tell(now);
        }

        Read(now);
    }

    public void Drop() => WasDropped |= Sender.Drop();

    public void Cut()
    {
        _hasLeg = false;
        Sender.RecordLoss();
        _forth.Clear();
        _back.Clear();
    }

    /// <summary>Goes on over a new leg, or is lost. The writer is the agent.</summary>
    public void Resume()
    {
        IsLost = IsLost || _writer.ValidateResume(_reader.Ask(Name, keptFrom: 0, isMove: false), Sender.KeptFrom) != StreamError.None;
        if (IsLost)
        {
            Sender.Release();
            return;
        }

        Sender.RecordLeg();
        (_hasLeg, _isWriterAsleep, _sent, _arrived) = (true, false, Taken, Taken);
        _reader.NextReport();
        _forth.Enqueue((0, _sent, _writer.NextReport()));
    }

    private void Send(int now)
    {
        var arrival = now + (_path.RoundTrip / 2);
        while (Sender.IsReplaying && _sent - Taken < _path.Window)
        {
            _sent += Sender.Replay(Bytes);
            _isWriterAsleep &= Sender.IsReplaying;
            _forth.Enqueue((arrival, _sent, null));
        }

        while (!_isWriterAsleep && Written < _length && (Sender.IsReplaying || _sent - Taken < _path.Window))
        {
            var wanted = (int)Math.Min(Piece, _length - Written);
            _isWriterAsleep = Sender.Write(Bytes.AsSpan(0, wanted)) < wanted;
            _sent = Sender.IsReplaying ? _sent : Written;
            var urges = _isWriterAsleep && _writer.Urge();
            Urges += urges ? 1 : 0;
            _forth.Enqueue((arrival, _sent, urges ? _writer.NextReport() : null));
        }
    }

    private void Read(int now)
    {
        for (var left = Math.Min(_arrived - Taken, (long)Rate * SimulatedSender.Step / 1000); left > 0; left -= Piece)
        {
            if (_reader.Take(Math.Min(left, Piece), isEnd: false))
                Tell(now);
            else
                _tickAt ??= now + 1000;
        }

        if (_tickAt is not { } due || due > now)
            return;
        _tickAt = null;
        if (_reader.Tick())
            Tell(now);
    }

    private void Tell(int now)
    {
        Acknowledgements++;
        _back.Enqueue((now + (_path.RoundTrip / 2), _reader.NextReport()));
    }
}
