using Pico.Agent.Endpoints;
using Pico.AgentCommands;
using Pico.AgentCommands.Logs;
using Pico.Options.Definitions;
using Pico.Options.Types;
using Pico.Tunnel.Protocol;

namespace Pico.Cli.Settings;

/// <summary>Everything that can be set on <c>pico check</c>.</summary>
internal sealed class CheckSettings
{
    private const int MostRequests = 10_000;

    public static OptionSet<CheckSettings> Definitions { get; } = new OptionSet<CheckSettings>()
        .Add(
            "server", SharedOptions.Server, s => s.Server, (s, v) => s.Server = v,
            "The servers' upstream port, for the test agent.")
        .Add(
            "proxy", OptionTypes.HttpPort, s => s.Proxy, (s, v) => s.Proxy = v,
            "The servers' proxy port, for the test requests.")
        .AddServerTls(s => s.ServerTls, (s, v) => s.ServerTls = v, s => [s.Server, new Uri(s.Proxy)], "wss:// or https://")
        .Add(
            "proxy-server-name", OptionTypes.Host,
            s => s.ProxyServerName, (s, v) => s.ProxyServerName = v,
            "Expected name in the proxy port's certificate, if different from the upstream port's.", defaultText: "server-tls.server-name")
        .Add(
            "endpoint", OptionTypes.Matching("endpoint", EndpointId.Rule, t => EndpointId.IsValid(t)), s => s.Endpoint, (s, v) => s.Endpoint = v,
            "Endpoint to register. No other agent should serve it.")
        .Add("token-file", OptionTypes.ExistingFile, s => s.TokenFile, (s, v) => s.TokenFile = v, "File with the agent's token.")
        .Add("client-token-file", OptionTypes.ExistingFile, s => s.ClientTokenFile, (s, v) => s.ClientTokenFile = v, "File with the client's token.")
        .RequireScheme("server", s => s.TokenFile.Length > 0)
        .RequireScheme("proxy", s => s.ClientTokenFile.Length > 0, "http")
        .Add(
            "requests", OptionTypes.Number(1, MostRequests), s => s.Requests, (s, v) => s.Requests = v,
            "How many consecutive requests must succeed, each on a new connection.")
        .Add(
            "timeout", OptionTypes.Duration(TimeSpan.FromSeconds(1)), s => s.Timeout, (s, v) => s.Timeout = v,
            "Overall timeout.")
        .Include(LogOptions.Definitions, s => s.Log);

    public Uri Server { get; set; } = new("ws://localhost:8001");

    public string Proxy { get; set; } = "http://localhost:8000";

    public TlsSettings ServerTls { get; set; } = TlsSettings.Default;

    public string ProxyServerName { get; set; } = "";

    /// <summary>How the proxy port's certificate is checked.</summary>
    public TlsSettings ProxyTls => ProxyServerName.Length > 0 ? ServerTls with { ServerName = ProxyServerName } : ServerTls;

    public string Endpoint { get; set; } = "pico-check";

    public string TokenFile { get; set; } = "";

    public string ClientTokenFile { get; set; } = "";

    public int Requests { get; set; } = 10;

    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>Warnings only: the check prints its own progress, and the log shows why the agent is refused.</summary>
    public LogOptions Log { get; } = new() { Level = Microsoft.Extensions.Logging.LogLevel.Warning };
}
