using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Extensions;

namespace Pico.Tests.Fixtures.Kubernetes;

/// <summary>A <see cref="FakeApiServer"/> on a port of loopback, and a kubeconfig file that leads there.</summary>
internal sealed class FakeApiPort : IAsyncDisposable
{
    private readonly WebApplication _web;

    private FakeApiPort(WebApplication web, string kubeConfig) => (_web, KubeConfig) = (web, kubeConfig);

    /// <summary>The kubeconfig's content; its context is in the namespace <c>pico</c>.</summary>
    public string KubeConfig { get; }

    /// <summary>Where it listens.</summary>
    public string Url => _web.Urls.First();

    public static async Task<FakeApiPort> StartAsync(FakeApiServer api)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        var web = builder.Build();
        var invoker = new HttpMessageInvoker(api, disposeHandler: false);
        web.Run(async context =>
        {
            using var request = new HttpRequestMessage(new HttpMethod(context.Request.Method), context.Request.GetEncodedUrl());
            if (context.Request.ContentLength > 0)
                request.Content = new StreamContent(context.Request.Body);
            using var response = await invoker.SendAsync(request, context.RequestAborted);
            context.Response.StatusCode = (int)response.StatusCode;
            context.Response.ContentType = response.Content.Headers.ContentType?.MediaType;
            await context.Response.StartAsync();
            await CopyUntilTimeoutAsync(await response.Content.ReadAsStreamAsync(context.RequestAborted), context);
        });
        await web.StartAsync(TestContext.Current.CancellationToken);
        return new FakeApiPort(web, $$$"""
            {"apiVersion": "v1", "kind": "Config", "current-context": "test",
             "clusters": [{"name": "test", "cluster": {"server": "{{{web.Urls.First()}}}"}}],
             "users": [{"name": "test", "user": {"token": "secret"}}],
             "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test", "namespace": "pico"}}]}
            """);
    }

    public ValueTask DisposeAsync() => _web.DisposeAsync();

    // A client takes a watch that outlasts its timeoutSeconds for a dead connection.
    private static async Task CopyUntilTimeoutAsync(Stream body, HttpContext context)
    {
        var duration = int.TryParse(context.Request.Query["timeoutSeconds"], out var seconds) ? TimeSpan.FromSeconds(seconds) : Timeout.InfiniteTimeSpan;
#pragma warning disable RS0030 // the client may be another process, which has the system's clock
        using var timeout = new CancellationTokenSource(duration, TimeProvider.System);
#pragma warning restore RS0030
        using var end = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, context.RequestAborted);
        var buffer = new byte[16 * 1024];
        try
        {
            while (await body.ReadAsync(buffer, end.Token) is > 0 and var count)
                await context.Response.Body.WriteAsync(buffer.AsMemory(0, count), context.RequestAborted);
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            // The watch ends in order.
        }
    }
}
