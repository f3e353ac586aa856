using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Pico.Tunnel.Streams;

namespace Pico.Server.Proxy.General;

/// <summary>
/// A feature of a client proxy connection that rewrites <c>GET ws://</c> to <c>GET http://</c>, because Kestrel refuses that scheme.
/// It rewrites only at a known request boundary. After a chunked body or an upgrade, boundaries are unknown until Kestrel has parsed another request.
/// </summary>
/// <param name="input">The connection's input, at the start of a request.</param>
internal sealed class WsTargetReader(PipeReader input) : DelegatingPipeReader(input)
{
    private const long Unknown = -1;

    private long _toNextRequest; // bytes that Kestrel must still consume before the next request
    private ReadOnlySequence<byte> _lent; // the last buffer read; empty while the request boundary is unknown
    private bool _isLentChanged;
    private bool _hasChangedRequest;

    /// <summary>How a request for a <c>ws://</c> URL begins.</summary>
    public static ReadOnlySpan<byte> Start => "GET ws://"u8;

    private static ReadOnlySpan<byte> ChangedStart => "GET http://"u8;

    /// <summary>
    /// Tells the connection's reader, if it has one, where the request of <paramref name="context"/> ends. Nothing of the body may have been read.
    /// Returns true if the client has asked for a <c>ws://</c> URL.
    /// </summary>
    public static bool BeginRequest(HttpContext context)
    {
        if (context.Features.Get<WsTargetReader>() is not { } reader)
            return false;
        var isUpgrade = context.Features.Get<IHttpUpgradeFeature>() is { IsUpgradableRequest: true };
        var isChunked = context.Request.Headers.TransferEncoding.Count > 0;
        reader._toNextRequest = isUpgrade || isChunked ? Unknown : context.Request.ContentLength ?? 0;
        var wasChanged = reader._hasChangedRequest;
        reader._hasChangedRequest = false;
        return wasChanged;
    }

    /// <inheritdoc/>
    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        var reading = Inner.ReadAsync(cancellationToken);
        return _toNextRequest == Unknown ? reading : reading.IsCompletedSuccessfully ? new(Lend(reading.Result)) : WaitAsync(reading);
    }

    /// <inheritdoc/>
    public override bool TryRead(out ReadResult result)
    {
        if (!Inner.TryRead(out result))
            return false;
        if (_toNextRequest != Unknown)
            result = Lend(result);
        return true;
    }

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        if (_isLentChanged)
            (consumed, examined) = (InInput(consumed), InInput(examined));
        if (!_lent.IsEmpty)
            _toNextRequest = Math.Max(_toNextRequest - _lent.Slice(0, consumed).Length, Unknown);
        (_lent, _isLentChanged) = (default, false);
        Inner.AdvanceTo(consumed, examined);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<ReadResult> WaitAsync(ValueTask<ReadResult> reading) => Lend(await reading);

    private ReadResult Lend(ReadResult result)
    {
        _lent = result.Buffer;
        _isLentChanged = _toNextRequest == 0 && new SequenceReader<byte>(_lent).IsNext(Start);
        if (!_isLentChanged)
            return result;

        _hasChangedRequest = true;
        var rest = _lent.Slice(Start.Length);
        var changed = new byte[ChangedStart.Length + rest.Length];
        ChangedStart.CopyTo(changed);
        rest.CopyTo(changed.AsSpan(ChangedStart.Length));
        return new(new(changed), result.IsCanceled, result.IsCompleted);
    }

    // Kestrel takes a request line whole or not at all, so no position lies within the scheme.
    private SequencePosition InInput(SequencePosition inChanged) =>
        _lent.GetPosition(Math.Max(inChanged.GetInteger() - (ChangedStart.Length - Start.Length), 0));
}
