using System.Buffers;
using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Pico.Agent.Memory;
using Pico.Agent.Serving;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Tls;
using Pico.Tunnel.Transports;

namespace Pico.Agent.Sockets;

/// <summary>
/// TLS over a TCP connection. The kernel counts encrypted bytes, not payload. So the latest writes count as undelivered only if the acknowledged
/// count has not grown since before them.
/// </summary>
internal sealed class TlsConnection(EofTrackingStream belowTls, SslStream tls, Http2Scheme? scheme = null, SocketBudget? budget = null)
    : ServiceConnection(belowTls.Socket, budget, MemoryPlan.TlsStreamBytes - MemoryPlan.StreamBytes)
{
    private readonly Lock _access = new();
    private long _sent;              // under _access, as all below
    private long _sentBefore;        // when _acknowledged was read first
    private long _acknowledged = -1; // before the latest writes

    public override ValueTask<int> ReceiveAsync(Memory<byte> buffer) => tls.ReadAsync(buffer);

    // What was decrypted already comes at once; a record is at most 16 KiB.
    public override ValueTask<int> TryReceiveAsync(Memory<byte> buffer) => tls.ReadAsync(buffer);

    // close_notify (RFC 8446 section 6.1); the socket stays open for what the service still sends.
    public override async ValueTask CompleteSendAsync()
    {
        await tls.HalfCloseAsync();
        Relayed.Finish();
    }

    public override bool TryGetTaken(out long bytes, out bool isFinal)
    {
        var good = TcpState.TryGetAcknowledged(Socket, out var acknowledged, out isFinal);
        lock (_access)
            bytes = acknowledged == _acknowledged ? _sentBefore : _sent;
        return good;
    }

    public override void Dispose()
    {
        base.Dispose();
        tls.Dispose();
    }

    // close_notify is an orderly end, even if a reset follows in place of a FIN.
    protected override Exception? FindHiddenReset() => belowTls.HasReadEof ? base.FindHiddenReset() : null;

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    protected override async ValueTask<int> SendSomeAsync(ReadOnlySequence<byte> data)
    {
        foreach (var segment in data)
            await WriteAsync(segment);
        return (int)data.Length;
    }

    private ValueTask WriteAsync(ReadOnlyMemory<byte> data)
    {
        // The bytes lie in the stream's own buffer, and are sent only once.
        scheme?.Rewrite(MemoryMarshal.AsMemory(data).Span);
        TcpState.TryGetAcknowledged(Socket, out var acknowledged, out _);
        lock (_access)
        {
            if (acknowledged != _acknowledged)
                (_acknowledged, _sentBefore) = (acknowledged, _sent);
            _sent += data.Length;
        }

        return tls.WriteAsync(data);
    }
}
