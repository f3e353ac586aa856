using System.Net.Sockets;
using Pico.Agent;
using Pico.Agent.ClientPorts;
using Pico.AgentCommands.Logs;
using Pico.Configuration.Commands;
using Pico.Core.Addresses;
using Pico.Options.Types;
using Pico.Tunnel.Protocol;

namespace Pico.AgentCommands;

/// <summary><c>forward</c>: local ports that lead to endpoints.</summary>
internal static class ForwardVerb
{
    private static readonly OptionType<string> Endpoint =
        OptionTypes.Matching(
            "endpoint", $"{EndpointId.Rule}; for a destination, use PORT=ENDPOINT/HOST:PORT, and for any endpoint, PORT=*", t => EndpointId.IsValid(t));

    private static readonly OptionType<IReadOnlyList<ForwardedPort>> Ports =
        OptionTypes.List("ports", ForwardedPort.Form, ForwardedPort.Parse, port => port.ToString());

    /// <summary>Makes the verb for <paramref name="program"/>.</summary>
    public static Verb Create(string program) => new Verb<ForwardSettings>(
        new VerbText
        {
            Name = "forward",
            Summary = "Forward local ports to endpoints.",
            Details =
                "Forwards connections from local ports to endpoints, such as a database or SSH, through a server's proxy port. "
                + "Specify each port as PORT=ENDPOINT, or as PORT=ENDPOINT/HOST:PORT for a destination of a proxy:// endpoint. "
                + "PORT=* assigns each target its own loopback address when a worker requests one. This requires --ports-key and --probe-addr. "
                + "For a single port, 'PORT ENDPOINT' also works. An HTTP endpoint needs a token that lists its exact ID. "
                + "Supports half-close. SIGTERM or Ctrl-C lets open connections finish.",
            Examples =
            [
                ("Let 'psql -h localhost' reach the endpoint 'db'", $"{program} forward 5432=db --server ws://pico.example.com:8000"),
                ("Forward to an endpoint and a proxy destination",
                    $"{program} forward 5432=acme-db 8443=acme-net/wiki.corp:443 --token-file /run/secrets/pico"),
                ("Let workers that know PICO_PORTS_KEY reach any customer",
                    $"{program} forward '15432=*' --probe-addr 127.0.0.1:8004 --ports-file /var/lib/pico/ports --token-file /run/secrets/pico"),
                ("Listen on all interfaces; connect with TLS and a token",
                    $"{program} forward 0.0.0.0:6379=cache --server wss://pico.example.com --token-file /run/secrets/pico"),
            ],
            Docs = "docs/standalone-agent.md, docs/many-customers.md#use-shared-workers, docs/configuration.md",
        },
        () => ForwardSettings.Definitions,
        RunAsync)
        .Argument(
            "port", ForwardSettings.Listen, s => s.Forwarder.Listen, (s, v) => s.Forwarder.Listen = v,
            "Where to listen: a port on loopback, or host:port. Repeatable if followed by =ENDPOINT, =ENDPOINT/HOST:PORT or =*.")
        .Argument("endpoint", Endpoint, s => s.Forwarder.EndpointId, (s, v) => s.Forwarder.EndpointId = v, "Endpoint ID, unless included in PORT.")
        .OrArguments("port", IsWholePort, Ports, s => s.Forwarder.Ports, (s, v) => s.Forwarder.Ports = v);

    // A word that only ends in = may be part of a secret, which no message is to repeat.
    private static bool IsWholePort(string word) => word.TrimEnd('=').Contains('=', StringComparison.Ordinal);

    private static async Task<int> RunAsync(ForwardSettings settings, VerbContext context)
    {
        WarmUp.Agent(settings.Forwarder.ServerTls);
        using var loggers = Logging.Start(settings.Log, context);
        if (TlsStart.IsNeededFor(settings.Forwarder.Server, settings.Forwarder.HttpProxy) && TlsStart.FindError(loggers) is { } error)
            return context.Fail(error, ExitCode.Usage);
        PortForwarder forwarder;
        try
        {
            forwarder = new PortForwarder(settings.Forwarder, loggers, TimeProvider.System);
        }
        catch (AgentConfigurationException e)
        {
            return context.Fail(e.Message, ExitCode.Usage);
        }
        catch (SocketException e)
        {
            return context.Fail(e.Message);
        }

        await using (IdleMemory.Watch(TimeProvider.System))
        await using (forwarder)
            await forwarder.RunAsync(context.Stopping);
        return ExitCode.Clean;
    }
}
