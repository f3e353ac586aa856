using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Pico.Benchmarks.Scale.Controller;

/// <summary>Answers the controller's checks in place of healthy agents. The pods of one application share a loopback address.</summary>
internal sealed class AgentStatusPorts : IAsyncDisposable
{
    /// <summary>How many applications can have agents.</summary>
    public const int Applications = 250;

    private readonly WebApplication _web;
    private int _checks;

    /// <summary>Does not listen yet.</summary>
    public AgentStatusPorts()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseUrls([.. Enumerable.Range(0, Applications).Select(app => $"http://{AddressOf(app)}:{Port}")]);
        _web = builder.Build();
        _web.Run(AnswerAsync);
    }

    /// <summary>The port at each address.</summary>
    public int Port { get; } = Ports.Free();

    /// <summary>How many checks it has answered.</summary>
    public int Checks => Volatile.Read(ref _checks);

    /// <summary>The address of the agents that serve the endpoint <c>app-</c><paramref name="app"/>.</summary>
    public static IPAddress AddressOf(int app) => new([127, 1, (byte)app, 1]);

    /// <summary>Starts to listen.</summary>
    public Task StartAsync(CancellationToken cancellationToken) => _web.StartAsync(cancellationToken);

    public ValueTask DisposeAsync() => _web.DisposeAsync();

    private Task AnswerAsync(HttpContext context)
    {
        Interlocked.Increment(ref _checks);
        var app = context.Connection.LocalIpAddress!.GetAddressBytes()[2];
        var page = $$"""
            {"ready": true, "endpoints": [{"id": "app-{{app}}", "protocol": "Http", "target": "http://localhost:8080", "healthy": true, "registered": 2}],
             "tunnels": [{"node": "a", "registered": 1, "refused": {} }, {"node": "b", "registered": 1, "refused": {} }]}
            """;
        return context.Response.WriteAsync(page, context.RequestAborted);
    }
}
