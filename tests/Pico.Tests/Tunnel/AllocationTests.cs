using System.Net;
using System.Net.Sockets;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Transports;

namespace Pico.Tests.Tunnel;

/// <summary>Nothing is allocated per frame on the data path.</summary>
[Collection(nameof(Alone))]
public sealed class AllocationTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(200)]
    [InlineData(30_000)]
    public async Task Frames_BothWays_AllocateNothing(int size)
    {
        var (client, server) = await ConnectAsync();
        await using var pair = await TunnelPair.CreateAsync(transports: (client, server));
        var (asker, answerer) = await pair.OpenAsync(CancellationToken.None);
        var echo = Task.Run(() => EchoAsync(answerer));
        var message = new byte[size];

        await Allocations.AssertNoneAsync(n => RoundTripsAsync(asker, message, n), output);

        asker.CompleteOutput();
        await echo;
    }

    private static async Task RoundTripsAsync(TunnelStream stream, byte[] message, int rounds)
    {
        for (var i = 0; i < rounds; i++)
        {
            await stream.WriteAsync(message);
            for (var missing = message.Length; missing > 0;)
            {
                var result = await stream.Input.ReadAsync();
                missing -= (int)result.Buffer.Length;
                stream.Input.AdvanceTo(result.Buffer.End);
            }
        }
    }

    private static async Task EchoAsync(TunnelStream stream)
    {
        while (true)
        {
            var result = await stream.Input.ReadAsync();
            await stream.WriteAsync(result.Buffer);
            stream.Input.AdvanceTo(result.Buffer.End);
            if (result.IsCompleted)
                break;
        }
    }

    private static async Task<(TunnelTransport Client, TunnelTransport Server)> ConnectAsync()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var client = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await client.ConnectAsync(listener.LocalEndpoint);
        var server = await listener.AcceptSocketAsync();
        server.NoDelay = true;
        return (new StreamTransport(new NetworkStream(client, ownsSocket: true), "client"), new StreamTransport(new NetworkStream(server, ownsSocket: true), "server"));
    }
}
