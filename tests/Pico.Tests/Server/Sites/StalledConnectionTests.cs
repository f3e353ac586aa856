using System.Net.Sockets;
using System.Text;
using Pico.Server.Limits;
using Pico.Server.Tunnels;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Sites;

/// <summary>What a server holds for a service that reads nothing.</summary>
public sealed class StalledConnectionTests
{
    private const int Size = 32 * 1024 * 1024;
    private const int BeyondReadAhead = 2 * ProxyLimits.ReadAhead;

    [Theory(Timeout = 120_000)]
    [InlineData(EndpointProtocol.Tcp)]
    [InlineData(EndpointProtocol.Http)]
    public async Task Client_OfAServiceThatPauses_WaitsForItsWindow_AndAllOfItsBytesArrive(EndpointProtocol protocol)
    {
        var (mayRead, received) = (new TaskCompletionSource(), new TaskCompletionSource());
        await using var scene = await SiteScene.StartAsync(1, options => options.Proxy.Ports = [Port("big-files")]);
        await scene.ServeAsync("big", "big-files", protocol: protocol, serve: async stream =>
        {
            await mayRead.Task;
            await TestService.ReadHeadAsync(stream);
            await stream.AsStream().ReadExactlyAsync(new byte[Size]);
            received.SetResult();
        });
        await using var client = await ConnectAsync((await scene.OfClients.PortAsync("big-files")).Port);
        await client.WriteAsync(Encoding.ASCII.GetBytes($"PUT / HTTP/1.1\r\nHost: localhost\r\nContent-Length: {Size}\r\n\r\n"), Stop);

        var sending = client.WriteAsync(new byte[Size], Stop);

        await Eventually.TrueAsync(() => scene.OfClients.Get<AgentTunnels>().Totals.Sent >= TunnelOptions.Default.InitialWindow / 2);
        Assert.False(sending.IsCompleted);
        mayRead.SetResult();
        await sending;
        await received.Task;
    }

    [Theory(Timeout = 120_000)]
    [InlineData("")]
    [InlineData(SiteScene.ToGeneralPath)]
    public async Task Upload_ThatIsResetWhileItWaitsForItsAgent_IsNoFailureOfTheEndpoint(string first)
    {
        await using var scene = await SiteScene.StartAsync();
        await using var client = await ConnectAsync(scene.OfClients.Server.ProxyAddress.Port);
        var stream = await BeginWaitingUploadAsync(scene, client, first);

        client.Socket.Close(timeout: 0);
        stream.Refuse(StreamError.ServiceUnreachable, "It is down.");

        await Eventually.TrueAsync(async () => (await ReadMetricsAsync()).Contains("status=\"499\"", StringComparison.Ordinal));
        Assert.DoesNotContain("status=\"502\"", await ReadMetricsAsync(), StringComparison.Ordinal);

        async Task<string> ReadMetricsAsync()
        {
            using var page = await scene.OfClients.AdminAsync("/metrics");
            return await page.Content.ReadAsStringAsync(Stop);
        }
    }

    [Theory(Timeout = 120_000)]
    [InlineData("")]
    [InlineData(SiteScene.ToGeneralPath)]
    public async Task Upload_ThatIsResetWhileItWaitsForItsAgent_IsNotSent(string first)
    {
        await using var scene = await SiteScene.StartAsync();
        await using var client = await ConnectAsync(scene.OfClients.Server.ProxyAddress.Port);
        var stream = await BeginWaitingUploadAsync(scene, client, first);

        client.Socket.Close(timeout: 0);
        stream.Accept();

        await Assert.ThrowsAsync<StreamException>(async () => await stream.Input.ReadAsync(Stop));
        Assert.False(stream.HasReceived);
    }

    [Theory(Timeout = 120_000)]
    [InlineData("")]
    [InlineData(SiteScene.ToGeneralPath)]
    public async Task Upload_WhoseClientHalfClosesWhileItWaitsForItsAgent_IsSentWhole(string first)
    {
        await using var scene = await SiteScene.StartAsync();
        await using var client = await ConnectAsync(scene.OfClients.Server.ProxyAddress.Port);
        var stream = await BeginWaitingUploadAsync(scene, client, first);

        client.Socket.Shutdown(SocketShutdown.Send);
        stream.Accept();

        await TestService.ReadHeadAsync(stream);
        await stream.AsStream().ReadExactlyAsync(new byte[BeyondReadAhead], Stop);
        await stream.WriteAsync("HTTP/1.1 204 No Content\r\n\r\n"u8.ToArray(), Stop);
        await SiteScene.ReadUntilAsync(client, "HTTP/1.1 204");
    }

    [Theory(Timeout = 120_000)]
    [InlineData("")]
    [InlineData(SiteScene.ToGeneralPath)]
    public async Task LongestAllowedHead_PassesAlthoughItExceedsTheReadAhead(string first)
    {
        const int Longest = 1024 * 1024;
        await using var scene = await SiteScene.StartAsync(1, options => options.Proxy.MaxRequestHeadSize = Longest);
        await scene.ServeAsync("big", "big-web", async stream =>
        {
            await stream.AsStream().ReadExactlyAsync(new byte[Longest - 1024]);
            await stream.WriteAsync("HTTP/1.1 204 No Content\r\n\r\n"u8.ToArray());
        });
        await using var client = await ConnectAsync(scene.OfClients.Server.ProxyAddress.Port);
        const string Start = "GET / HTTP/1.1\r\nHost: localhost\r\nx-pico-endpoint: big-web\r\nCookie: ";

        await client.WriteAsync(Encoding.ASCII.GetBytes($"{first}{Start.PadRight(Longest - 4, 'x')}\r\n\r\n"), Stop);

        await SiteScene.ReadUntilAsync(client, "HTTP/1.1 204");
    }

    /// <summary>Sends a whole upload that fills the read-ahead. Returns the agent's stream, which is not accepted yet.</summary>
    private static async Task<TunnelStream> BeginWaitingUploadAsync(SiteScene scene, NetworkStream client, string first)
    {
        var agent = await scene.ConnectAsync("big");
        agent.Handler.AutoAccept = false;
        Assert.Null(await agent.RegisterAsync("big-web", EndpointProtocol.Http));
        var head = $"{first}PUT / HTTP/1.1\r\nHost: localhost\r\nx-pico-endpoint: big-web\r\nContent-Length: {BeyondReadAhead}\r\n\r\n";
        await client.WriteAsync(Encoding.ASCII.GetBytes(head + new string('x', BeyondReadAhead)), Stop);
        var (stream, _) = await agent.Handler.Opened.Reader.ReadAsync(Stop);
        return stream;
    }
}
