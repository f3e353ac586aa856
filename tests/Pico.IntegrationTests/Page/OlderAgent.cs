using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.IntegrationTests.Fixtures;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Transports;

namespace Pico.IntegrationTests.Page;

/// <summary>
/// Opens a tunnel that names an older version than the servers', and serves nothing. The last release's agent cannot do that job,
/// because today's programs keep its version number until the next release.
/// </summary>
internal sealed class OlderAgent : ITunnelHandler
{
    private const string Upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
        + "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Protocol: pico.v1\r\n";

    /// <summary>Connects with a customer's secret, and registers its endpoints. The caller owns the tunnel.</summary>
    public static async Task<TunnelConnection> ConnectAsync(Uri server, string secret, params (string Id, EndpointProtocol Protocol)[] endpoints)
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(server.Host, server.Port, cancellationToken);
        var client = new RawConnection(socket);
        await client.SendAsync($"GET /pico/v1/tunnel HTTP/1.1\r\nHost: {server.Authority}\r\nAuthorization: Bearer {secret}\r\n{Upgrade}\r\n");
        Assert.StartsWith("HTTP/1.1 101 ", await client.ReadHeadAsync(), StringComparison.Ordinal);

        var tunnel = await TunnelConnection.ConnectAsync(
            new WebSocketTransport(new NetworkStream(socket, ownsSocket: true), isClient: true, "server"),
            new() { Id = Guid.NewGuid().ToString("N"), Name = "gateway", Software = "pico/0.15.0" },
            new OlderAgent(),
            TunnelOptions.Default,
            TimeProvider.System,
            NullLogger.Instance,
            cancellationToken);
        tunnel.Start();
        foreach (var (index, (id, protocol)) in endpoints.Index())
        {
            var reach = protocol == EndpointProtocol.Tcp ? EndpointReach.OneService : EndpointReach.Unknown;
            Assert.Null(await tunnel.RegisterAsync(new() { Id = (uint)index + 1, EndpointId = id, Protocol = protocol, Reach = reach }, cancellationToken));
        }

        return tunnel;
    }

    void ITunnelHandler.OnOpen(TunnelStream stream, StreamOpen open) => throw new InvalidOperationException("No test sends this agent a request.");

    void ITunnelHandler.OnRegister(TunnelConnection tunnel, Registration registration) => throw new InvalidOperationException("A server registers nothing.");

    void ITunnelHandler.OnDeregister(TunnelConnection tunnel, uint registrationId) => throw new InvalidOperationException("A server registers nothing.");

    void ITunnelHandler.OnGoAway(TunnelConnection tunnel, TunnelError reason, string message)
    {
        // The tunnel ends with its server.
    }
}
