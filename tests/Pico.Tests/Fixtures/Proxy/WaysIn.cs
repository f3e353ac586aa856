using System.Collections.Concurrent;
using System.Net;
using System.Text;
using System.Text.Json;
using Pico.Server.Hosting;
using Pico.Server.Proxy.Ports;
using Pico.Server.Upstreams.Metrics;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Fixtures.Proxy;

/// <summary>
/// A server, and the four ways in which a request can come in. <c>orders</c>, <c>fenced</c> (for other networks) and <c>guarded</c> (for tokens) speak HTTP.
/// <c>db</c> speaks TCP, and nobody serves <c>nobody</c>. Each has a port of its own.
/// </summary>
internal sealed class WaysIn : IAsyncDisposable
{
    public const string Fresh = "fresh HTTP/1.1", HandedOver = "handed over", Http2 = "HTTP/2", OwnPort = "own port";

    /// <summary>Is answered by Pico itself, on the general path, which has the connection from then on.</summary>
    private const string HandOver = "OPTIONS * HTTP/1.1\r\nHost: orders.test\r\nx-pico-endpoint: orders\r\nMax-Forwards: 0\r\n";

    private readonly Dictionary<string, int> _ports = [];
    private TestServer _server = null!;
    private TestAgent _agent = null!;
    private Func<TunnelStream, Task>? _service;
    private int _streams;

    public static string[] All { get; } = [Fresh, HandedOver, Http2, OwnPort];

    public static TheoryData<string> EveryWay => [.. All];

    public static TheoryData<string> Http1Ways => [Fresh, HandedOver, OwnPort];

    /// <summary>A header with a token that permits every endpoint.</summary>
    public static string AnyToken { get; } = $"x-pico-authorization: Bearer {TokenMint.Create("ES256", PacedClock.Shared.GetUtcNow())}\r\n";

    /// <summary>The heads that the services have got.</summary>
    public ConcurrentQueue<string> Seen { get; } = new();

    /// <summary>What the services answer.</summary>
    public string Response { get; set; } = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";

    /// <summary>How many streams the services have got.</summary>
    public int Streams => Volatile.Read(ref _streams);

    /// <summary>How many requests the server has not finished. A finished one has given its stream back.</summary>
    public long InFlight => _server.Get<ServerMetrics>().InFlight;

    public IPEndPoint Proxy => _server.Server.ProxyAddress;

    public static async Task<WaysIn> StartAsync(bool hasAuth, Action<ServerOptions>? configure = null)
    {
        var (ways, claims) = (new WaysIn(), new TestClaims());
        string[] endpoints = ["orders", "fenced", "guarded", "db", "nobody"];
        claims.Declare("fenced", "access=192.0.2.0/24");
        claims.Declare("guarded", "access=token");
        ways._server = await TestServer.StartAsync(o =>
        {
            (o.Proxy.Auth.PublicKey, o.Upstream.Auth.ClaimSource) = (hasAuth ? TokenMint.Es256Key : "", claims);
            (o.Proxy.Limits.RequestBodySize, o.Proxy.MaxRequestHeadSize, o.Proxy.RestartWait) = (100, 8192, TimeSpan.Zero);
            o.Proxy.Ports = [.. endpoints.Select(id => Port(id) with { Protocol = PortProtocol.Http, Tokens = hasAuth })];
            configure?.Invoke(o);
        });
        ways._agent = await TestAgent.ConnectAsync(ways._server, serve: ways.ServeAsync);
        foreach (var id in endpoints[..^1])
            Assert.Null(await ways._agent.RegisterAsync(id, id == "db" ? EndpointProtocol.Tcp : EndpointProtocol.Http));
        foreach (var id in endpoints)
            ways._ports[id] = (await ways._server.PortAsync(id)).Port;
        return ways;
    }

    /// <summary>Starts a server with open ports, and without keys or a limit for bodies. <paramref name="service"/> gets each stream.</summary>
    public static async Task<WaysIn> StartAsync(Func<TunnelStream, Task> service)
    {
        var ways = await StartAsync(hasAuth: false, o =>
        {
            o.Proxy.Limits.RequestBodySize = new ServerOptions().Proxy.Limits.RequestBodySize;
            o.Proxy.Ports = [.. o.Proxy.Ports.Select(port => port with { Open = true })];
        });
        ways._service = service;
        return ways;
    }

