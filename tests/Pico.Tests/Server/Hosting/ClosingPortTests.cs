using System.Net;
using System.Net.Sockets;
using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Hosting;

public sealed class ClosingPortTests
{
    private int _answers;
    private int _connecting;

    [Fact]
    public async Task Stop_WhileClientsKeepConnecting_AnswersEveryConnectionThatWasEstablished()
    {
        var clock = new TestClock();
        // An address of its own: a dropped SYN comes again after a second, when another test may have the port.
        await using var server = await TestServer.StartAsync(o => o.Proxy.BindAddress = "127.0.94.1:0", time: clock);
        var clients = Enumerable.Range(0, 32).Select(_ => Task.Run(() => AskUntilRefusedAsync(server.Server.ProxyAddress))).ToArray();
        await Eventually.TrueAsync(() => Volatile.Read(ref _answers) > 200);

        var stopping = server.Server.StopAsync(TestContext.Current.CancellationToken);
        await Eventually.TrueAsync(() => Volatile.Read(ref _connecting) == clients.Length); // the port drops or refuses their SYNs
        await clock.RunUntilAsync(stopping);

        await Task.WhenAll(clients);
    }

    [Fact(Timeout = 180_000)]
    public async Task Listener_WithoutAFilter_RefusesNewConnects_AndFinishesAHandshakeUnderWay()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux() && Environment.OSVersion.Version >= new Version(5, 7), "This kernel allows the filter, or has neither.");
        const int DeferAccept = 9; // TCP_DEFER_ACCEPT leaves a handshake unfinished until its first byte
        var cancel = TestContext.Current.CancellationToken;
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        listener.Server.SetRawSocketOption((int)ProtocolType.Tcp, DeferAccept, BitConverter.GetBytes(60));
        var address = (IPEndPoint)listener.LocalEndpoint;
        using var early = new TcpClient();
        using var late = new TcpClient();
        await early.ConnectAsync(address, cancel);

        Assert.True(SynFilter.TryRefuseConnects(listener.Server));

        var refusal = await Assert.ThrowsAsync<SocketException>(async () => await late.ConnectAsync(address, cancel));
        Assert.Equal(SocketError.ConnectionRefused, refusal.SocketErrorCode);
        await early.GetStream().WriteAsync(new byte[1], cancel);
        using var accepted = await listener.AcceptTcpClientAsync(cancel);
        await accepted.GetStream().WriteAsync(new byte[1], cancel);
        Assert.Equal(1, await early.GetStream().ReadAsync(new byte[1], cancel));
    }

    private async Task AskUntilRefusedAsync(IPEndPoint proxy)
    {
        while (true)
        {
            using var client = new TcpClient();
            try
            {
                Interlocked.Increment(ref _connecting);
                await client.ConnectAsync(proxy, TestContext.Current.CancellationToken);
                Interlocked.Decrement(ref _connecting);
            }
            catch (SocketException exception) when (exception.SocketErrorCode == SocketError.ConnectionRefused)
            {
                return;
            }

            await client.GetStream().WriteAsync("GET / HTTP/1.1\r\nHost: web.example.com\r\nConnection: close\r\n\r\n"u8.ToArray(), TestContext.Current.CancellationToken);
            using var reader = new StreamReader(client.GetStream());
            Assert.Contains("no_available_upstreams", await reader.ReadToEndAsync(TestContext.Current.CancellationToken), StringComparison.Ordinal);
            Interlocked.Increment(ref _answers);
        }
    }
}
