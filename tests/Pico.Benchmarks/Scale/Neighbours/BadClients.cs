using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Pico.Benchmarks.Scale.Fleet;

namespace Pico.Benchmarks.Scale.Neighbours;

/// <summary>The clients of the customer whose services hang. They use all servers in turn, and keep whatever they get until they are disposed of.</summary>
internal sealed class BadClients : IDisposable
{
    /// <summary>So many begin in each <see cref="Pause"/>: 500 a second.</summary>
    private const int AtOnce = 25;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);
    private static readonly byte[] Body = new byte[2 * 1024 * 1024];

    private readonly Neighbourhood _scene;
    private readonly ConcurrentBag<Socket> _sockets = [];
    private readonly HttpClient _http2;

    public BadClients(Neighbourhood scene)
    {
        _scene = scene;
        _http2 = new(new SocketsHttpHandler { UseProxy = false, EnableMultipleHttp2Connections = true }) { Timeout = Timeout.InfiniteTimeSpan };
    }

    /// <summary>Starts <paramref name="count"/> clients. <paramref name="client"/> gets the number of each.</summary>
    public async Task StartAsync(int count, Func<int, Task> client, CancellationToken cancellationToken)
    {
        foreach (var group in Enumerable.Range(0, count).Chunk(AtOnce))
        {
            // They may be refused or reset, and the benchmark judges only their neighbours.
            Array.ForEach(group, number => _ = client(number));
            await Task.Delay(Pause, _scene.Context.Time, cancellationToken);
        }
    }

    /// <summary>Uploads by HTTP/1.1.</summary>
    public Task UploadAsync(int number) => SendAsync(_scene.ProxyAt(ServerOf(number)), HeadFor("web", Body.Length), Body);

    /// <summary>Waits for one of several services' responses.</summary>
    public Task WaitAsync(int number) =>
        SendAsync(_scene.ProxyAt(ServerOf(number)), HeadFor(Neighbourhood.WebNames[number % Neighbourhood.WebNames.Count], length: 0), []);

    /// <summary>Writes to the database.</summary>
    public Task WriteAsync(int number) => SendAsync(_scene.DatabaseAt(ServerOf(number), Neighbourhood.Bad), [DatabaseService.Hang], Body);

    /// <summary>Uploads by HTTP/2, which shares few connections as a gateway does.</summary>
    public async Task UploadByHttp2Async(int number)
    {
        using var request = new HttpRequestMessage(HttpMethod.Put, $"http://{_scene.ProxyAt(ServerOf(number))}/")
        {
            Headers = { { "x-pico-endpoint", $"{Neighbourhood.Bad}-web" } },
            Content = new ByteArrayContent(Body),
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        using var response = await _http2.SendAsync(request);
    }

    public void Dispose()
    {
        _http2.Dispose();
        foreach (var socket in _sockets)
            socket.Dispose();
    }

    private static byte[] HeadFor(string name, int length) =>
        Encoding.ASCII.GetBytes($"PUT / HTTP/1.1\r\nHost: localhost\r\nx-pico-endpoint: {Neighbourhood.Bad}-{name}\r\nContent-Length: {length}\r\n\r\n");

    private int ServerOf(int number) => number % _scene.Servers.Count;

    private async Task SendAsync(IPEndPoint server, byte[] head, byte[] body)
    {
        var socket = FleetSession.NewSmallSocket();
        _sockets.Add(socket);
        await socket.ConnectAsync(server);
        await socket.SendAsync(head);
        await socket.SendAsync(body);
    }
}
