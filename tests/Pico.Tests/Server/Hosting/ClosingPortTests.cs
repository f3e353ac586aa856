using System.Net;
using System.Net.Sockets;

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
        await Eventually.TrueAsync(() => Volatile.Read(ref _connecting) == clients.Length); // the port drops their SYNs
        await clock.RunUntilAsync(stopping);

        await Task.WhenAll(clients);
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
