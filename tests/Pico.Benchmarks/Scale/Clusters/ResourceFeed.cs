using System.Text.Json;
using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Pico.Benchmarks.Scale.Clusters;

/// <summary>Stands in for the Kubernetes API of one server. Every list is empty, and the watch of PicoWorkloadClusters brings what is applied.</summary>
internal sealed class ResourceFeed : IAsyncDisposable
{
    /// <summary>The name of the first resource.</summary>
    public const string FirstName = "store-2";

    private static readonly string[] ItemNames = ["db", "kube", "metrics", "web"];

    private readonly Channel<string> _events = Channel.CreateUnbounded<string>();
    private readonly WebApplication _web;
    private int _version = 1;

    /// <summary>Does not listen yet.</summary>
    public ResourceFeed()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        _web = builder.Build();
        _web.Run(AnswerAsync);
    }

    /// <summary>The key set of the server's own cluster.</summary>
    public string OwnKeys { get; init; } = "";

    /// <summary>True if each resource has four items in place of the rule for its prefix. Only <c>web</c> is public.</summary>
    public bool HasItems { get; init; }

    /// <summary>Starts to listen, and writes a kubeconfig to <paramref name="path"/>.</summary>
    public async Task StartAsync(string path, CancellationToken cancellationToken)
    {
        await _web.StartAsync(cancellationToken);
        var config = $$$"""
            {"apiVersion": "v1", "kind": "Config", "current-context": "bench",
             "clusters": [{"name": "bench", "cluster": {"server": "{{{_web.Urls.First()}}}"}}],
             "users": [{"name": "bench", "user": {"token": "none"}}],
             "contexts": [{"name": "bench", "context": {"cluster": "bench", "user": "bench", "namespace": "pico"}}]}
            """;
        await File.WriteAllTextAsync(path, config, cancellationToken);
    }

    /// <summary>Creates one more resource.</summary>
    public void Add(string jwks)
    {
        var name = $"store-{++_version}";
        var metadata = new { name, @namespace = "pico", uid = Guid.NewGuid(), generation = 1, resourceVersion = $"{_version}" };
        var endpoints = ItemNames.Select(item => new { name = item, @namespace = "shop", clients = new[] { "shop/web" }, @public = item == "web" });
        object spec = HasItems
            ? new { jwks, endpoints, namespaces = new { shop = new[] { "catalog" } } }
            : new { jwks, namespaces = new { shop = new[] { $"{name}-*", "catalog" } } };
        _events.Writer.TryWrite(JsonSerializer.Serialize(new { type = "ADDED", @object = new { metadata, spec } }));
    }

    public ValueTask DisposeAsync() => _web.DisposeAsync();

    private async Task AnswerAsync(HttpContext context)
    {
        var aborted = context.RequestAborted;
        if (!context.Request.Query.ContainsKey("watch"))
        {
            var isForKeys = context.Request.Path == "/openid/v1/jwks";
            await context.Response.WriteAsync(isForKeys ? OwnKeys : """{"metadata": {"resourceVersion": "1"}, "items": []}""", aborted);
            return;
        }

        await context.Response.Body.FlushAsync(aborted);
        var events = $"{context.Request.Path}".EndsWith("/picoworkloadclusters", StringComparison.Ordinal) ? _events : Channel.CreateUnbounded<string>();
        _ = int.TryParse(context.Request.Query["timeoutSeconds"], out var seconds);
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(seconds), TimeProvider.System);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, aborted);
        try
        {
            await foreach (var line in events.Reader.ReadAllAsync(end.Token))
                await context.Response.WriteAsync($"{line}\n", aborted);
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            // A server takes a watch that does not end in time for a dead connection.
        }
    }
}
