using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Fixtures.Proxy;

/// <summary>The connection on which a client sends its request.</summary>
public enum ClientConnection
{
    /// <summary>A new HTTP/1.1 connection.</summary>
    Fresh,

    /// <summary>An HTTP/1.1 connection that has carried a request to an HTTP/2 service, and so has left the lean path.</summary>
    Reused,

    /// <summary>An HTTP/2 connection.</summary>
    Http2,
}

/// <summary>A request for <c>/</c>. <paramref name="Headers"/> has neither <c>Host</c> nor the header that frames <paramref name="Body"/>.</summary>
internal sealed record SentRequest(string Method, IReadOnlyList<(string Name, string Value)> Headers, string? Body = null)
{
    public override string ToString() => $"{Method}, body '{Body}'\n{string.Join('\n', Headers.Select(static header => $"{header.Name}: {header.Value}"))}";
}

/// <summary>A whole server with an HTTP/1.1 and an HTTP/2 service, which record the headers that reach them. It serves one request at a time.</summary>
internal sealed class HeaderScene : IAsyncDisposable
{
    /// <summary>Both services have this host, so that their headers can be compared. The server's header names the endpoint.</summary>
    public const string Host = "shop.example";

    private TestServer _server = null!;
    private TestService _http2Service = null!;
    private TestAgent _http1Agent = null!;
    private TestAgent _http2Agent = null!;
    private volatile List<(string Name, string Value)>? _received;

    public IPEndPoint Proxy => _server.Server.ProxyAddress;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static async Task<HeaderScene> StartAsync(bool trustsClients = false)
    {
        var scene = new HeaderScene();
        scene._server = await TestServer.StartAsync(options => options.Proxy.TrustedProxies = trustsClients ? ["127.0.0.0/8"] : []);
        scene._http2Service = await TestService.StartAsync(HttpProtocols.Http2, scene.AnswerHttp2Async);
        scene._http1Agent = await TestAgent.ConnectAsync(scene._server, serve: scene.AnswerHttp1Async);
        scene._http2Agent = await TestAgent.ConnectAsync(scene._server, new() { Id = "agent-2" }, serve: ProxyTestServer.To(scene._http2Service.Port));
        Assert.Null(await scene._http1Agent.RegisterAsync(EndpointOf(EndpointProtocol.Http), EndpointProtocol.Http));
        Assert.Null(await scene._http2Agent.RegisterAsync(EndpointOf(EndpointProtocol.H2C), EndpointProtocol.H2C));
        return scene;
    }

    /// <summary>Returns the headers that the service got, in their order. Null if the server has refused the request.</summary>
    public async Task<List<(string Name, string Value)>?> SendAsync(SentRequest request, ClientConnection connection, EndpointProtocol service)
    {
        var status = connection == ClientConnection.Http2
            ? await SendHttp2Async(request, service)
            : await SendHttp1Async(request, service, isReused: connection == ClientConnection.Reused);
        Assert.Equal(_received is not null, status == "200");
        return _received;
    }

    public async ValueTask DisposeAsync()
    {
        await _http1Agent.DisposeAsync();
        await _http2Agent.DisposeAsync();
        await _server.DisposeAsync();
        await _http2Service.DisposeAsync();
    }

    private static string EndpointOf(EndpointProtocol service) => service == EndpointProtocol.Http ? "web" : "rpc";

    private static async Task<string> ExchangeAsync(TcpClient client, StreamReader reader, SentRequest request, EndpointProtocol service)
    {
        var text = new StringBuilder($"{request.Method} / HTTP/1.1\r\nHost: {Host}\r\nx-pico-endpoint: {EndpointOf(service)}\r\n");
        foreach (var (name, value) in request.Headers)
            text.Append($"{name}: {value}\r\n");
        if (request.Body is not null)
            text.Append($"Content-Length: {request.Body.Length}\r\n");
        await client.GetStream().WriteAsync(Encoding.Latin1.GetBytes($"{text}\r\n{request.Body}"), Cancel);

        using var patience = Deadline.After(TimeSpan.FromSeconds(20), PacedClock.Shared);
        while (true)
        {
            var status = (await reader.ReadLineAsync(patience.Token))!.Split(' ')[1];
            while (await reader.ReadLineAsync(patience.Token) is { Length: > 0 })
                continue;
            if (status != "100")
                return status;
        }
    }

    private async Task<string> SendHttp1Async(SentRequest request, EndpointProtocol service, bool isReused)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(Proxy, Cancel);
        using var reader = new StreamReader(client.GetStream(), Encoding.Latin1);
        if (isReused)
            Assert.Equal("200", await ExchangeAsync(client, reader, new("GET", []), EndpointProtocol.H2C));
        _received = null;
        return await ExchangeAsync(client, reader, request, service);
    }

    private async Task<string> SendHttp2Async(SentRequest request, EndpointProtocol service)
    {
        List<(string, string)> fields =
        [
            (":method", request.Method), (":scheme", "http"), (":authority", Host), (":path", "/"), ("x-pico-endpoint", EndpointOf(service)),
            .. request.Headers.Select(static header => (header.Name.ToLowerInvariant(), header.Value)),
        ];
        if (request.Body is not null)
            fields.Add(("content-length", $"{request.Body.Length}"));
        var hasData = !string.IsNullOrEmpty(request.Body);
        var flags = (byte)(Http2Frames.EndHeaders | (hasData ? 0 : Http2Frames.EndStream));
        var head = Http2Frames.Frame(Http2Type.Headers, flags, 1, Http2Frames.Block(fields));
        var data = hasData ? Http2Frames.Frame(Http2Type.Data, Http2Frames.EndStream, 1, Encoding.Latin1.GetBytes(request.Body!)) : [];

        _received = null;
        using var client = await Http2Client.ConnectAsync(Proxy);
        // One write, since the server closes the connection after a malformed head.
        await client.SendAsync((byte[])[.. head, .. data]);
        return await client.OutcomeAsync(1);
    }

    private async Task AnswerHttp1Async(TunnelStream stream)
    {
        while (await Server.TestService.ReadHeadAsync(stream) is { } head)
        {
            var headers = head.Split("\r\n").Skip(1).Select(static line => line.Split(':', 2)).Select(static parts => (parts[0], parts[1].Trim())).ToList();
            if (headers.Exists(static header => header.Item1.Equals("Expect", StringComparison.OrdinalIgnoreCase)))
                await stream.WriteAsync("HTTP/1.1 100 Continue\r\n\r\n"u8.ToArray());
            if (int.Parse(headers.Find(static header => header.Item1 == "Content-Length").Item2 ?? "0") is > 0 and var length)
                stream.Input.AdvanceTo((await stream.Input.ReadAtLeastAsync(length)).Buffer.GetPosition(length));
            _received = headers;
            await stream.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"u8.ToArray());
        }
    }

    private async Task AnswerHttp2Async(HttpContext context)
    {
        await context.Request.Body.CopyToAsync(Stream.Null);
        _received = [.. context.Request.Headers.SelectMany(static header => header.Value, static (header, value) => (header.Key, value ?? ""))];
        context.Response.ContentLength = 0;
    }
}
