using Pico.Tunnel.Buffers;

namespace Pico.Tunnel.Connections;

/// <summary>
/// Gathers what the transport receives. Its block holds the tunnel's bytes that were not consumed, and behind them what came but was not looked at:
/// <code>
///   | consumed | unread | framing | received … | free … |
///              start    end       raw          rawEnd
/// </code>
/// Payloads stay where they were received; of what is unread only a frame's beginning, cut off by the framing of the next message, is moved up to its rest.
/// </summary>
/// <param name="transport">Where it receives.</param>
/// <param name="keepsBlock">Waits with a block at hand, which saves two calls to the kernel each time; else it holds none while it waits for the first byte of something new.</param>
internal sealed class FrameReceiver(TunnelTransport transport, bool keepsBlock)
{
    private Block? _block;
    private int _start;
    private int _end;
    private int _raw;
    private int _rawEnd;
    private bool _onlyWaits; // the last read had no buffer
    private volatile bool _keepsBlock = keepsBlock;

    /// <summary>What was received and not yet consumed.</summary>
    public ReadOnlySpan<byte> Unread => _block is null ? [] : _block.Bytes.AsSpan(_start, _end - _start);

    /// <summary>The same, for a consumer that has to wait.</summary>
    public ReadOnlyMemory<byte> UnreadMemory => _block is null ? default : _block.Memory[_start.._end];

    /// <summary>Where <see cref="Unread"/> lies. If a consumer shares it, the next read takes another.</summary>
    public Block? Block => _block;

    /// <summary>From its next read on, the receiver waits without a block. Any thread may call this.</summary>
    public void StopKeepingBlock() => _keepsBlock = false;

    /// <summary>Marks <paramref name="count"/> bytes of <see cref="Unread"/> as done with.</summary>
    public void Consume(int count) => _start += count;

    /// <summary>Receives more behind <see cref="Unread"/>; false when the peer closed. There is room as long as no unread frame exceeds the block's half.</summary>
    public async ValueTask<bool> ReceiveAsync(int most = int.MaxValue)
    {
        while (!TryUnwrap())
        {
            if (!EndRead(await BeginRead(most)))
                return false;
        }

        return true;
    }

    /// <summary>Starts one read of the transport, when <see cref="TryUnwrap"/> has found nothing. Its result goes to <see cref="EndRead"/>.</summary>
    public ValueTask<int> BeginRead(int most = int.MaxValue)
    {
        _onlyWaits = !_keepsBlock && !_onlyWaits && _start == _end && _raw == _rawEnd;
        if (_onlyWaits)
        {
            Release();
            return transport.ReceiveAsync(Memory<byte>.Empty);
        }

        if (_block is { IsShared: true } && _start == _end && _raw == _rawEnd)
            Release(); // first, so that the same warm block comes again if its borrowers are done
        _block ??= BlockPool.Large.Rent();
        Compact();
        return transport.ReceiveAsync(_block.Memory.Slice(_rawEnd, Math.Min(most, _block.Bytes.Length - _rawEnd)));
    }

    /// <summary>Takes the result of a read; false when the peer closed.</summary>
    public bool EndRead(int count)
    {
        _rawEnd += count;
        if (count > 0 || _onlyWaits)
            return true;
        transport.EndReceiving();
        return false;
    }

    /// <summary>Throws away what comes, until the peer closes or the transport fails in any way. The caller already knows why the connection ends.</summary>
    public async Task DrainAsync()
    {
        try
        {
            do
            {
                Consume(Unread.Length);
                // Of a peer that always has more waiting, others do not suffer.
                await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            }
            while (await ReceiveAsync());
        }
        catch (Exception)
        {
            transport.EndReceiving();
        }
    }

    /// <summary>The connection is gone, and another may follow. Drops the beginning of its next framing; what is unread stays.</summary>
    public void Restart()
    {
        (_rawEnd, _onlyWaits) = (_raw, false);
        if (_start == _end)
            Release();
    }

    /// <summary>Gives the block back, when no receive is pending.</summary>
    public void Release()
    {
        _block?.Dispose();
        _block = null;
        _start = _end = _raw = _rawEnd = 0;
    }

    /// <summary>Finds the next payload in what was received, and joins it to what is unread.</summary>
    public bool TryUnwrap()
    {
        while (_raw < _rawEnd && transport.TryUnwrap(_block!.Bytes.AsSpan(_raw, _rawEnd - _raw), out var skip, out var payload))
        {
            _raw += skip;
            if (payload == 0)
                continue;
            JoinUnread();
            _raw += payload;
            _end = _raw;
            return true;
        }

        return false;
    }

    /// <summary>Moves what is unread up to what was not looked at.</summary>
    private void JoinUnread()
    {
        var start = _raw - (_end - _start);
        if (start != _start)
            Unread.CopyTo(_block!.Bytes.AsSpan(start));
        (_start, _end) = (start, _raw);
    }

    /// <summary>Makes room behind what was received, if there is little.</summary>
    private void Compact()
    {
        // Framing and repeated bytes that were skipped must not stay between what is unread and what comes.
        JoinUnread();
        if (_start == _rawEnd)
            _start = _end = _raw = _rawEnd = 0;
        var (old, bytes) = (_block!, _block!.Bytes);
        if (old.IsShared)
            _block = BlockPool.Large.Rent();
        else if (_start == 0 || bytes.Length - _rawEnd >= bytes.Length / 2)
            return;
        bytes.AsSpan(_start, _rawEnd - _start).CopyTo(_block.Bytes);
        if (old != _block)
            old.Dispose();
        (_start, _end, _raw, _rawEnd) = (0, _end - _start, _raw - _start, _rawEnd - _start);
    }
}
