using System.Globalization;
using System.Net.WebSockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Customers;

/// <summary>Something that a client holds open to a service of <see cref="MapService"/>, or to one that echoes.</summary>
internal sealed class OpenSession(string kind, Func<CancellationToken, Task<bool>> pass, IDisposable owner) : IDisposable
{
    public const string KeptConnection = "a kept connection";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    public string Kind => kind;

    /// <summary>Answers at <c>/</c>, echoes at <c>/socket</c>, and tells the time without end at <c>/running</c>.</summary>
    public static void MapService(WebApplication app)
    {
        app.UseWebSockets();
        app.MapGet("/", () => Results.Bytes("ok"u8.ToArray()));
        app.Map("/socket", async context =>
        {
            using var socket = await context.WebSockets.AcceptWebSocketAsync();
            var buffer = new byte[1];
            while ((await socket.ReceiveAsync(buffer, context.RequestAborted)).Count > 0)
                await socket.SendAsync(buffer, WebSocketMessageType.Binary, endOfMessage: true, context.RequestAborted);
        });
        app.MapGet("/running", async context =>
        {
            using var ticks = new PeriodicTimer(TimeSpan.FromMilliseconds(500), TimeProvider.System);
            do
                await context.Response.WriteAsync($"{TimeProvider.System.GetTimestamp()}\n");
            while (await ticks.WaitForNextTickAsync(context.RequestAborted));
        });
    }

    /// <summary>A TCP session; by CONNECT if it has a <paramref name="destination"/>.</summary>
    public static async Task<OpenSession> TcpAsync(int port, string? destination = null)
    {
        var connection = await RawConnection.ConnectAsync(new($"tcp://127.0.0.1:{port}"));
        if (destination is not null)
        {
            await connection.SendAsync($"CONNECT {destination} HTTP/1.1\r\n\r\n");
            await connection.ReadHeadAsync();
        }

        return new("TCP", EchoAsync, new Closer(connection));

        async Task<bool> EchoAsync(CancellationToken _)
        {
            await connection.SendAsync("x");
            return await connection.ReadTextAsync(1) == "x";
        }
    }

    /// <summary>A WebSocket, a running response in each version of HTTP, and a kept connection.</summary>
    public static Task<OpenSession[]> HttpAsync(int port, string endpoint) =>
        Task.WhenAll(WebSocketAsync(port, endpoint), RunningAsync(port, endpoint, new(1, 1)), RunningAsync(port, endpoint, new(2, 0)), KeptAsync(port, endpoint));

    /// <summary>True if something that is sent from now on arrives. A session that neither passes it nor ends fails the test.</summary>
    public async Task<bool> PassesAsync()
    {
        using var deadline = Deadline.After(Patience);
        try
        {
            return await pass(deadline.Token);
        }
        catch (Exception e) when (e is IOException or WebSocketException)
        {
            return false;
        }
    }

    public void Dispose() => owner.Dispose();

    /// <summary>A WebSocket, over HTTP/1.1 unless another <paramref name="version"/> is given.</summary>
    public static async Task<OpenSession> WebSocketAsync(int port, string endpoint, Version? version = null)
    {
        var socket = new ClientWebSocket { Options = { HttpVersion = version ?? new(1, 1), HttpVersionPolicy = HttpVersionPolicy.RequestVersionExact } };
        using var invoker = new HttpMessageInvoker(new SocketsHttpHandler { UseProxy = false });
        socket.Options.SetRequestHeader("x-pico-endpoint", endpoint);
        using var deadline = Deadline.After(Patience);
        await socket.ConnectAsync(new($"ws://127.0.0.1:{port}/socket"), invoker, deadline.Token);
        return new("a WebSocket", EchoAsync, socket);

        async Task<bool> EchoAsync(CancellationToken token)
        {
            await socket.SendAsync(new byte[1], WebSocketMessageType.Binary, endOfMessage: true, token);
            return (await socket.ReceiveAsync(new byte[1], token)).Count == 1;
        }
    }

    private static async Task<OpenSession> RunningAsync(int port, string endpoint, Version version)
    {
        var http = new HttpClient(new SocketsHttpHandler { UseProxy = false })
        {
            DefaultRequestVersion = version,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
            DefaultRequestHeaders = { { "x-pico-endpoint", endpoint } },
        };
        var body = new StreamReader(await http.GetStreamAsync($"http://127.0.0.1:{port}/running"));
        return new($"a running response of HTTP/{version}", ReadToNowAsync, http);

        async Task<bool> ReadToNowAsync(CancellationToken token)
        {
            var now = TimeProvider.System.GetTimestamp();
            while (await body.ReadLineAsync(token) is { } line)
            {
                if (long.Parse(line, CultureInfo.InvariantCulture) > now)
                    return true;
            }

            return false;
        }
    }

    private static async Task<OpenSession> KeptAsync(int port, string endpoint)
    {
        var connection = await RawConnection.ConnectAsync(new($"tcp://127.0.0.1:{port}"));
        // The server closes a connection whose first request is late.
        Assert.True(await AskAsync(CancellationToken.None), $"{endpoint} has not answered the first request.");
        return new(KeptConnection, AskAsync, new Closer(connection));

        async Task<bool> AskAsync(CancellationToken _)
        {
            await connection.SendAsync($"GET / HTTP/1.1\r\nHost: test\r\nx-pico-endpoint: {endpoint}\r\n\r\n");
            return (await connection.ReadHeadAsync()).StartsWith("HTTP/1.1 200", StringComparison.Ordinal) && await connection.ReadTextAsync(2) == "ok";
        }
    }

    private sealed class Closer(RawConnection connection) : IDisposable
    {
        public void Dispose() => connection.Reset();
    }
}
