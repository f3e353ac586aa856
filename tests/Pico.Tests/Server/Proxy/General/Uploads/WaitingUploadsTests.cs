using System.Text;
using Pico.Server.Proxy.General.Uploads;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Buffers;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Proxy.General.Uploads;

/// <summary>Uploads wait for a busy service. They hold more than half of their HTTP/2 connection's window, but do not use it up.</summary>
[Slow(OnlyWaits = true)]
public sealed class WaitingUploadsTests
{
    private const int Length = 1_000_000;
    private const int FrameLength = 10_000;

    private static readonly int Count = StallRules.ConnectionWindow(MemoryReserve.Limit) / StallRules.StreamWindow - 1;
    private static readonly int[] Streams = [.. Enumerable.Range(0, Count).Select(index => (2 * index) + 1)];

    private readonly TaskCompletionSource _mayRead = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact(Timeout = 180_000)]
    public async Task Uploads_BesideAnotherEndpointsClientThatPauses_FinishWithoutAGoAway()
    {
        await using var server = await TestServer.StartAsync();
        await using var agent = await AddAgentAsync(server);
        using var client = await UploadAsync(server);

        await client.SendHeadAsync(Streams[^1] + 2, Head("chat"), endStream: false);
        await Task.Delay(StallRules.Patience + TimeSpan.FromSeconds(4), PacedClock.Shared, Cancel); // longer than an upload may block another endpoint

        await FinishAsync(client);
    }

    private static (string, string)[] Head(string endpoint) =>
        [(":method", "POST"), (":scheme", "http"), (":authority", $"{endpoint}.test"), (":path", "/"), ("content-length", $"{Length + 1}")];

    /// <summary>Sends all but the last byte of each upload.</summary>
    private static async Task<Http2Client> UploadAsync(TestServer server)
    {
        var client = await Http2Client.ConnectAsync(server.Server.ProxyAddress, pauses: StallRules.Patience);
        foreach (var stream in Streams)
        {
            await client.SendHeadAsync(stream, Head("files"), endStream: false);
            for (var sent = 0; sent < Length; sent += FrameLength)
                await client.SendAsync(Http2Type.Data, 0, stream, new byte[FrameLength]);
        }

        return client;
    }

    private async Task FinishAsync(Http2Client client)
    {
        _mayRead.SetResult();
        foreach (var stream in Streams)
        {
            await client.SendAsync(Http2Type.Data, Http2Frames.EndStream, stream, [0]);
            Assert.Equal("204", await client.OutcomeAsync(stream));
        }
    }

    private async Task<TestAgent> AddAgentAsync(TestServer server)
    {
        var agent = await TestAgent.ConnectAsync(server, serve: ServeAsync);
        Assert.Null(await agent.RegisterAsync("files", EndpointProtocol.Http));
        Assert.Null(await agent.RegisterAsync("chat", EndpointProtocol.Http));
        return agent;
    }

    private async Task ServeAsync(TunnelStream stream)
    {
        await _mayRead.Task;
        await Fixtures.Server.TestService.ReadHeadAsync(stream);
        await stream.AsStream().ReadExactlyAsync(new byte[Length + 1]);
        await stream.WriteAsync(Encoding.ASCII.GetBytes("HTTP/1.1 204 No Content\r\n\r\n"));
    }
}
