using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Pico.Tunnel.Streams;
using Pico.Tunnel.Tls;

namespace Pico.Server.Tls;

/// <summary>A connection's pipes as a stream. Whoever has the connection ends it: disposing of this does nothing.</summary>
internal sealed class PipeStream(IDuplexPipe pipes) : DuplexStream(pipes.Input)
{
    /// <summary>True if bytes wait in the input of <paramref name="pipes"/>. It consumes none.</summary>
    public static bool HasReadAhead(IDuplexPipe pipes)
    {
        if (!pipes.Input.TryRead(out var ahead))
            return false;
        var isEmpty = ahead.Buffer.IsEmpty;
        pipes.Input.AdvanceTo(ahead.Buffer.Start);
        return !isEmpty;
    }

    /// <summary>The shortest way to the bytes of <paramref name="connection"/>: its TLS itself, unless the pipes above that hold some.</summary>
    public static Stream Of(ConnectionContext connection) =>
        connection.Features.Get<ISslStreamFeature>() is { } tls && !HasReadAhead(connection.Transport)
            ? new BatchedTls(tls.SslStream)
            : new PipeStream(connection.Transport);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var writing = pipes.Output.WriteAsync(buffer, cancellationToken);
        if (!writing.IsCompletedSuccessfully)
            return WaitAsync(writing);
        Require(writing.Result);
        return ValueTask.CompletedTask;
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private static async ValueTask WaitAsync(ValueTask<FlushResult> writing) => Require(await writing);

    private static void Require(FlushResult result)
    {
        if (result.IsCompleted || result.IsCanceled)
            throw new IOException("the peer closed the connection");
    }
}
