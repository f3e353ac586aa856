using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Pico.IntegrationTests.WorkloadClusters;

/// <summary>A ServiceAccount issuer that publishes its discovery document and its keys over HTTPS, as a cloud does.</summary>
internal sealed class TestIssuer(WebApplication app) : IAsyncDisposable
{
    /// <summary>The <c>iss</c> of its tokens.</summary>
    public string Url => $"{app.Urls.First()}/id/1";

    /// <summary>The URL of its key set.</summary>
    public string KeysUrl => $"{Url}/keys";

    /// <summary>Its key set. While this is null, that URL answers 503.</summary>
    public string? Jwks { get; set; }

    /// <summary>The names of all request headers that it has received.</summary>
    public ConcurrentBag<string> HeaderNames { get; } = [];

    public static async Task<TestIssuer> StartAsync(CertificateFiles files)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        var certificate = X509Certificate2.CreateFromPemFile(files.Certificate, files.Key);
        builder.WebHost.UseKestrelHttpsConfiguration().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, port => port.UseHttps(certificate)));
        var web = builder.Build();
        var issuer = new TestIssuer(web);
        web.Run(issuer.AnswerAsync);
        await web.StartAsync(TestContext.Current.CancellationToken);
        return issuer;
    }

    public Task StopAsync() => app.StopAsync(TestContext.Current.CancellationToken);

    public ValueTask DisposeAsync() => app.DisposeAsync();

    private Task AnswerAsync(HttpContext context)
    {
        foreach (var name in context.Request.Headers.Keys)
            HeaderNames.Add(name);
        var body = context.Request.Path.Value switch
        {
            "/id/1/.well-known/openid-configuration" => $$"""{"issuer": "{{Url}}", "jwks_uri": "{{KeysUrl}}"}""",
            "/id/1/keys" => Jwks,
            _ => null,
        };
        context.Response.StatusCode = body is null ? StatusCodes.Status503ServiceUnavailable : StatusCodes.Status200OK;
        return context.Response.WriteAsync(body ?? "", context.RequestAborted);
    }
}
