using System.IO.Pipelines;
using Pico.Tunnel;
using Pico.Tunnel.Tls;

namespace Pico.Server.Tls;

/// <summary>The input under Kestrel's TLS at a port that checks clients' certificates. It does for a pipe what <see cref="HandshakeStream"/> does.</summary>
internal sealed class HandshakeReader(PipeReader input) : PipeReader
{
    /// <summary>Set when the handshake has ended.</summary>
    public bool IsOver { get; set; }

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
        IsOver ? input.ReadAsync(cancellationToken) : EndOnPoolAsync(input.ReadAsync(cancellationToken));

    public override bool TryRead(out ReadResult result) => input.TryRead(out result);

    public override void AdvanceTo(SequencePosition consumed) => input.AdvanceTo(consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => input.AdvanceTo(consumed, examined);

    public override void CancelPendingRead() => input.CancelPendingRead();

    public override void Complete(Exception? exception = null) => input.Complete(exception);

    private static async ValueTask<ReadResult> EndOnPoolAsync(ValueTask<ReadResult> reading)
    {
        var result = await reading;
        await PoolThread.Enter();
        return result;
    }
}
