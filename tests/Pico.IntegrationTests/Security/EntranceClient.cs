using System.Net.Security;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.IntegrationTests.Fixtures;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Transports;

namespace Pico.IntegrationTests.Security;

/// <summary>Tries a server's ports as their clients do, from a chosen address. Each method returns true if the client is served.</summary>
/// <param name="network">Where the server runs.</param>
/// <param name="source">The client's address.</param>
internal sealed class EntranceClient(ClosedNetwork network, string source) : ITunnelHandler
{
    private const string Upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
        + "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Protocol: pico.v1\r\n";

    /// <summary>Sends a request, such as <c>GET /</c>.</summary>
    public Task<bool> RequestAsync(int port, string request, string headers = "") => TryAsync(port, client => IsServedAsync(client, request, headers));

    /// <summary>Asks for a tunnel, as an agent.</summary>
    public Task<bool> ConnectAgentAsync(int port) => RequestAsync(port, "GET /pico/v1/tunnel", Upgrade);

    /// <summary>Begins a TLS handshake with the host <paramref name="name"/>. Any answer counts, since a refused connection is just closed.</summary>
    public async Task<bool> SendClientHelloAsync(int port, string name)
    {
        using var hello = new MemoryStream();
        await using (var tls = new SslStream(hello, leaveInnerStreamOpen: true))
            await Assert.ThrowsAsync<IOException>(() => tls.AuthenticateAsClientAsync(name)); // nobody answers
        return await TryAsync(port, async client =>
        {
            await client.SendAsync(hello.ToArray());
            return await client.ReadAsync(new byte[1]) == 1;
        });
    }

    /// <summary>Opens a connection to a TCP endpoint, as <c>pico forward</c> does.</summary>
    public async Task<bool> ForwardAsync(int port, string endpointId)
    {
        var socket = await network.ConnectAsync(source, port);
        await using var client = new RawConnection(socket);
        if (!await IsServedAsync(client, "GET /pico/v1/forward", Upgrade))
            return false;
        using var deadline = Deadline.After(TimeSpan.FromSeconds(30));
        await using var tunnel = await TunnelConnection.ConnectAsync(
            new WebSocketTransport(new NetworkStream(socket), isClient: true, "server"),
            new() { Id = Guid.NewGuid().ToString("N"), Name = "test", Software = "test/1" },
            this,
            TunnelOptions.Default,
            TimeProvider.System,
            NullLogger.Instance,
            deadline.Token);
        tunnel.Start();
        try
        {
            await using var stream = await tunnel.OpenAsync(new() { EndpointId = endpointId, Protocol = EndpointProtocol.Tcp }, deadline.Token);
            return true;
        }
        catch (StreamException e) when (e.Message.StartsWith("address_not_permitted", StringComparison.Ordinal))
        {
            return false;
        }
    }

    void ITunnelHandler.OnOpen(TunnelStream stream, StreamOpen open) => throw new InvalidOperationException("A server opens no stream to a forwarder.");

    void ITunnelHandler.OnRegister(TunnelConnection tunnel, Registration registration) => throw new InvalidOperationException("A server registers nothing.");

    void ITunnelHandler.OnDeregister(TunnelConnection tunnel, uint registrationId) => throw new InvalidOperationException("A server registers nothing.");

    void ITunnelHandler.OnGoAway(TunnelConnection tunnel, TunnelError reason, string message) => throw new InvalidOperationException(message);

    private static async Task<bool> IsServedAsync(RawConnection client, string request, string headers)
    {
        var host = request.Split(' ') is ["CONNECT", var target] ? target : "127.0.0.1"; // HAProxy requires that they agree
        await client.SendAsync($"{request} HTTP/1.1\r\nHost: {host}\r\n{headers}\r\n");
        var head = await client.ReadHeadAsync();
        return head.Split(' ')[1] switch
        {
            "101" or "200" => true,
            "403" or "407" => false,
            _ => throw new InvalidOperationException($"The client was neither served nor refused: {head}"),
        };
    }

    // A TCP port refuses with a reset, which can come before the connect is reported.
    private async Task<bool> TryAsync(int port, Func<RawConnection, Task<bool>> isServed)
    {
        try
        {
            await using var client = new RawConnection(await network.ConnectAsync(source, port));
            return await isServed(client);
        }
        catch (Exception e) when (e is IOException or SocketException { SocketErrorCode: SocketError.ConnectionReset })
        {
            return false;
        }
    }
}
