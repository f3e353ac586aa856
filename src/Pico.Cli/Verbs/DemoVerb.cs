using System.Net;
using Microsoft.Extensions.Logging;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.AgentCommands.Logs;
using Pico.Cli.Demo;
using Pico.Cli.Settings;
using Pico.Configuration.Commands;
using Pico.Options;
using Pico.Server.Errors;
using Pico.Server.Hosting;
using Pico.Tunnel.Protocol;

namespace Pico.Cli.Verbs;

/// <summary><c>pico demo</c>: server, agent and a small service in one process, on loopback.</summary>
internal static class DemoVerb
{
    private const string EndpointId = "demo";

    /// <summary>The log category that warns of an upstream port without tokens. The demo has no keys, so it logs nothing else.</summary>
    private const string TokenWarnings = "Pico.Server.Auth.AuthGates";

    public static Verb Create() => new Verb<DemoSettings>(
        new VerbText
        {
            Name = "demo",
            Summary = "Try it out: a server, an agent and a small service on this machine.",
            Details =
                "Runs a server, an agent and a small service (the endpoint demo) in one process on loopback. Shows one request through the "
                + "tunnel, then runs until Ctrl-C.",
            Examples =
            [
                ("On the default ports", "pico demo"),
                ("Then, in another terminal", "curl -H \"x-pico-endpoint: demo\" localhost:8000"),
                ("When port 8000 is taken", "pico demo --proxy.bind-addr localhost:9000"),
            ],
            Docs = "README.md, docs/concepts.md",
        },
        () => DemoSettings.Definitions,
        RunAsync);

    private static async Task<int> RunAsync(DemoSettings settings, VerbContext context)
    {
        var levels = new LogLevels(settings.Log.Level, TimeProvider.System);
        // Only for the demo: a real server on loopback often stands behind a proxy that the world reaches.
        if (BindAddress.TryParse(settings.Server.Upstream.BindAddress, out var upstream) && IPAddress.IsLoopback(upstream.EndPoint.Address))
            levels.Set(TokenWarnings, LogLevel.None, duration: null);
        using var loggers = Logging.Start(settings.Log, levels, context);
        try
        {
            await using var server = new PicoServer(settings.Server, loggers, TimeProvider.System);
            await server.StartAsync(context.Stopping);
            await using var service = await DemoService.StartAsync(context.Stopping);
            await using var agent = new PicoAgent(Serve(service.Port, DemoHints.Reachable(server.UpstreamAddress)), loggers, TimeProvider.System);
            await context.Out.WriteLineAsync(
                $"server   clients {server.ProxyAddress}, agents {server.UpstreamAddress}, admin {server.AdminAddress}\nservice  127.0.0.1:{service.Port}\nagent    serves the endpoint {EndpointId}\n");
            using var stopAgent = CancellationTokenSource.CreateLinkedTokenSource(context.Stopping);
            var running = agent.RunAsync(stopAgent.Token);
            try
            {
                await agent.WhenReady.WaitAsync(context.Stopping);
                await SendAsync(DemoHints.Reachable(server.ProxyAddress), context);
                await context.Out.WriteLineAsync(DemoHints.For(EndpointId, server.ProxyAddress, server.UpstreamAddress, server.AdminAddress));
                await context.WaitForStopAsync();
            }
            finally
            {
                // The agent leaves first, so that the server has nothing left to wait for.
                await stopAgent.CancelAsync();
                await running;
                await server.StopAsync(CancellationToken.None);
            }

            await context.Out.WriteLineAsync("Stopped.");
            return ExitCode.Clean;
        }
        catch (ServerStartException e)
        {
            return context.Fail(e.Message);
        }
    }

    private static AgentOptions Serve(int port, IPEndPoint server) => new()
    {
        Endpoints = [new EndpointSpec { Id = EndpointId, Protocol = EndpointProtocol.Http, Host = "127.0.0.1", Port = port }],
        Servers = [new Uri($"ws://{server}")],
        // There is one node.
        Connections = 1,
        GracePeriod = TimeSpan.FromSeconds(5),
    };

    private static async Task SendAsync(IPEndPoint proxy, VerbContext context)
    {
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(10) };
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{proxy}/hello");
        request.Headers.Add("x-pico-endpoint", EndpointId);
        using var response = await client.SendAsync(request, context.Stopping);
        var body = await response.Content.ReadAsStringAsync(context.Stopping);
        await context.Out.WriteLineAsync($"GET /hello through the tunnel: {(int)response.StatusCode} {response.ReasonPhrase}\n{body}");
    }
}
