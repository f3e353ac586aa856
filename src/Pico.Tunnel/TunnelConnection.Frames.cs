using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Streams;

namespace Pico.Tunnel;

/// <summary>
/// Dispatches a tunnel's frames. The reader never waits for a stream's consumer, so a slow stream blocks no other. Each stream's window
/// bounds its unread data.
/// </summary>
public sealed partial class TunnelConnection
{
    // Owned by the reader.
    private readonly List<TunnelStream> _touched = [];
    [SuppressMessage("Reliability", "CA2213:Disposable fields should be disposed", Justification = "Its consumer owns the stream.")]
    private TunnelStream? _dataStream;
    private int _dataRemaining;
    private bool _dataFin;
    private uint _lastPeerId;
    private long _dataReceived;
    private TunnelEnd? _peerReason;

    /// <summary>Dispatches all complete frames, and partial DATA payloads.</summary>
    private void Dispatch()
    {
        var unread = _receiver.Unread;
        if (unread.IsEmpty)
            return;
        _keepAlive.OnReceived(_time.GetTimestamp());
        var rest = unread;
        while (!rest.IsEmpty)
        {
            if (_dataRemaining > 0)
            {
                var part = rest[..Math.Min(rest.Length, _dataRemaining)];
                rest = rest[part.Length..];
                OnData(part);
                continue;
            }

            if (rest.Length < FrameHeader.Size)
                break;
            var header = FrameHeader.Read(rest);
            if (header.Type == FrameType.Data)
            {
                rest = rest[FrameHeader.Size..];
                OnDataHeader(header);
                continue;
            }

            if (header.Length > FrameHeader.MaxControlPayload)
                throw new ProtocolViolationException($"a frame of type {header.Type} has {header.Length} bytes, at most {FrameHeader.MaxControlPayload} are allowed");
            if (rest.Length < FrameHeader.Size + header.Length)
                break;
            OnControl(header, rest.Slice(FrameHeader.Size, header.Length));
            rest = rest[(FrameHeader.Size + header.Length)..];
        }

        _receiver.Consume(unread.Length - rest.Length);
    }

    private void OnDataHeader(FrameHeader header)
    {
        _dataRemaining = header.Length;
        _dataFin = header.IsFin;
        _dataStream = Find(header.Id);
        if (_dataStream is { } stream && !MayReceive(stream, header.Length))
            _dataStream = null;
        if (_dataRemaining == 0)
            EndData();
    }

    private bool MayReceive(TunnelStream stream, int bytes)
    {
        if (stream.Phase != StreamPhase.Open || stream.InputClosed)
        {
            AbortStream(stream, StreamError.ProtocolError);
            return false;
        }

        if (stream.TryReceive(bytes))
            return true;
        TunnelLog.WindowExceeded(_logger, Remote.Name, RemoteAddress, stream.Id);
        AbortStream(stream, StreamError.FlowControl);
        return false;
    }

    private void OnData(ReadOnlySpan<byte> part)
    {
        _dataRemaining -= part.Length;
        Volatile.Write(ref _dataReceived, _dataReceived + part.Length);
        if (_dataStream is { } stream)
        {
            if (stream.Received.Append(part, _dataRemaining))
                Touch(stream);
            else
                stream.OnTaken(part.Length, unread: 0);
        }

        if (_dataRemaining == 0)
            EndData();
    }

    private void Touch(TunnelStream stream)
    {
        // A stream's frames arrive in runs, so check only the last entry. A duplicate costs only one more lock.
        if (_touched.Count == 0 || _touched[^1] != stream)
            _touched.Add(stream);
    }

    private void EndData()
    {
        if (_dataFin && _dataStream is { } stream)
        {
            lock (Sender.Gate)
            {
                Volatile.Write(ref stream.InputClosed, true);
                if (stream.OutputClosed)
                    Forget(stream);
                else
                    stream.ReleaseCredit(stream.UnusedCredit, _budget);
            }

            stream.Received.End();
        }

        _dataStream = null;
    }

    private void OnControl(FrameHeader header, ReadOnlySpan<byte> payload)
    {
        switch (header.Type)
        {
            case FrameType.Open: OnOpen(header.Id, payload); break;
            case FrameType.Accept: OnAccept(header.Id, MessageCodec.ReadUInt32(payload, header.Type)); break;
            case FrameType.Refuse or FrameType.Reset: OnBroken(header, payload); break;
            case FrameType.Window: OnWindow(header.Id, MessageCodec.ReadUInt32(payload, header.Type)); break;
            case FrameType.Return: OnReturn(header.Id, MessageCodec.ReadUInt32(payload, header.Type)); break;
            case FrameType.Delivered: Find(header.Id)?.OnDelivered(MessageCodec.ReadInt64(payload, header.Type)); break;
            case FrameType.Ping: OnPing(payload); break;
            case FrameType.Pong: OnPong(payload); break;
            case FrameType.Line: _peerFigures = MessageCodec.ReadLine(payload); break;
            case FrameType.GoAway: OnGoAway(payload); break;
            case FrameType.Register: OnRegister(header.Id, payload); break;
            case FrameType.Deregister: OnDeregister(header.Id); break;
            case FrameType.Registered or FrameType.RegisterRefused or FrameType.Deregistered: OnRegistrationAnswer(header, payload); break;
            case FrameType.Hello: throw new ProtocolViolationException("HELLO was sent twice");
        }
    }

