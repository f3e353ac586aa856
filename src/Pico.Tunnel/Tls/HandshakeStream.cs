using Pico.Tunnel.Streams;

namespace Pico.Tunnel.Tls;

/// <summary>
/// Wraps the connection under TLS to keep the handshake on the thread pool. Afterwards it only forwards calls.
/// TLS validates the certificate on the thread that completes its last read.
/// Validation can block on files or downloads, which would stall a shared socket thread.
/// </summary>
/// <param name="connection">The inner stream, which this instance owns.</param>
public sealed class HandshakeStream(Stream connection) : DelegatingStream(connection)
{
    private bool _isShaking;

    /// <summary>Is told the size of each write of the handshake.</summary>
    public Action<int>? OnWrite { get; init; }

    /// <summary>Runs <paramref name="handshake"/>, which is that of the TLS above this stream.</summary>
    public async Task RunAsync(Func<Task> handshake)
    {
        ArgumentNullException.ThrowIfNull(handshake);
        await PoolThread.Enter();
        _isShaking = true;
        await handshake();
        _isShaking = false;
    }

    /// <inheritdoc/>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _isShaking ? EndOnPoolAsync(Inner.ReadAsync(buffer, cancellationToken)) : Inner.ReadAsync(buffer, cancellationToken);

    /// <inheritdoc/>
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (!_isShaking)
            return Inner.WriteAsync(buffer, cancellationToken);
        OnWrite?.Invoke(buffer.Length);
        return new(EndOnPoolAsync(Inner.WriteAsync(buffer, cancellationToken).AsTask()));
    }

    /// <inheritdoc/>
    public override Task FlushAsync(CancellationToken cancellationToken) =>
        _isShaking ? EndOnPoolAsync(Inner.FlushAsync(cancellationToken)) : Inner.FlushAsync(cancellationToken);

    /// <summary>Supported because TLS writes the alert of a failed handshake synchronously.</summary>
    public override void Write(byte[] buffer, int offset, int count) => Inner.Write(buffer, offset, count);

    private static async ValueTask<int> EndOnPoolAsync(ValueTask<int> reading)
    {
        var count = await reading;
        await PoolThread.Enter();
        return count;
    }

    private static async Task EndOnPoolAsync(Task writing)
    {
        await writing;
        await PoolThread.Enter();
    }
}
