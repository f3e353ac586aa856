using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using WebService = Pico.Tests.Fixtures.Proxy.TestService;

namespace Pico.Tests.Fixtures.Server;

/// <summary>A customer's web service. It answers with its name, and for <c>/endless</c> it never ends that answer.</summary>
internal sealed class Wiki : IAsyncDisposable
{
    private WebService _service = null!;

    /// <summary>What it has seen of each request: its connection, and its headers as lines.</summary>
    public ConcurrentQueue<(string Connection, string Head)> Requests { get; } = new();

    public string Address => $"127.0.0.1:{_service.Port}";

    public static async Task<Wiki> StartAsync(string name, HttpProtocols protocols = HttpProtocols.Http1)
    {
        var wiki = new Wiki();
        wiki._service = await WebService.StartAsync(protocols, async context =>
        {
            wiki.Requests.Enqueue((context.Connection.Id, string.Concat(context.Request.Headers.Select(field => $"{field.Key}: {field.Value}\n"))));
            await context.Request.Body.CopyToAsync(Stream.Null);
            var isEndless = context.Request.Path == "/endless";
            context.Response.ContentLength = isEndless ? long.MaxValue : name.Length;
            await context.Response.WriteAsync(name);
            await Task.Delay(isEndless ? Timeout.InfiniteTimeSpan : TimeSpan.Zero, PacedClock.Shared, context.RequestAborted);
        });
        return wiki;
    }

    public ValueTask DisposeAsync() => _service.DisposeAsync();
}
