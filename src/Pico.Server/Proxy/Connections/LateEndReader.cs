using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Pico.Tunnel.Streams;

namespace Pico.Server.Proxy.Connections;

/// <summary>
/// Reports the end of the input only after the reader has examined all bytes before it.
/// Kestrel takes a body that arrives together with the client's FIN for a broken one, even if it is whole.
/// </summary>
/// <param name="input">The connection's input.</param>
internal sealed class LateEndReader(PipeReader input) : DelegatingPipeReader(input)
{
    private ReadResult _heldBack; // the last result, if its IsCompleted was hidden
    private bool _hasExaminedAll;

    /// <inheritdoc/>
    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        var reading = Inner.ReadAsync(cancellationToken);
        return reading.IsCompletedSuccessfully ? new(HoldBackEnd(reading.Result)) : WaitAsync(reading);
    }

    /// <inheritdoc/>
    public override bool TryRead(out ReadResult result)
    {
        var hasRead = Inner.TryRead(out result);
        result = HoldBackEnd(result);
        return hasRead;
    }

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        _hasExaminedAll |= _heldBack.IsCompleted && _heldBack.Buffer.Slice(examined).IsEmpty;
        _heldBack = default;
        Inner.AdvanceTo(consumed, examined);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<ReadResult> WaitAsync(ValueTask<ReadResult> reading) => HoldBackEnd(await reading);

    private ReadResult HoldBackEnd(ReadResult result)
    {
        if (!result.IsCompleted || result.Buffer.IsEmpty || _hasExaminedAll)
            return result;
        _heldBack = result;
        return new(result.Buffer, result.IsCanceled, isCompleted: false);
    }
}
