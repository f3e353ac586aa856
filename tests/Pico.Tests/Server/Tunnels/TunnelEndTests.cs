using System.Net.Sockets;
using System.Text;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Tunnels;

/// <summary>What clients and operators see when a tunnel ends.</summary>
public sealed class TunnelEndTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task UpgradedClient_ThatHasLongHadEverything_IsResetWhileTheClockStands()
    {
        await using var server = await TestServer.StartAsync(time: new TestClock());
        await using var agent = await TestAgent.ConnectAsync(server, serve: async stream =>
            await stream.WriteAsync("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\nhalf"u8.ToArray()));
        Assert.Null(await agent.RegisterAsync("web", EndpointProtocol.Http));
        using var client = new TcpClient();
        await client.ConnectAsync(server.Server.ProxyAddress, Cancel);
        await client.GetStream().WriteAsync("GET / HTTP/1.1\r\nHost: web.example.com\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n"u8.ToArray(), Cancel);
        var (got, buffer) = ("", new byte[1024]);
        while (!got.EndsWith("half", StringComparison.Ordinal))
            got += Encoding.ASCII.GetString(buffer, 0, await ReadAsync());
        await Task.Delay(TimeSpan.FromSeconds(1.5), PacedClock.Shared, Cancel); // the kernel has its own clock

        agent.Socket.Abort();

        await Assert.ThrowsAsync<IOException>(ReadAsync);

        Task<int> ReadAsync() => client.GetStream().ReadAtLeastAsync(buffer, 1, throwOnEndOfStream: true, Cancel).AsTask().WaitAsync(Patience, PacedClock.Shared, Cancel);
    }

    [Theory]
    [InlineData(TunnelError.Unauthorized)]
    [InlineData(TunnelError.TokenExpired)]
    [InlineData(TunnelError.TooManyTunnels)]
    public async Task Tunnel_ThatIsEndedOnPurpose_IsNotLoggedAsBroken(TunnelError reason)
    {
        using var log = new RecordingLogger();
        await using var server = await TestServer.StartAsync(loggers: log);
        await using var agent = await TestAgent.ConnectAsync(server);

        await agent.Tunnel.CloseAsync(reason, "on purpose");

        await log.WaitForAsync($"ended ({reason}): on purpose", Patience);
        Assert.DoesNotContain(log.Messages, m => m.Message.Contains("is broken", StringComparison.Ordinal));
    }
}
