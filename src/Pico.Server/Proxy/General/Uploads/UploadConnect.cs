using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Http.Features;
using Pico.Tunnel.Streams;

namespace Pico.Server.Proxy.General.Uploads;

/// <summary>Takes the place of Kestrel's extended CONNECT, and reports the reads of the WebSocket to <paramref name="upload"/>.</summary>
internal sealed class UploadConnect(IHttpExtendedConnectFeature connect, Upload upload) : IHttpExtendedConnectFeature
{
    /// <inheritdoc/>
    public bool IsExtendedConnect => connect.IsExtendedConnect;

    /// <inheritdoc/>
    public string? Protocol => connect.Protocol;

    /// <inheritdoc/>
    public async ValueTask<Stream> AcceptAsync() => new ReportingStream(await connect.AcceptAsync(), upload);

    private sealed class ReportingStream(Stream client, Upload upload) : AsyncStream
    {
        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            upload.BeginRead();
            var bytes = await client.ReadAsync(buffer, cancellationToken);
            upload.EndRead(bytes);
            upload.Advance(bytes);
            return bytes;
        }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            client.WriteAsync(buffer, cancellationToken);

        public override Task FlushAsync(CancellationToken cancellationToken) => client.FlushAsync(cancellationToken);
    }
}
