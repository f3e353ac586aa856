using System.Buffers;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Transports;

namespace Pico.Tests.Server.Hosting;

/// <summary>Clients that take their time, and clients that leave without a word, on real sockets.</summary>
public sealed class SlowAndGoneClientsTests
{
    private const int ReceiveBuffer = 16 * 1024;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Stop_WhileClientsHaveNotTakenTheLastBytes_LetsThemHaveAll()
    {
        // About as much as two sockets hold of which nobody reads: of some of these the server has written everything, and the kernel has not taken all.
        var full = HeldBySockets() - (100 * 1024);
        var lengths = Enumerable.Range(0, 20).Select(i => full + (i * 8 * 1024)).ToArray();
        await using var server = await TestServer.StartAsync();
        await using var agent = await AgentAsync(server, async stream =>
        {
            var request = Encoding.ASCII.GetString((await stream.Input.ReadAsync(Cancel)).Buffer.ToArray());
            var length = lengths[int.Parse(request.Split('/', ' ')[2])];
            await stream.WriteAsync(Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\nContent-Length: {length}\r\n\r\n"), Cancel);
            await stream.WriteAsync(new byte[length], Cancel);
            stream.CompleteOutput();
        });
        var clients = new Stack<TcpClient>();
        for (var i = 0; i < lengths.Length; i++)
        {
            clients.Push(new TcpClient { ReceiveBufferSize = ReceiveBuffer });
            await clients.Peek().ConnectAsync(server.Server.ProxyAddress, Cancel);
            await clients.Peek().GetStream().WriteAsync(Encoding.ASCII.GetBytes($"GET /{i} HTTP/1.1\r\nHost: orders.test\r\nConnection: close\r\n\r\n"), Cancel);
        }

        // Requests that are still in flight would hold up the drain.
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(200), PacedClock.Shared);
        await Eventually.TrueAsync(() => agent.Handler.Opened.Reader.Count >= lengths.Length); // one that has not begun is not in flight either
        await server.StatusAsync(static s => s.Nodes[0].RequestsInFlight < 20);
        while (await pace.WaitForNextTickAsync(Cancel) && (await server.StatusAsync()).Nodes[0].RequestsInFlight > 0)
            clients.Pop().Dispose();
        var stopping = server.Server.StopAsync(Cancel);
        await agent.Handler.GoneAway.Task.WaitAsync(Patience, PacedClock.Shared, Cancel);
        await Task.WhenAny(stopping, Task.Delay(TimeSpan.FromSeconds(2), PacedClock.Shared, Cancel));

        while (clients.TryPop(out var client))
        {
            using var owned = client;
            var received = new MemoryStream();
            await client.GetStream().CopyToAsync(received, Cancel);
            Assert.InRange(received.Length, lengths[clients.Count], lengths[clients.Count] + 200);
        }

        await stopping.WaitAsync(Patience, PacedClock.Shared, Cancel);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Client_ThatLeftAStreamOfEvents_EndsIt(bool overTls)
    {
        using var folder = new TlsFolder();
        using var authority = new TestAuthority("authority");
        using var certificate = authority.Issue("orders.test");
        folder.Write(certificate);
        await using var server = await TestServer.StartAsync(o =>
        {
            if (overTls)
                (o.Proxy.Tls.CertificateFile, o.Proxy.Tls.KeyFile) = (folder.CertificateFile, folder.KeyFile);
        });
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var agent = await AgentAsync(server, async stream =>
        {
            using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(50), PacedClock.Shared);
            stream.OnBroken(static state => ((TaskCompletionSource)state!).TrySetResult(), ended);
            await stream.WriteAsync("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n"u8.ToArray(), Cancel);
            while (await pace.WaitForNextTickAsync(Cancel))
                await stream.WriteAsync("data: tick\n\n"u8.ToArray(), Cancel);
        });
        using (var client = new TcpClient())
        {
            await client.ConnectAsync(server.Server.ProxyAddress, Cancel);
            await using var tls = overTls ? new SslStream(client.GetStream(), false, (_, shown, _, _) => shown!.GetCertHashString() == certificate.Thumbprint) : null;
            if (tls is not null)
                await tls.AuthenticateAsClientAsync("orders.test");
            Stream stream = tls is null ? client.GetStream() : tls;
            await stream.WriteAsync("GET / HTTP/1.1\r\nHost: orders.test\r\n\r\n"u8.ToArray(), Cancel);
            Assert.NotEqual(0, await stream.ReadAsync(new byte[4096], Cancel));
        }

        await ended.Task.WaitAsync(Patience, PacedClock.Shared, Cancel);
    }

    private static int HeldBySockets()
    {
        using var listener = new Socket(SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.TrySet(LinuxOptions.UnsentLowWater, RelayedSocket.MaxUnsent); // as the server does for large responses
        listener.Listen();
        using var client = new Socket(SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = ReceiveBuffer };
        client.Connect(listener.LocalEndPoint!);
        using var accepted = listener.Accept();
        accepted.Blocking = false;
        var held = 0;
        var piece = new byte[4096];
        for (var sent = 1; sent > 0; held += sent)
            sent = accepted.Send(piece, SocketFlags.None, out _);
        return held;
    }

    private static async Task<TestAgent> AgentAsync(TestServer server, Func<TunnelStream, Task> serve)
    {
        var agent = await TestAgent.ConnectAsync(server, serve: serve);
        Assert.Null(await agent.RegisterAsync("orders", EndpointProtocol.Http));
        return agent;
    }
}
