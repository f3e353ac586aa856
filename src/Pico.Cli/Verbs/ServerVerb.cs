using Pico.AgentCommands;
using Pico.AgentCommands.Logs;
using Pico.Cli.Kubernetes;
using Pico.Cli.Settings;
using Pico.Configuration.Commands;
using Pico.Configuration.Loading;
using Pico.Server.Errors;
using Pico.Server.Hosting;
using Pico.Server.Observing.Tracing;
using Pico.Tunnel.Buffers;

namespace Pico.Cli.Verbs;

/// <summary><c>pico server</c>: one node.</summary>
internal static class ServerVerb
{
    /// <summary>How often the pools give back what they did not need. Otherwise the memory would grow with each new peak, and stay there.</summary>
    private static readonly TimeSpan TrimInterval = TimeSpan.FromSeconds(5);

    public static Verb Create() => new Verb<ServerSettings>(
        new VerbText
        {
            Name = "server",
            Summary = "Run a server: clients send requests to it, and agents open tunnels to it.",
            Details =
                "Runs one Pico server. Agents open tunnels to the upstream port and register endpoints. Clients send requests to the proxy "
                + "port and name the endpoint in the x-pico-endpoint header, or in a Host under proxy.base-domain. The admin port serves health, metrics "
                + "and status. SIGTERM, Ctrl-C or POST /drain (admin port) stops accepting work and lets in-flight work finish.",
            Examples =
            [
                ("With the default ports: proxy 8000, upstream 8001, gossip 8002, admin 8003", "pico server"),
                ("Endpoints as subdomains: orders.example.com reaches the endpoint 'orders'", "pico server --proxy.base-domain example.com"),
                ("A dedicated port for one endpoint: psql -p 15432", "pico server --proxy.ports acme-db=:15432"),
                ("Behind a load balancer that forwards the client's address", "pico server --proxy.trusted-proxies 10.0.0.0/8"),
                ("A second server, on another host, joins the first", "pico server --cluster.join first.example.com"),
                ("One of three servers that find each other by DNS", "pico server --cluster.join pico.internal --cluster.key-files gossip.key"),
                (
                    "In Kubernetes: discover peers through the API and authenticate agents by ServiceAccount",
                    "pico server --cluster.join pico-gossip.pico.svc --cluster.kubernetes.selector app=pico --upstream.auth.issuers '{\"name\":\"cluster\",\"kubernetes-keys\":true}'"),
                ("Options from a file, with one overridden", "PICO_LOG_LEVEL=debug pico server --config pico.yaml"),
            ],
            CommonOptions =
            [
                "proxy.bind-addr", "proxy.base-domain", "proxy.trusted-proxies", "proxy.tls.certificate-file", "proxy.tls.key-file", "proxy.auth.public-key-files", "proxy.access-log.enabled",
                "upstream.bind-addr", "upstream.tls.certificate-file", "upstream.tls.key-file", "upstream.auth.public-key-files", "upstream.auth.jwks-url",
                "upstream.auth.customers-file",
                "admin.bind-addr", "admin.auth.public-key-files", "cluster.join", "cluster.bind-addr", "cluster.key-files", "node-id", "log.level", "log.format",
            ],
            Docs = "docs/without-kubernetes.md, docs/configuration.md",
        },
        () => ServerSettings.Definitions,
        RunAsync);

    // Tracing is set up by OpenTelemetry's own variables, as everywhere.
    private static Dictionary<string, string> TracingVariables() => Environment.GetEnvironmentVariables().Cast<System.Collections.DictionaryEntry>()
        .Where(v => ((string)v.Key).StartsWith(TracingOptions.Prefix, StringComparison.Ordinal))
        .ToDictionary(v => (string)v.Key, v => (string?)v.Value ?? "");

    private static bool NeedsTls(ServerOptions options)
    {
        var hasLinks = options.Cluster.Join.Count > 0 || options.Cluster.Key.Length > 0 || options.Cluster.KeyFiles.Count > 0;
        return hasLinks || new[] { options.Proxy.Tls, options.Upstream.Tls, options.Admin.Tls }.Any(static tls => tls.CertificateFile.Length > 0);
    }

    private static async Task<int> RunAsync(ServerSettings settings, VerbContext context)
    {
        var warming = WarmUp.ServerAsync();
        var levels = new LogLevels(settings.Log.Level, TimeProvider.System);
        using var loggers = Logging.Start(settings.Log, levels, context);
        if (NeedsTls(settings.Server) && TlsStart.FindError(loggers) is { } error)
            return context.Fail(error, ExitCode.Usage);
        settings.Server.Admin.LogLevels = new ServerLogLevels(levels);
        settings.Server.Proxy.ReadPortsFile = YamlMapping.ToJson;
        settings.Server.Upstream.Auth.ReadDocuments = YamlDocuments.Read;
        settings.Server.Tracing.Variables = TracingVariables();
        await using var trimming = TimeProvider.System.CreateTimer(static _ => BlockPool.TrimAll(), null, TrimInterval, TrimInterval);
        try
        {
            using var kubernetes = KubernetesJoint.Join(settings, loggers, TimeProvider.System);
            await using var server = new PicoServer(settings.Server, loggers, TimeProvider.System);
            await warming;
            await server.StartAsync(context.Stopping);
            await Task.WhenAny(context.WaitForStopAsync(), server.DrainRequested);
            var failure = server.Failure;
            await server.StopAsync(CancellationToken.None);
            return failure is null ? ExitCode.Clean : context.Fail(failure);
        }
        catch (Exception e) when (e is ServerStartException or InvalidOptionsException)
        {
            return context.Fail(e.Message, e is ServerStartException { IsMisconfigured: false } ? ExitCode.Failure : ExitCode.Usage);
        }
    }
}
