using System.Collections.Concurrent;
using System.Net;
using System.Net.WebSockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Pico.Benchmarks.Load;
using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Distance;

/// <summary>The customer's services: echoes, gRPC, and HTTP that sends a body of any size, reads one, or leaves it unread.</summary>
internal sealed class SiteService : IAsyncDisposable
{
    public const int HttpPort = 80;
    public const int EchoPort = 7;
    public const int GrpcPort = 5000;
    public const string Unread = "/unread";

    private const int SmallBuffer = 64 * 1024;

    private readonly WebApplication _app;
    private readonly ConcurrentDictionary<string, long> _receivedBytes = [];
    private readonly ConcurrentDictionary<string, int> _posts = [];

    public SiteService(NetworkSpace site)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Logging.ClearProviders();
        builder.Services.AddSingleton<IHostLifetime, NoSignals>();
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.Limits.MaxRequestBodySize = null;
            kestrel.Limits.MinRequestBodyDataRate = null;
            kestrel.Limits.MinResponseDataRate = null;
            kestrel.Limits.KeepAliveTimeout = TimeSpan.FromMinutes(15);
            kestrel.Listen(IPAddress.Any, HttpPort);
            kestrel.Listen(IPAddress.Any, GrpcPort, listen => listen.Protocols = HttpProtocols.Http2);
            kestrel.Listen(IPAddress.Any, EchoPort, listen => listen.Run(echo => echo.Transport.Input.CopyToAsync(echo.Transport.Output)));
        });
        builder.WebHost.UseSockets(sockets => sockets.CreateBoundListenSocket = address =>
        {
            var socket = site.NewSocket();
            socket.Bind(address);
            return socket;
        });
        _app = builder.Build();
        _app.UseWebSockets().Run(AnswerAsync);
    }

    /// <summary>How much of all uploads to <paramref name="path"/> it has read.</summary>
    public long ReceivedBytes(string path) => _receivedBytes.GetValueOrDefault(path);

    /// <summary>How many uploads to <paramref name="path"/> have begun.</summary>
    public int PostsTo(string path) => _posts.GetValueOrDefault(path);

    public Task StartAsync(CancellationToken cancellationToken) => _app.StartAsync(cancellationToken);

    public async ValueTask DisposeAsync()
    {
        await _app.StopAsync(new CancellationToken(canceled: true));
        await _app.DisposeAsync();
    }

    private static async Task EchoWebSocketAsync(HttpContext context)
    {
        using var socket = await context.WebSockets.AcceptWebSocketAsync();
        var buffer = new byte[SmallBuffer].AsMemory();
        while (await socket.ReceiveAsync(buffer, context.RequestAborted) is { MessageType: not WebSocketMessageType.Close } part)
            await socket.SendAsync(buffer[..part.Count], part.MessageType, part.EndOfMessage, context.RequestAborted);
    }

    /// <summary>Reads the request, and answers with as many bytes as the path says. In gRPC, five zeros are an empty message.</summary>
    private static async Task AnswerCallAsync(HttpContext context)
    {
        await context.Request.Body.CopyToAsync(Stream.Null, context.RequestAborted);
        using var answer = new Zeros(long.Parse(context.Request.Path.Value.AsSpan(1)));
        context.Response.ContentType = GrpcMessage.ContentType;
        await answer.CopyToAsync(context.Response.Body, context.RequestAborted);
        context.Response.AppendTrailer("grpc-status", "0");
    }

    private async Task AnswerAsync(HttpContext context)
    {
        if (context.WebSockets.IsWebSocketRequest)
        {
            await EchoWebSocketAsync(context);
        }
        else if (context.Request.Path == Unread)
        {
            // Otherwise the kernel would read megabytes in the service's place.
            context.Features.GetRequiredFeature<IConnectionSocketFeature>().Socket.ReceiveBufferSize = SmallBuffer;
            // Only this timer holds a connection that nobody reads. Without one the garbage collector would close its socket.
            await Task.Delay(TimeSpan.FromHours(1), TimeProvider.System, context.RequestAborted);
        }
        else if (context.Request.ContentType == GrpcMessage.ContentType)
        {
            await AnswerCallAsync(context);
        }
        else if (HttpMethods.IsPost(context.Request.Method))
        {
            _posts.AddOrUpdate(context.Request.Path.Value!, 1, static (_, count) => count + 1);
            var buffer = new byte[SmallBuffer];
            for (int read; (read = await context.Request.Body.ReadAsync(buffer, context.RequestAborted)) > 0;)
                _receivedBytes.AddOrUpdate(context.Request.Path.Value!, static (_, more) => more, static (_, sum, more) => sum + more, (long)read);
        }
        else
        {
            using var body = new Zeros(long.Parse(context.Request.Path.Value.AsSpan(1)));
            context.Response.ContentLength = body.Headers.ContentLength;
            await body.CopyToAsync(context.Response.Body, context.RequestAborted);
        }
    }

    /// <summary>Leaves Ctrl-C to the benchmark.</summary>
    private sealed class NoSignals : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
