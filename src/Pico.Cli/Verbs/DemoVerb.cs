using System.Net;
using Microsoft.Extensions.Logging;
using Pico.Agent;
using Pico.Agent.ClientPorts;
using Pico.AgentCommands.Logs;
using Pico.Cli.Demo;
using Pico.Cli.Settings;
using Pico.Configuration.Commands;
using Pico.Core;
using Pico.Core.Net;
using Pico.Server.Errors;

namespace Pico.Cli.Verbs;

/// <summary><c>pico demo</c>: a server, a customer with a TCP service, <c>forward</c>, and an agent with an HTTP service, in one process on loopback.</summary>
internal static class DemoVerb
{
    private const string EndpointId = "demo";

    /// <summary>The log category that warns of an upstream port without tokens. The demo has no keys, so it logs nothing else.</summary>
    private const string TokenWarnings = "Pico.Server.Auth.AuthGates";

    /// <summary>The log category that warns of a TCP endpoint which needs no token.</summary>
    private const string OpenEndpointWarnings = "Pico.Server.Tcp.Forward.OpenEndpointWarning";

    public static Verb Create() => new Verb<DemoSettings>(
        new VerbText
        {
            Name = "demo",
            Summary = "Try it out: a server, a small service and a customer on this host.",
            Details =
                "A client reaches customer acme's TCP service through 'pico forward' and keeps its connection while the server restarts. "
                + "A request then reaches the HTTP endpoint 'demo'. Everything runs in one process on loopback until Ctrl-C.",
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
        if (IsOnLoopback(settings.Server.Upstream.BindAddress))
            levels.Set(TokenWarnings, LogLevel.None, duration: null);
        if (IsOnLoopback(settings.Server.Proxy.BindAddress))
            levels.Set(OpenEndpointWarnings, LogLevel.None, duration: null);
        using var loggers = Logging.Start(settings.Log, levels, context);
        try
        {
            await using var service = await DemoService.StartAsync(context.Stopping);
            await using var customerService = await DemoService.StartTcpAsync(context.Stopping);
            using var customer = new DemoCustomer(settings.Server, customerService.As(EndpointId));
            await using var server = new DemoServer(settings.Server, loggers);
            await server.StartAsync(context.Stopping);
            Uri[] servers = [DemoHints.UrlOf(server.Current.UpstreamAddress)];
            await using var agent = new PicoAgent(Serve(service, servers), loggers, TimeProvider.System);
            await using var customerAgent = new PicoAgent(customer.Configure(Serve(customerService, servers)), loggers, TimeProvider.System);
            await using var forward = new PortForwarder(Forward(server.Current.ProxyAddress), loggers, TimeProvider.System);
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(context.Stopping);
            List<Task> running = [customerAgent.RunAsync(stop.Token), forward.RunAsync(stop.Token)];
            try
            {
                customer.WriteInvitation(servers);
                await customerAgent.WhenReady.WaitAsync(context.Stopping);
                // The loss of the server is planned, so its warnings would only alarm.
                if (settings.Log.Level == LogLevel.Warning)
                    levels.Set("", LogLevel.Error, duration: null);
                await DemoClient.ShowConnectionAsync(forward.LocalAddress, server, context);
                levels.Reset("");
                running.Add(agent.RunAsync(stop.Token));
                await agent.WhenReady.WaitAsync(context.Stopping);
                await DemoClient.ShowRequestAsync(DemoHints.Reachable(server.Current.ProxyAddress), EndpointId, context);
                await context.Out.WriteLineAsync(DemoHints.For(EndpointId, customer, forward.LocalAddress, server.Current));
                await context.WaitForStopAsync();
            }
            finally
            {
                // They leave first, so that the server has nothing left to wait for.
                await stop.CancelAsync();
                await Task.WhenAll(running);
                await server.Current.StopAsync(CancellationToken.None);
            }

            await context.Out.WriteLineAsync("Stopped.");
            return ExitCode.Clean;
        }
        catch (Exception e) when (e is ServerStartException or IOException)
        {
            return context.Fail(e.Message);
        }
    }

    private static bool IsOnLoopback(string address) => BindAddress.TryParse(address, out var bound) && IPAddress.IsLoopback(bound.EndPoint.Address);

    private static AgentOptions Serve(DemoService service, Uri[] servers) => new()
    {
        Endpoints = [service.As(EndpointId)],
        Servers = servers,
        // There is one node.
        Connections = 1,
        GracePeriod = TimeSpan.FromSeconds(5),
    };

    private static PortForwarderOptions Forward(IPEndPoint proxy) => new()
    {
        Listen = new(Loopback.Address, 0),
        EndpointId = DemoCustomer.EndpointId,
        Server = DemoHints.UrlOf(proxy),
        // Ctrl-C is not to wait for an nc in another terminal.
        GracePeriod = TimeSpan.Zero,
    };
}
