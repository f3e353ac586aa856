using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Failures;

/// <summary>The ways in which a client's bytes reach a service.</summary>
internal enum Way
{
    Tcp,
    Forward,
    WebSocket,
    Upload,
    Download,
}

/// <summary>Both ends of one connection through Pico.</summary>
internal sealed record Session(Way Way, Socket Client, Socket Service);

/// <summary>A server, an agent and <c>forward</c>, between sockets that the test holds itself.</summary>
internal sealed class DeadEndSite : IAsyncDisposable
{
    private readonly TcpListener _service = new(IPAddress.Loopback, 0);
    private readonly int _port = Ports.Free();
    private readonly List<Socket> _sockets = [];
    private Deployment? _pico;
    private ForwardProcess? _forward;

    /// <summary>Starts the programs.</summary>
    public async Task StartAsync()
    {
        _service.Start();
        _pico = await Deployment.StartAsync(
            $"raw/tcp://{_service.LocalEndpoint},web/http://{_service.LocalEndpoint}", server: ["--proxy.ports", $"raw=127.0.0.1:{_port}"]);
        _forward = await ForwardProcess.StartAsync(_pico.Proxy, "raw");
    }

    /// <summary>Opens a session on each of the ways. The heads of HTTP have passed when it returns.</summary>
    public async Task<Session[]> OpenAsync(params Way[] ways)
    {
        List<Session> sessions = [];
        foreach (var way in ways)
        {
            using var deadline = Deadline.After(BackgroundProcess.StartPatience);
            var client = Own(new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
            var port = way switch { Way.Tcp => _port, Way.Forward => _forward!.Port, _ => _pico!.Proxy.Port };
            await client.ConnectAsync(IPAddress.Loopback, port, deadline.Token);
            var (request, response) = HeadsOf(way);
            await client.SendAsync(Encoding.ASCII.GetBytes(request), deadline.Token);
            var service = Own(await _service.AcceptSocketAsync(deadline.Token));
            await ReadHeadAsync(service, deadline.Token);
            await service.SendAsync(Encoding.ASCII.GetBytes(response), deadline.Token);
            await ReadHeadAsync(client, deadline.Token);
            sessions.Add(new(way, client, service));
        }

        return [.. sessions];
    }

    /// <summary>Sends until every buffer on the way is full, and gives how many bytes that took.</summary>
    public static async Task<long> FillAsync(Socket socket)
    {
        socket.Blocking = false;
        var (piece, sent) = (new byte[64 * 1024], 0L);
        // No event says that a buffer stays full.
        for (var pauses = 0; pauses < 20;)
        {
            var count = socket.Send(piece, SocketFlags.None, out var error);
            Assert.True(error is SocketError.Success or SocketError.WouldBlock, $"The connection broke: {error}");
            (sent, pauses) = count > 0 ? (sent + count, 0) : (sent, pauses + 1);
            if (count <= 0)
                await Task.Delay(TimeSpan.FromMilliseconds(100), TimeProvider.System, TestContext.Current.CancellationToken);
        }

        return sent;
    }

    /// <summary>Makes the kernel drop all packets for <paramref name="socket"/>, without a word. To its peer that is a dead host.</summary>
    public static void Die(Socket socket)
    {
        const int SocketLevel = 1, AttachFilter = 26;
        var program = GC.AllocateArray<ulong>(1, pinned: true);
        program[0] = 0x06; // classic BPF: return 0
        ReadOnlySpan<nint> description = [program.Length, Marshal.UnsafeAddrOfPinnedArrayElement(program, 0)];
        socket.SetRawSocketOption(SocketLevel, AttachFilter, MemoryMarshal.AsBytes(description));
        GC.KeepAlive(program);
    }

    /// <summary>Waits until <paramref name="socket"/> was reset, without reading it.</summary>
    public static Task WhenResetAsync(Socket socket, string who, TimeSpan patience) =>
        Eventually.TrueAsync($"{who} is reset", patience, () => Pico.Tunnel.Transports.TcpState.IsOver(socket));

    public async ValueTask DisposeAsync()
    {
        if (_forward is not null)
            await _forward.DisposeAsync();
        if (_pico is not null)
            await _pico.DisposeAsync();
        _service.Dispose();
        foreach (var socket in _sockets)
            socket.Close(timeout: 0);
    }

    private static (string Request, string Response) HeadsOf(Way way)
    {
        const string Start = " / HTTP/1.1\r\nHost: test\r\nx-pico-endpoint: web\r\n";
        const string Upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n";
        const string Endless = "Content-Length: 1000000000000\r\n\r\n";
        return way switch
        {
            Way.WebSocket => ($"GET{Start}{Upgrade}", $"HTTP/1.1 101 Switching Protocols\r\n{Upgrade}"),
            Way.Upload => ($"POST{Start}Expect: 100-continue\r\n{Endless}", "HTTP/1.1 100 Continue\r\n\r\n"),
            Way.Download => ($"GET{Start}\r\n", $"HTTP/1.1 200 OK\r\n{Endless}"),
            _ => ("hello\r\n\r\n", "welcome\r\n\r\n"),
        };
    }

    private static async Task ReadHeadAsync(Socket socket, CancellationToken cancellationToken)
    {
        var (buffer, length) = (new byte[4096], 0);
        while (!buffer.AsSpan(0, length).EndsWith("\r\n\r\n"u8))
        {
            var count = await socket.ReceiveAsync(buffer.AsMemory(length), cancellationToken);
            Assert.True(count > 0, $"The connection ended after: {Encoding.ASCII.GetString(buffer, 0, length)}");
            length += count;
        }
    }

    private Socket Own(Socket socket)
    {
        _sockets.Add(socket);
        return socket;
    }
}
