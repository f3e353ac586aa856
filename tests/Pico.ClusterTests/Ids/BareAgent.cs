using System.Net.WebSockets;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.ClusterTests.Fixtures;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.ClusterTests.Ids;

/// <summary>One tunnel to a chosen server, with a namespace's real token. The test decides when it registers, and sees each answer.</summary>
internal sealed class BareAgent : ITunnelHandler, IAsyncDisposable
{
    private readonly PodPort _port;
    private TunnelConnection _tunnel = null!;
    private uint _registrations;

    private BareAgent(PodPort port) => _port = port;

    /// <summary>Connects <paramref name="team"/> to <paramref name="server"/>, a pod or Service in the namespace <paramref name="release"/>.</summary>
    public static async Task<BareAgent> ConnectAsync(TestNamespace team, string release, string server = "service/pico-upstream")
    {
        var stop = TestContext.Current.CancellationToken;
        var agent = new BareAgent(await PodPort.ForwardAsync(team.Kubectl, release, server, 8001));
        var socket = new ClientWebSocket();
        socket.Options.Proxy = null;
        socket.Options.AddSubProtocol("pico.v1");
        socket.Options.SetRequestHeader("Authorization", $"Bearer {await team.Kubectl.CreateTokenAsync(team.Name, "pico")}");
        await socket.ConnectAsync(new($"ws://{agent._port.Address.Authority}/pico/v1/tunnel"), stop);
        var hello = new TunnelHello { Id = $"{Guid.NewGuid():N}", Name = team.Name, Software = "test/1" };
        agent._tunnel = await TunnelConnection.ConnectAsync(
            new FrameworkWebSocketTransport(socket), hello, agent, TunnelOptions.Default, TimeProvider.System, NullLogger.Instance, stop);
        agent._tunnel.Start();
        return agent;
    }

    /// <summary>Registers once on a tunnel of its own. Gives the refusal, or null.</summary>
    public static async Task<string?> TryAsync(TestNamespace team, string release, string endpointId)
    {
        await using var agent = await ConnectAsync(team, release);
        return await agent.RegisterAsync(endpointId);
    }

    /// <summary>Gives the refusal, or null.</summary>
    public Task<string?> RegisterAsync(string endpointId) => _tunnel.RegisterAsync(
        new() { Id = ++_registrations, EndpointId = endpointId, Protocol = EndpointProtocol.Http }, TestContext.Current.CancellationToken);

    public void OnOpen(TunnelStream stream, StreamOpen open) => stream.Refuse(StreamError.ProtocolError, "This agent serves nothing.");

    public void OnRegister(TunnelConnection tunnel, Registration registration) => Assert.Fail("A server registers nothing.");

    public void OnDeregister(TunnelConnection tunnel, uint registrationId) => Assert.Fail("A server registers nothing.");

    public void OnGoAway(TunnelConnection tunnel, TunnelError reason, string message) => TestContext.Current.SendDiagnosticMessage(message);

    public async ValueTask DisposeAsync()
    {
        await _tunnel.DisposeAsync();
        await _port.DisposeAsync();
    }
}
