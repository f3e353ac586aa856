using System.Net;
using System.Net.WebSockets;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Server.Tunnels;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Fixtures.Server;

/// <summary>A tunnel's client on a real WebSocket, without anything that an agent does on its own.</summary>
internal sealed class TestAgent : IAsyncDisposable
{
    private const string DefaultId = "agent-1";

    private uint _registrations;

    private TestAgent(WebSocket socket, TunnelConnection tunnel, TestHandler handler) => (Socket, Tunnel, Handler) = (socket, tunnel, handler);

    /// <summary>For bytes that no tunnel would send.</summary>
    public WebSocket Socket { get; }

    public TunnelConnection Tunnel { get; }

    public TestHandler Handler { get; }

    /// <summary>Connects as an agent, and waits until the server has recorded the tunnel or ended it. The server sends its HELLO before either.</summary>
    public static async Task<TestAgent> ConnectAsync(
        TestServer server, TunnelHello? hello = null, Func<TunnelStream, Task>? serve = null, string? token = null,
        Action<ClientWebSocketOptions>? configure = null)
    {
        var tunnels = server.Get<AgentTunnels>();
        var opened = tunnels.Opened;
        var agent = await ConnectAsync(server.Server.UpstreamAddress, hello, serve: serve, token: token, configure: configure);
        if (hello?.IsDry != true)
            await Eventually.TrueAsync(() => IsRecorded() || agent.Tunnel.Completion.IsCompleted);
        return agent;

        bool IsRecorded() => tunnels.OfAgent(hello?.Id ?? DefaultId).Any(tunnel => tunnel.Number > opened);
    }

    /// <summary>Connects to any port or relay, and waits only for the HELLO.</summary>
    public static async Task<TestAgent> ConnectAsync(
        IPEndPoint server, TunnelHello? hello = null, string path = "/pico/v1/tunnel", Func<TunnelStream, Task>? serve = null, string? token = null,
        Action<ClientWebSocketOptions>? configure = null)
    {
        var socket = new ClientWebSocket();
        socket.Options.AddSubProtocol("pico.v1");
        socket.Options.CollectHttpResponseDetails = true;
        if (token is not null)
            socket.Options.SetRequestHeader("Authorization", $"Bearer {token}");
        configure?.Invoke(socket.Options);
        await socket.ConnectAsync(new Uri($"ws://{server}{path}"), TestContext.Current.CancellationToken);
        var handler = new TestHandler { Serve = serve };
        var tunnel = await TunnelConnection.ConnectAsync(
            new FrameworkWebSocketTransport(socket),
            hello ?? new TunnelHello { Id = DefaultId, Name = "test", Software = "test/1" },
            handler,
            TunnelOptions.Default,
            PacedClock.Shared,
            NullLogger.Instance,
            TestContext.Current.CancellationToken);
        tunnel.Start();
        return new TestAgent(socket, tunnel, handler);
    }

    /// <summary>Registers and gives the refusal, null if there is none.</summary>
    public Task<string?> RegisterAsync(string endpoint, EndpointProtocol protocol = EndpointProtocol.Tcp) => Tunnel.RegisterAsync(
        new Registration { Id = ++_registrations, EndpointId = endpoint, Protocol = protocol, Reach = ReachOf(protocol) },
        TestContext.Current.CancellationToken);

    /// <summary>What an agent says of an endpoint that leads to one service.</summary>
    public static EndpointReach ReachOf(EndpointProtocol protocol) => protocol == EndpointProtocol.Tcp ? EndpointReach.OneService : EndpointReach.Unknown;

    /// <summary>Sends back what comes, then half-closes.</summary>
    public static async Task EchoAsync(TunnelStream stream)
    {
        await using (stream)
        {
            while (true)
            {
                var result = await stream.Input.ReadAsync();
                await stream.WriteAsync(result.Buffer);
                stream.Input.AdvanceTo(result.Buffer.End);
                if (!result.IsCompleted)
                    continue;
                stream.CompleteOutput();
                return;
            }
        }
    }

    public ValueTask DisposeAsync() => Tunnel.DisposeAsync();
}
