using System.Buffers;
using System.IO.Pipelines;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Splicing;

namespace Pico.Tests.Fixtures.Tunnel;

/// <summary>An end of a splice whose bytes come from a pipe, and which a test makes behave oddly.</summary>
internal abstract class PipeEnd : ISpliceEnd
{
    public abstract PipeReader Input { get; }

    public virtual StreamError Error => StreamError.None;

    public ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) => Input.ReadAsync(cancellationToken);

    public void Advance(in ReadOnlySequence<byte> taken) => Input.AdvanceTo(taken.End);

    public abstract ValueTask WriteAsync(ReadOnlySequence<byte> data);

    public abstract void CompleteOutput();

    public abstract void Abort(StreamError error);

    public virtual Task WhenTakenAsync(Task writing) => writing;

    public virtual void OnBroken(Action<object?> callback, object? state)
    {
        // It is found broken when it is next read or written.
    }
}
