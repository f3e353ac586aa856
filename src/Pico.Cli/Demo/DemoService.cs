using System.Net;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Pico.Agent.Endpoints;
using Pico.Core.Net;

namespace Pico.Cli.Demo;

/// <summary>A small service on a free loopback port.</summary>
internal sealed class DemoService : IAsyncDisposable
{
    private readonly WebApplication _app;

    private DemoService(WebApplication app, int port)
    {
        _app = app;
        Address = new IPEndPoint(Loopback.Address, port);
    }

    public IPEndPoint Address { get; }

    /// <summary>Starts an HTTP service, which tells what it was sent.</summary>
    public static Task<DemoService> StartAsync(CancellationToken cancellationToken) => StartAsync(_ => { }, cancellationToken);

    /// <summary>Starts the <see cref="DemoTcpService"/>.</summary>
    public static Task<DemoService> StartTcpAsync(CancellationToken cancellationToken) =>
        StartAsync(listen => listen.Run(DemoTcpService.AnswerAsync), cancellationToken);

    /// <summary>The service as an agent's endpoint.</summary>
    public EndpointSpec As(string endpointId) => new() { Id = endpointId, Target = new ServiceTarget($"{Address.Address}", Address.Port) };

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    private static async Task<DemoService> StartAsync(Action<ListenOptions> configure, CancellationToken cancellationToken)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(Loopback.Address, 0, configure));
        var app = builder.Build();
        app.Run(AnswerAsync);
        await app.StartAsync(cancellationToken);
        var address = app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.Single();
        return new DemoService(app, new Uri(address).Port);
    }

    private static Task AnswerAsync(HttpContext context)
    {
        var request = context.Request;
        var text = new StringBuilder($"Hello from the demo service. You sent: {request.Method} {request.Path}{request.QueryString}\n");
        foreach (var (name, value) in request.Headers)
            text.Append($"  {name}: {value}\n");
        context.Response.ContentType = "text/plain; charset=utf-8";
        return context.Response.WriteAsync(text.ToString(), context.RequestAborted);
    }
}