    /// <summary>The same with a service that answers every request by <paramref name="answer"/>, given the request's head.</summary>
    public static Task<WaysIn> StartAsync(Func<string, string> answer) => StartAsync(async stream =>
    {
        while (await Server.TestService.ReadHeadAsync(stream) is { } head)
            await stream.WriteAsync(Encoding.Latin1.GetBytes(answer(head)));
    });

    /// <summary>A client whose requests take <paramref name="way"/> to <c>orders</c>.</summary>
    public HttpClient CreateClient(string way)
    {
        var handler = new SocketsHttpHandler { UseProxy = false, ConnectCallback = async (_, _) => (await ConnectAsync(way)).Stream };
        return new(handler)
        {
            BaseAddress = new("http://orders.test/"),
            DefaultRequestVersion = way == Http2 ? HttpVersion.Version20 : HttpVersion.Version11,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Timeout = PacedClock.RealPatience,
        };
    }

    /// <summary>A connection on which the next request of HTTP/1.1 takes <paramref name="way"/>.</summary>
    public async Task<ClientProxyCaller> ConnectAsync(string way, string endpoint = "orders")
    {
        var client = new ClientProxyCaller(await Server.PortClients.ConnectAsync(way == OwnPort ? _ports[endpoint] : Proxy.Port));
        if (way == HandedOver)
        {
            await client.SendAsync($"{HandOver}{AnyToken}\r\n");
            Assert.Equal("200", await ReadOutcomeAsync(client));
        }

        return client;
    }

    /// <summary>Sends <paramref name="head"/>, which has no empty line yet. Gives the status and Pico's code, such as <c>403 address_not_permitted</c>.</summary>
    public async Task<string> AskAsync(string way, string endpoint, string head)
    {
        if (way == Http2)
            return await AskByHttp2Async(head);
        await using var client = await ConnectAsync(way, endpoint);
        await client.SendAsync(head + "\r\n");
        return await ReadOutcomeAsync(client);
    }

    /// <summary>Reads one response that has a length.</summary>
    public static async Task<string> ReadOutcomeAsync(ClientProxyCaller client)
    {
        var lines = (await client.ReadHeadAsync()).Split("\r\n");
        if (int.Parse(Field("Content-Length") ?? "0") is > 0 and var length)
            await client.ReadAsync(length);
        return $"{lines[0].Split(' ')[1]} {Field("x-pico-error")}".TrimEnd();

        string? Field(string name) => lines.FirstOrDefault(line => line.StartsWith($"{name}: ", StringComparison.OrdinalIgnoreCase))?[(name.Length + 2)..];
    }

    public async ValueTask DisposeAsync()
    {
        await _agent.DisposeAsync();
        await _server.DisposeAsync();
    }

    // The same request, field for field. What Kestrel refuses itself ends as "reset".
    private async Task<string> AskByHttp2Async(string head)
    {
        var lines = head.Split("\r\n", StringSplitOptions.RemoveEmptyEntries);
        var (method, target) = (lines[0].Split(' ')[0], lines[0].Split(' ')[1]);
        var fields = lines[1..].Select(line => line.Split(": ", 2)).Select(field => (Name: field[0].ToLowerInvariant(), Value: field[1])).ToList();
        var url = target.StartsWith("http://", StringComparison.Ordinal) ? target["http://".Length..].Split('/', 2) : null;
        var authority = url?[0] ?? fields.Single(field => field.Name == "host").Value;
        (string, string)[] start = [(":method", method), (":scheme", "http"), (":authority", authority), (":path", url is null ? target : $"/{url[1]}")];
        using var client = await Http2Client.ConnectAsync(Proxy);
        await client.SendHeadAsync(1, [.. start, .. fields.Where(field => field.Name != "host")], endStream: method != "POST");
        var status = await client.OutcomeAsync(1);
        if (!char.IsAsciiDigit(status[0]))
            return "reset";
        // Pico's own errors have a body, and Kestrel's 431 has none.
        while (status is not ("200" or "431") && await client.ReadAsync() is { } frame)
        {
            if (frame is { Type: Http2Type.Data, Payload.Length: > 0 })
                return $"{status} {JsonElement.Parse(frame.Payload).GetProperty("code")}";
        }

        return status;
    }

    private Task ServeAsync(TunnelStream stream)
    {
        Interlocked.Increment(ref _streams);
        return _service is null ? AnswerAsync(stream) : _service(stream);
    }

    private async Task AnswerAsync(TunnelStream stream)
    {
        while (await Server.TestService.ReadHeadAsync(stream) is { } head)
        {
            Seen.Enqueue(head);
            await stream.WriteAsync(Encoding.Latin1.GetBytes(Response));
        }
    }
}
