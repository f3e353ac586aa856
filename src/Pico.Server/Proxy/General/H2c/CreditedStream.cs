using System.Runtime.CompilerServices;
using Pico.Tunnel.Http2;
using Pico.Tunnel.Streams;

namespace Pico.Server.Proxy.General.H2c;

/// <summary>A response's body whose reads give its service credit. After an upgrade, it is also written.</summary>
/// <param name="inner">The stream of .NET's client.</param>
/// <param name="window">The response's window, which the caller disposes of.</param>
internal sealed class CreditedStream(Stream inner, CallWindow window) : DelegatingStream(inner)
{
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var count = await Inner.ReadAsync(buffer, cancellationToken);
        if (count > 0)
            window.RecordRead(count);
        return count;
    }
}
