using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Pico.Server.Upstreams;
using Pico.Tunnel;
using Pico.Tunnel.Tls;

namespace Pico.Server.Cluster.Links;

/// <summary>The TCP connection under a peer link. It is a plain socket, because with Kestrel every byte would pass two more pipes.</summary>
internal static class LinkConnection
{
    /// <summary>Connects to <paramref name="address"/>.</summary>
    public static async Task<NetworkStream> ConnectAsync(IPEndPoint address, CancellationToken cancellationToken)
    {
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(address, cancellationToken);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Speaks TLS on it, as the side that dialled.</summary>
    public static Task<Stream> SecureAsync(NetworkStream connection, SslClientAuthenticationOptions options, CancellationToken cancellationToken) =>
        SecureAsync(connection, secure => secure.AuthenticateAsClientAsync(options, cancellationToken));

    /// <summary>Speaks TLS on it, as the side that was dialled.</summary>
    public static Task<Stream> SecureAsync(NetworkStream connection, SslServerAuthenticationOptions options, CancellationToken cancellationToken) =>
        SecureAsync(connection, secure => secure.AuthenticateAsServerAsync(options, cancellationToken));

    /// <summary>What logs call the reason for which a link has ended.</summary>
    public static string NameReason(TunnelEnd end) => TunnelRecord.NameReason(end, peer: "the other server", self: "this server");

    private static async Task<Stream> SecureAsync(NetworkStream connection, Func<SslStream, Task> authenticate)
    {
        var below = new HandshakeStream(new RecordStream(connection));
        var secure = new SslStream(below, leaveInnerStreamOpen: false);
        try
        {
            await below.RunAsync(() => authenticate(secure));
            return new BatchedTls(secure);
        }
        catch
        {
            await secure.DisposeAsync();
            throw;
        }
    }
}
