using System.Net;
using System.Net.Sockets;
using System.Net.WebSockets;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Server.Proxy;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using TestService = Pico.Tests.Fixtures.Proxy.TestService;

namespace Pico.Tests.Server.Proxy.General;

/// <summary>WebSocket clients over both versions → WebSocket services over both.</summary>
public sealed class UpgradeTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static TheoryData<string> Versions => ["1.1", "2.0"];

    [Theory]
    [InlineData("1.1", EndpointProtocol.Http)]
    [InlineData("2.0", EndpointProtocol.Http)]
    [InlineData("1.1", EndpointProtocol.H2C)]
    [InlineData("2.0", EndpointProtocol.H2C)]
    public async Task WebSocket_EchoesBigMessagesAndOutlivesTheIdleTimeout(string version, EndpointProtocol protocol)
    {
        await using var service = await TestService.StartAsync(protocol == EndpointProtocol.Http ? HttpProtocols.Http1 : HttpProtocols.Http2, EchoAsync);
        using var observed = Observed.Create();
        var time = new TestClock();
        await using var server = await ProxyTestServer.StartAsync(new ProxyOptions { IdleTimeout = TimeSpan.FromSeconds(1) }, observed.Observer, time: time);
        await server.AddAsync("ws", protocol, ProxyTestServer.To(service.Port));
        using var invoker = new HttpMessageInvoker(new SocketsHttpHandler());
        using var socket = Create("ws", version);
        socket.Options.AddSubProtocol("chat");

        await socket.ConnectAsync(new Uri($"ws://127.0.0.1:{server.Url.Port}/"), invoker, Cancel);
        Assert.Equal("chat", socket.SubProtocol);
        time.Advance(TimeSpan.FromSeconds(2));

        var message = new byte[1024 * 1024];
        new Random(1).NextBytes(message);
        var sending = socket.SendAsync(message, WebSocketMessageType.Binary, endOfMessage: true, Cancel);
        var echoed = await ReceiveAsync(socket, Cancel);
        await sending;

        Assert.True(message.AsSpan().SequenceEqual(echoed));
        await socket.CloseAsync((WebSocketCloseStatus)4001, "bye", Cancel);
        Assert.Equal(((WebSocketCloseStatus)4001, "bye"), (socket.CloseStatus, socket.CloseStatusDescription));
    }

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task WebSocket_SilentForTooLong_Ends(string version)
    {
        await using var service = await TestService.StartAsync(HttpProtocols.Http1, EchoAsync);
        await using var server = await ProxyTestServer.StartAsync(new ProxyOptions { StreamIdleTimeout = TimeSpan.FromSeconds(3) });
        await server.AddAsync("ws", EndpointProtocol.Http, ProxyTestServer.To(service.Port));
        using var invoker = new HttpMessageInvoker(new SocketsHttpHandler());
        using var socket = Create("ws", version);

        await socket.ConnectAsync(new Uri($"ws://127.0.0.1:{server.Url.Port}/"), invoker, Cancel);

        await Assert.ThrowsAsync<WebSocketException>(() => socket.ReceiveAsync(new byte[1], Cancel).WaitAsync(TimeSpan.FromSeconds(30), PacedClock.Shared, Cancel));
    }

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task WebSocket_ServiceRefuses_ClientGetsItsAnswer(string version)
    {
        await using var service = await TestService.StartAsync(HttpProtocols.Http1, context =>
        {
            context.Response.StatusCode = 418;
            return context.Response.WriteAsync("no");
        });
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("ws", EndpointProtocol.Http, ProxyTestServer.To(service.Port));
        using var invoker = new HttpMessageInvoker(new SocketsHttpHandler());
        using var socket = Create("ws", version);
        socket.Options.CollectHttpResponseDetails = true;

        await Assert.ThrowsAsync<WebSocketException>(() => socket.ConnectAsync(new Uri($"ws://127.0.0.1:{server.Url.Port}/"), invoker, Cancel));

        Assert.Equal(418, (int)socket.HttpStatusCode);
    }

    [Fact]
    public async Task WebSocket_ServiceAcceptsWithAWrongKey_IsUpstreamProtocolError()
    {
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("ws", EndpointProtocol.Http, ProxyTestServer.Script(
            "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: AAAA\r\n\r\n"));
        using var invoker = new HttpMessageInvoker(new SocketsHttpHandler());
        using var socket = Create("ws", "2.0");
        socket.Options.CollectHttpResponseDetails = true;

        await Assert.ThrowsAsync<WebSocketException>(() => socket.ConnectAsync(new Uri($"ws://127.0.0.1:{server.Url.Port}/"), invoker, Cancel));

        Assert.Equal(HttpStatusCode.BadGateway, socket.HttpStatusCode);
        Assert.Equal("upstream_protocol_error", Assert.Single(socket.HttpResponseHeaders!["x-pico-error"]));
    }

    [Fact]
    public async Task WebSocket_OfAGatewayThatKeepsItsClientsKey_HasOnlyThatKey_AndGetsTheAnswerToIt()
    {
        await using var service = await TestService.StartAsync(HttpProtocols.Http1, EchoAsync);
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("ws", EndpointProtocol.Http, ProxyTestServer.To(service.Port));
        using var invoker = new HttpMessageInvoker(new SocketsHttpHandler());
        using var socket = Create("ws", "2.0");
        socket.Options.CollectHttpResponseDetails = true;
        socket.Options.SetRequestHeader("Sec-WebSocket-Key", "dGhlIHNhbXBsZSBub25jZQ=="); // the example of RFC 6455 1.3

        await socket.ConnectAsync(new Uri($"ws://127.0.0.1:{server.Url.Port}/"), invoker, Cancel);

        Assert.Equal("s3pPLMBiTxaQ9kYGzzhZRbK+xOo=", Assert.Single(socket.HttpResponseHeaders!["Sec-WebSocket-Accept"]));
    }

    [Fact]
    public async Task WebSocket_ServiceAnswers200_IsNotTakenForAccepted()
    {
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("ws", EndpointProtocol.Http, ProxyTestServer.Script("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nno"));
        using var invoker = new HttpMessageInvoker(new SocketsHttpHandler());
        using var socket = Create("ws", "2.0");
        socket.Options.CollectHttpResponseDetails = true;

        await Assert.ThrowsAsync<WebSocketException>(() => socket.ConnectAsync(new Uri($"ws://127.0.0.1:{server.Url.Port}/"), invoker, Cancel));

        Assert.Equal(HttpStatusCode.BadGateway, socket.HttpStatusCode);
    }

    [Fact]
    public async Task UpgradeRequired_OfAService_SaysWhatToUpgradeToAndKeepsTheConnection()
    {
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("a", EndpointProtocol.Http, async stream =>
        {
            while (true)
            {
                await ProxyTestServer.ReadHeadAsync(stream);
                await stream.WriteAsync("HTTP/1.1 426 Upgrade Required\r\nUpgrade: x, y\r\nConnection: Upgrade\r\nContent-Length: 0\r\n\r\n"u8.ToArray());
            }
        });

        var answers = await server.AskAsync("GET / HTTP/1.1\r\nHost: a.example.com\r\n\r\nGET / HTTP/1.1\r\nHost: a.example.com\r\nConnection: close\r\n\r\n");

        Assert.Equal(2, answers.Split("HTTP/1.1 426 ").Length - 1);
        Assert.Equal(2, answers.Split("\r\nUpgrade: x, y\r\n").Length - 1);
        Assert.Equal(2, answers.Split("\r\nConnection: Upgrade").Length - 1);
        using var client = server.CreateClient("a", HttpVersion.Version20);
        using var answer = await client.GetAsync("/", Cancel);
        Assert.Equal(HttpStatusCode.UpgradeRequired, answer.StatusCode);
        Assert.False(answer.Headers.Contains("Upgrade"));
    }

    [Theory]
    [InlineData("GET / HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: x", "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\nhalf")]
    [InlineData("GET / HTTP/1.0", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n")]
    public async Task WhatEndsWithItsConnection_IsResetWhenTheServiceBreaksIt(string request, string response)
    {
        await using var server = await ProxyTestServer.StartAsync();
        var taken = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await server.AddAsync("a", EndpointProtocol.Http, async stream =>
        {
            await ProxyTestServer.Script(response)(stream);
            await taken.Task;
            stream.Abort(StreamError.ServiceReset);
        });
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, server.Url.Port, Cancel);
        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(request + "\r\nHost: a.example.com\r\n\r\n"), Cancel);
        var got = "";
        var buffer = new byte[1024];
        while (!got.EndsWith("half", StringComparison.Ordinal))
            got += Encoding.ASCII.GetString(buffer, 0, await client.GetStream().ReadAsync(buffer, Cancel).AsTask().WaitAsync(Patience, PacedClock.Shared, Cancel));

        taken.SetResult();

        await Assert.ThrowsAsync<IOException>(() => client.GetStream().ReadAsync(buffer, Cancel).AsTask().WaitAsync(Patience, PacedClock.Shared, Cancel));
    }

    private static ClientWebSocket Create(string endpointId, string version)
    {
        var socket = new ClientWebSocket();
        socket.Options.HttpVersion = new Version(version);
        socket.Options.HttpVersionPolicy = HttpVersionPolicy.RequestVersionExact;
        socket.Options.KeepAliveInterval = TimeSpan.Zero;
        socket.Options.SetRequestHeader("x-pico-endpoint", endpointId);
        return socket;
    }

    private static async Task EchoAsync(HttpContext context)
    {
        using var socket = await context.WebSockets.AcceptWebSocketAsync(
            new WebSocketAcceptContext { SubProtocol = context.WebSockets.WebSocketRequestedProtocols.FirstOrDefault(), KeepAliveInterval = TimeSpan.Zero });
        var buffer = new byte[64 * 1024];
        while (true)
        {
            var received = await socket.ReceiveAsync(buffer, CancellationToken.None);
            if (received.MessageType == WebSocketMessageType.Close)
            {
                await socket.CloseAsync(received.CloseStatus!.Value, received.CloseStatusDescription, CancellationToken.None);
                return;
            }

            await socket.SendAsync(buffer.AsMemory(0, received.Count), received.MessageType, received.EndOfMessage, CancellationToken.None);
        }
    }

    private static async Task<byte[]> ReceiveAsync(ClientWebSocket socket, CancellationToken cancel)
    {
        using var message = new MemoryStream();
        var buffer = new byte[64 * 1024];
        while (true)
        {
            var received = await socket.ReceiveAsync(buffer, cancel);
            message.Write(buffer, 0, received.Count);
            if (received.EndOfMessage)
                return message.ToArray();
        }
    }
}
