using System.Net.Sockets;
using Pico.Agent;
using Pico.Agent.Local;
using Pico.AgentCommands.Endpoints;
using Pico.AgentCommands.Logs;
using Pico.Configuration.Commands;
using Pico.Core;

namespace Pico.AgentCommands;

/// <summary><c>agent</c>: serves endpoints through tunnels to a server.</summary>
internal static class AgentVerb
{
    /// <summary>How long a second signal waits for the last lines of the connection log.</summary>
    internal static readonly TimeSpan HaltTimeout = TimeSpan.FromSeconds(10);

    /// <summary>True if the process runs nothing but one verb, so that the agent may change what holds for all of it.</summary>
    public static bool OwnsProcess { get; set; }

    /// <summary>Makes the verb for <paramref name="program"/>.</summary>
    public static Verb Create(string program) => new Verb<AgentSettings>(
        new VerbText
        {
            Name = "agent",
            Summary = "Run an agent: expose local services through a Pico server.",
            Details =
                "Opens outbound tunnels to a Pico server, registers endpoints and forwards their traffic to your services: HTTP, WebSocket, "
                + "gRPC (h2c://, h2://) or TCP (tcp://). The agent always reconnects. SIGTERM drains the agent: other agents take over while "
                + "requests in flight finish. Without other agents, it keeps serving until those requests finish. "
                + "Ctrl-C at a terminal withdraws the endpoints at once, lets open requests and transfers finish, and then closes idle connections.",
            Examples =
            [
                ("Forward requests for my-endpoint to port 4000 on this host", $"{program} agent my-endpoint/4000 --server wss://pico.example.com:8001"),
                ("Several endpoints: HTTP with a health check, gRPC, PostgreSQL", $"{program} agent --endpoints 'orders/http://localhost:4000?health=/ready,rpc/h2c://localhost:5000,db/tcp://localhost:5432'"),
                ("A development server that accepts only its own host name", $"{program} agent --endpoints 'web/5173?host=local'"),
                ("With a credential from a file, over TLS",
                    $"{program} agent --endpoints orders/4000 --server wss://pico.example.com --token-file /run/secrets/pico"),
                ("Through a corporate proxy, with a client certificate", $"{program} agent --endpoints orders/4000 --server wss://pico.example.com --http-proxy http://proxy.corp.example:3128 --server-tls.certificate-file me.pem --server-tls.key-file me.key"),
                ("Watch an endpoints file and open a port for probes", $"{program} agent --endpoints-file endpoints.yaml --bind-addr :8004"),
            ],
            CommonOptions = ["endpoints", "endpoints-file", "server", "server-tls.ca-file", "http-proxy", "token-file", "name", "bind-addr", "log.level", "log.format"],
            Docs = "docs/endpoints.md, docs/configuration.md",
        },
        () => AgentSettings.Definitions,
        RunAsync)
        .ListArgument("endpoints");

    /// <summary>True if an agent with <paramref name="options"/> speaks TLS, whatever its endpoints file holds.</summary>
    internal static bool NeedsTls(AgentOptions options) =>
        options.Servers.Any(server => TlsStart.IsNeededFor(server, options.HttpProxy)) || options.Endpoints.Any(endpoint => endpoint.Tls is not null);

    private static async Task<int> RunAsync(AgentSettings settings, VerbContext context)
    {
        WarmUp.Agent(settings.Agent.ServerTls, hasPublicServices: settings.Agent.Endpoints.Any(endpoint => endpoint.Tls is { TrustsSystem: true }));
        using var loggers = Logging.Start(settings.Log, context);
        if (NeedsTls(settings.Agent) && TlsStart.FindError(loggers) is { } error)
            return context.Fail(error, ExitCode.Usage);
        if (context.ConfigFile is { } file && settings.Agent.StatusSocket.Length > 0)
            settings.Agent.Config = new(Path.GetFullPath(file), ConfigDigest.Of(context.ConfigContent.Span));
        settings.Agent.Sidecar = SidecarShutdown.Read(Environment.GetEnvironmentVariable);
        settings.Agent.IsInjected = settings.PodLabelsFile.Length > 0;
        PicoAgent agent;
        try
        {
            if (settings.EndpointsFile.Length > 0)
                settings.Agent.Source = EndpointsFile.Open(settings.EndpointsFile, settings.PodLabelsFile, settings.Agent.Endpoints, TimeProvider.System, loggers);
            agent = new PicoAgent(settings.Agent, loggers, TimeProvider.System);
        }
        catch (AgentConfigurationException e)
        {
            return context.Fail(e.Message, ExitCode.Usage);
        }
        catch (SocketException e)
        {
            return context.Fail($"cannot listen on {settings.Agent.BindAddress} (--bind-addr): {e.Message}");
        }

        context.OnInterrupted(agent.ExpectNoRestart);
        var isHalted = false;
        context.OnSecondSignal(() =>
        {
            using var timeout = new CancellationTokenSource(HaltTimeout, TimeProvider.System);
            Volatile.Write(ref isHalted, true);
            agent.HaltAsync(timeout.Token).Wait();
            loggers.Dispose(); // which writes its last lines
        });
        using var gate = PodGate.Watch(
            settings.PodLabelsFile, agent.Withhold, agent.BecomeReadyWhenConnected, TimeProvider.System, loggers.CreateLogger("Pico.Agent"));
        await using (IdleMemory.Watch(TimeProvider.System))
        await using (agent)
            await agent.RunAsync(context.Stopping);
        return agent.IsLogWhole && !Volatile.Read(ref isHalted) ? ExitCode.Clean : ExitCode.Failure;
    }
}
