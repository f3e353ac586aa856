using System.Net;
using System.Net.Sockets;
using Pico.Agent.Serving;
using Pico.Agent.Sockets;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Transports;

namespace Pico.Tests.Agent.Sockets;

/// <summary>Alone, because the whole process is counted: the pump, the sockets, both ends of the tunnel, and the test.</summary>
[Collection(nameof(Alone))]
[Slow]
public sealed class PumpAllocationTests(ITestOutputHelper output)
{
    [Fact]
    public async Task SteadyTraffic_AllocatesNothingPerRequest()
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1), PacedClock.Shared);
        var token = timeout.Token;
        var (nodeSide, tunnelSide) = await ConnectAsync(token);
        await using var pair = await TunnelPair.CreateAsync(transports: (Transport(tunnelSide), Transport(nodeSide)));
        var (agentSide, service) = await ConnectAsync(token);
        _ = TestService.EchoAsync(service);
        var (client, stream) = await pair.OpenAsync(token);
        var pump = new SocketSplicer(new ReceiveBuffers(1024 * 1024), PacedClock.Shared, new ForwardingStatistics())
            .RunAsync(stream, new SocketConnection(agentSide));

        await Allocations.AssertNoneAsync(n => ExchangeAsync(client, n), output);

        client.CompleteOutput();
        await pump.WaitAsync(TimeSpan.FromMinutes(1), PacedClock.Shared);
    }

    private static TunnelTransport Transport(Socket socket) => new StreamTransport(new NetworkStream(socket, ownsSocket: true), "socket");

    private static async Task<(Socket Client, Socket Server)> ConnectAsync(CancellationToken cancellationToken)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await client.ConnectAsync(listener.LocalEndpoint, cancellationToken);
        var server = await listener.AcceptSocketAsync(cancellationToken);
        server.NoDelay = true;
        return (client, server);
    }

    private static async Task ExchangeAsync(TunnelStream client, int count)
    {
        var request = new byte[128];
        for (var i = 0; i < count; i++)
        {
            await client.WriteAsync(request);
            for (var received = 0L; received < request.Length;)
            {
                var answer = await client.Input.ReadAsync();
                received += answer.Buffer.Length;
                client.Input.AdvanceTo(answer.Buffer.End);
            }
        }
    }
}