    private void OnOpen(uint id, ReadOnlySpan<byte> payload)
    {
        if (!IsFromPeer(id) || id <= _lastPeerId || id > int.MaxValue)
            throw new ProtocolViolationException($"OPEN uses stream {id} after stream {_lastPeerId}");
        _lastPeerId = id;
        var open = MessageCodec.ReadOpen(payload, out var window);
        TunnelStream stream;
        lock (Sender.Gate)
        {
            if (_streamsBroken)
                return;
            if (_saidGoAway is not null || _streamsFromPeer >= _options.MaxStreams)
            {
                AppendReason(FrameType.Refuse, id, _saidGoAway is not null ? StreamError.Draining : StreamError.TooManyStreams, "");
                return;
            }

            if (window > int.MaxValue)
            {
                AppendReason(FrameType.Refuse, id, StreamError.FlowControl, "the window is too large");
                return;
            }

            stream = new TunnelStream(this, id, StreamPhase.Offered, _options, _budget)
            {
                SendWindow = window,
                IdleCredit = new IdleCredit((int)window),
            };
            Remember(stream);
        }

        if (DialsToResume)
            WatchForSilence();
        Call(() => _handler.OnOpen(stream, open));
    }

    private void OnAccept(uint id, uint window)
    {
        if (Find(id) is not { } stream)
            return;
        if (stream.Opened is null || stream.Phase != StreamPhase.Opening)
            throw new ProtocolViolationException($"ACCEPT for stream {id}, which this side did not open or which was accepted");
        if (window > int.MaxValue)
        {
            AbortStream(stream, StreamError.FlowControl);
            return;
        }

        lock (Sender.Gate)
        {
            stream.Phase = StreamPhase.Open;
            stream.SendWindow = window;
            stream.IdleCredit = new IdleCredit((int)window);
        }

        stream.Opened.TrySetResult();
    }

    private void OnBroken(FrameHeader header, ReadOnlySpan<byte> payload)
    {
        if (Find(header.Id) is not { } stream)
            return;
        var (code, message) = MessageCodec.ReadReason(payload);
        if (header.Type == FrameType.Refuse && stream.Phase != StreamPhase.Opening)
            throw new ProtocolViolationException($"REFUSE for stream {header.Id}, which was not being opened");
        var error = code == 0 ? StreamError.ProtocolError : code <= (ushort)StreamError.IdleTimeout ? (StreamError)code : StreamError.Internal;
        if (message.Length == 0)
            message = header.Type == FrameType.Refuse ? $"the peer refused the stream ({error})" : $"the peer reset the stream ({error})";
        stream.Received.Flush(); // what came before was sent before: an answer may be whole
        lock (Sender.Gate)
            BreakStream(stream, error, message);
        FailStream(stream, error, message, isPeers: true);
    }

    private void OnPing(ReadOnlySpan<byte> payload)
    {
        if (payload.Length < sizeof(ulong))
            throw new ProtocolViolationException($"PING has {payload.Length} bytes instead of 8");
        lock (Sender.Gate)
            Sender.AppendPong(BinaryPrimitives.ReadUInt64BigEndian(payload));
        ReportLine(ReportInterval);
    }

    private void OnPong(ReadOnlySpan<byte> payload)
    {
        if (payload.Length < sizeof(ulong))
            throw new ProtocolViolationException($"PONG has {payload.Length} bytes instead of 8");
        lock (Sender.Gate)
            _keepAlive.EndPing(BinaryPrimitives.ReadUInt64BigEndian(payload), _time.GetTimestamp());
    }

    /// <summary>Queues a PING. The caller holds the gate.</summary>
    private void Ping(long now)
    {
        Span<byte> payload = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(payload, _keepAlive.BeginPing(now));
        Sender.AppendControl(FrameType.Ping, 0, payload);
    }

    private void OnGoAway(ReadOnlySpan<byte> payload)
    {
        var (reason, message) = MessageCodec.ReadGoAway(payload);
        var isNews = IsNews(_peerReason?.Error, reason);
        _peerReason = new TunnelEnd(reason, message);
        if (!isNews)
            return;
        Volatile.Write(ref _receivedGoAway, true);
        Call(() => _handler.OnGoAway(this, reason, message));
    }

    /// <summary>Only the first GO_AWAY counts, except that any other reason overrides Rebalance, which has no deadline.</summary>
    private static bool IsNews(TunnelError? said, TunnelError reason) => said is null || (said == TunnelError.Rebalance && reason != TunnelError.Rebalance);

    /// <summary>Finds a stream; null if it is closed. An ID that was never opened is a protocol violation.</summary>
    private TunnelStream? Find(uint id)
    {
        if (_streams.TryGetValue(id, out var stream))
            return stream;
        var last = IsFromPeer(id) ? _lastPeerId : Volatile.Read(ref _nextId) - 1;
        if (id == 0 || id > last)
            throw new ProtocolViolationException($"a frame is for stream {id}, which was never opened");
        return null;
    }

    private static void Call(Action handler)
    {
        try
        {
            handler();
        }
        catch (Exception e)
        {
            throw new HandlerException(e);
        }
    }

    private sealed class HandlerException(Exception inner) : Exception(inner.Message, inner);
}
