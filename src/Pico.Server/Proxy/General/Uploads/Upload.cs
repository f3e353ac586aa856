using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Pico.Tunnel;
using Pico.Tunnel.Streams;

namespace Pico.Server.Proxy.General.Uploads;

/// <summary>
/// What a client of HTTP/2 sends on one request: a body, or its side of a WebSocket. Its reader reports each step, and <see cref="UploadWatcher"/> polls it.
/// </summary>
/// <param name="connection">The uploads of its connection.</param>
/// <param name="context">The request. Kestrel reuses this object, so it is not touched after <see cref="End"/>.</param>
/// <param name="endpointId">The request's endpoint.</param>
/// <param name="body">Kestrel's reader of the body; null for a WebSocket.</param>
internal sealed class Upload(ConnectionUploads connection, HttpContext context, string endpointId, PipeReader? body) : IDisposable
{
    /// <summary>If a read is still pending this long after the last frame, no unread data remains, even on a busy node.</summary>
    private static readonly TimeSpan TimeToWake = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();

    // Under _lock.
    private Step _step;
    private long _unread;
    private long? _remaining = context.Request.ContentLength;
    private bool _hasBegun;
    private bool _hasMoved = true;
    private bool _isEnded;
    private string? _whyReset;
    private long _sent;
    private TimeSpan _movedAt;
    private TimeSpan _pause; // how long the service had stalled at the last poll
    private TimeSpan _longestPause;

    private enum Step
    {
        /// <summary>Nobody reads, as while the node connects to the service.</summary>
        Unattended,

        /// <summary>A read waits for the client.</summary>
        Reading,

        /// <summary>The bytes of a read are on their way to the service.</summary>
        Sending,
    }

    /// <summary>The stream that carries only this request, if there is one. It shows progress in smaller steps than the reads do.</summary>
    public TunnelStream? Destination { get; set; }

    public int StreamId { get; } = context.Features.GetRequiredFeature<IHttp2StreamIdFeature>().StreamId;

    /// <summary>Records <paramref name="bytes"/> received from the client.</summary>
    public void Receive(int bytes)
    {
        lock (_lock)
        {
            _unread = Math.Min(_unread + bytes, StallRules.StreamWindow);
            _hasMoved |= _step == Step.Reading;
        }
    }

    /// <summary>To be called before each read.</summary>
    public void BeginRead()
    {
        lock (_lock)
            (_step, _hasMoved) = (Step.Reading, true);
    }

    /// <summary>Records a completed read and its length.</summary>
    public void EndRead(long bytes)
    {
        lock (_lock)
        {
            // The first frames can come before the request is watched, so _unread may be too low.
            (_step, _hasMoved, _unread) = (Step.Sending, true, Math.Max(_unread, bytes));
            _hasBegun |= bytes > 0;
        }

        connection.RequestPoll();
    }

    /// <summary>Records that the reader has consumed <paramref name="bytes"/> of its last read.</summary>
    public void Advance(long bytes)
    {
        lock (_lock)
        {
            (_step, _hasMoved, _unread) = (Step.Unattended, true, _unread - bytes);
            _remaining -= bytes;
        }
    }

    /// <summary>Returns the upload's state at <paramref name="now"/>. Null if it has ended, or neither holds nor awaits bytes.</summary>
    public UploadSample? Sample(TimeSpan now)
    {
        var sent = Destination?.CountSent() ?? 0;
        lock (_lock)
        {
            var isDone = _hasBegun && _step == Step.Unattended && _unread == 0;
            if (_isEnded || isDone)
                return null;
            if (!_hasMoved && _step == Step.Unattended && !_hasBegun)
                _unread = Math.Max(_unread, Peek());
            else if (!_hasMoved && _step == Step.Reading && now - _movedAt > TimeToWake)
                _unread = 0; // the remaining count was frame padding
            if (_hasMoved || sent != _sent)
            {
                (_hasMoved, _sent, _movedAt) = (false, sent, now);
                _longestPause = _pause > _longestPause ? _pause : _longestPause;
            }

            _pause = _hasBegun && _step != Step.Reading ? now - _movedAt : TimeSpan.Zero;
            return new(endpointId, _unread, now - _movedAt)
            {
                LongestPause = _longestPause,
                Remaining = _remaining,
                WaitsForClient = _step == Step.Reading,
            };
        }
    }

    /// <summary>Resets the request, unless it has ended. Kestrel then returns its part of the connection's window.</summary>
    public void Reset(string why)
    {
        lock (_lock)
        {
            if (_isEnded)
                return;
            (_isEnded, _whyReset) = (true, why);
            context.Abort();
        }
    }

    /// <summary>Prevents any later reset. Returns the reason if the upload was already reset.</summary>
    public string? End()
    {
        lock (_lock)
        {
            _isEnded = true;
            return _whyReset;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        End();
        connection.Remove(this);
    }

    // The lock keeps the reader from beginning a read meanwhile.
    private long Peek()
    {
        try
        {
            if (body is null || !body.TryRead(out var read))
                return 0;
            var length = read.Buffer.Length;
            body.AdvanceTo(read.Buffer.Start);
            if (read.IsCanceled) // pass the cancellation on to the real reader
                body.CancelPendingRead();
            return length;
        }
        catch (Exception)
        {
            // Kestrel throws whatever has ended the request, and will throw it for the reader too.
            return 0;
        }
    }
}
