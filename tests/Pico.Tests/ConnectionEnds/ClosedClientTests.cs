using System.Net.Sockets;
using Pico.Agent.ClientPorts;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.ConnectionEnds;

/// <summary>A client has sent its FIN, and its service says nothing. The minutes pass in simulated time.</summary>
public sealed class ClosedClientTests
{
    private readonly TestClock _time = new(PacedClock.Shared.GetUtcNow());

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Client_ThatIsGone_GivesItsStreamBack_WhileOneThatWaitsGetsItsAnswerAfterAnHour(bool isForwarded)
    {
        using var log = new RecordingLogger();
        await using var server = await TestServer.StartAsync(options => options.Proxy.Ports = [Port("db")], log, _time);
        await using var agent = await TestAgent.ConnectAsync(server);
        Assert.Null(await agent.RegisterAsync("db"));
        var options = new PortForwarderOptions { EndpointId = "db", Server = new($"ws://{server.Server.ProxyAddress}"), GracePeriod = TimeSpan.Zero };
        await using var forwarder = new PortForwarder(options, log, _time);
        using var stop = new CancellationTokenSource();
        var running = forwarder.RunAsync(stop.Token);
        var port = isForwarded ? forwarder.LocalAddress.Port : (await server.PortAsync("db")).Port;
        var (gone, ofGone) = await AskAsync(length: 16 * 1024);
        var (printing, ofPrinting) = await AskAsync(length: (16 * 1024) + 1);
        var (uploader, ofUploader) = await AskAsync(length: 5_000_000);
        var (waiting, ofWaiting) = await AskAsync(length: 5);
        await using var busy = await ConnectAsync(port);
        _ = TestAgent.EchoAsync((await agent.Handler.Opened.Reader.ReadAsync(Stop)).Stream);
        await ofPrinting.WriteAsync("busy"u8.ToArray(), Stop); // an answer does not prove that the job was read
        await printing.ExpectAsync("busy");

        // A closed client's kernel answers the keep-alive probe with such a reset.
        gone.Socket.Close(timeout: 0);
        printing.Socket.Close(timeout: 0);
        uploader.Socket.Close(timeout: 0);

        await PassAsync(minutes: 3);
        await Eventually.TrueAsync(() => ofGone.Error != StreamError.None);
        Assert.Equal(StreamError.ServiceReset, ofGone.Error); // with any other code, the agent would discard what its service has not taken
        await PassAsync(minutes: 26);
        Assert.Equal(StreamError.None, ofPrinting.Error);
        await PassAsync(minutes: 4);
        await Eventually.TrueAsync(() => ofPrinting.Error != StreamError.None);
        Assert.Equal(StreamError.None, ofUploader.Error); // a slow service may still be reading its bytes
        await PassAsync(minutes: 27);
        await Eventually.TrueAsync(() => ofUploader.Error != StreamError.None);
        await ofWaiting.WriteAsync("answer"u8.ToArray(), Stop);
        await using (waiting)
            await waiting.ExpectAsync("answer");
        await stop.CancelAsync();
        await running;

        async Task<(NetworkStream Client, TunnelStream AtService)> AskAsync(int length)
        {
            var client = await ConnectAsync(port);
            var stream = (await agent.Handler.Opened.Reader.ReadAsync(Stop)).Stream;
            var reading = stream.AsStream().CopyToAsync(Stream.Null, Stop);
            await client.WriteAsync(new byte[length], Stop);
            client.Socket.Shutdown(SocketShutdown.Send);
            await reading;
            return (client, stream);
        }

        // The echo keeps the clock from outrunning the tunnels' pings.
        async Task PassAsync(int minutes)
        {
            for (var step = 0; step < minutes * 60; step++)
            {
                await Task.Run(() => _time.Advance(TimeSpan.FromSeconds(1)), Stop);
                await busy.EchoAsync();
            }
        }
    }
}
