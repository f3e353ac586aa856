using Pico.AgentCommands;
using Pico.Core.Addresses;
using Pico.Options.Definitions;
using Pico.Options.Types;
using Pico.Tunnel.Protocol;

namespace Pico.Cli.Settings;

/// <summary>Everything that can be set on <c>pico status check</c>.</summary>
internal sealed class StatusCheckSettings
{
    public static OptionType<string> Endpoint { get; } = OptionTypes.Matching("endpoint", EndpointId.Rule, t => EndpointId.IsValid(t));

    /// <summary>What a service is asked for.</summary>
    public static OptionType<string> PathType { get; } = OptionTypes.Matching("path", "a path that begins with /", t => t.StartsWith('/') && !t.Any(char.IsControl));

    public static OptionSet<StatusCheckSettings> Definitions { get; } = new OptionSet<StatusCheckSettings>()
        .Add("proxy", OptionTypes.HttpPort, s => s.Proxy, (s, v) => s.Proxy = v, "The proxy port's client-facing URL.")
        .Include(AdminSettings.Definitions, s => s.Admin)
        .AddServerTls(s => s.Admin.ServerTls, (s, v) => s.Admin.ServerTls = v, s => [new Uri(s.Admin.Server), new Uri(s.Proxy)], "https://")
        .Add("client-token-file", OptionTypes.ExistingFile, s => s.ClientTokenFile, (s, v) => s.ClientTokenFile = v, "File with the client's token for the proxy port.")
        .RequireScheme("proxy", s => s.ClientTokenFile.Length > 0, "http")
        .Add(
            "path", PathType, s => s.Path, (s, v) => s.Path = v,
            "Path to GET. Choose one without side effects.")
        .Add(
            "destination", OptionTypes.Matching("host:port", ForwardedPort.DestinationForm, ForwardedPort.IsDestination),
            s => s.Destination, (s, v) => s.Destination = v, "Host and port to reach through a proxy:// endpoint.");

    /// <summary>The endpoint.</summary>
    public string Id { get; set; } = "";

    public string Proxy { get; set; } = "http://localhost:8000";

    public AdminSettings Admin { get; } = new();

    public string ClientTokenFile { get; set; } = "";

    public string Path { get; set; } = "/";

    /// <summary>What a proxy endpoint is asked for; empty for nothing.</summary>
    public string Destination { get; set; } = "";
}
