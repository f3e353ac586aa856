using System.Net;
using Pico.Agent.ClientPorts;
using Pico.AgentCommands.Logs;
using Pico.Core.Addresses;
using Pico.Core.Files;
using Pico.Options.Definitions;
using Pico.Options.Types;

namespace Pico.AgentCommands;

/// <summary>Everything that can be set on <c>pico forward</c>.</summary>
internal sealed class ForwardSettings
{
    /// <summary>The options of the verb.</summary>
    public static OptionSet<ForwardSettings> Definitions { get; } = new OptionSet<ForwardSettings>()
        .Include(OfForwarder(), s => s.Forwarder)
        .Include(LogOptions.Definitions, s => s.Log);

    /// <summary>Where <c>pico forward</c> listens.</summary>
    public static OptionType<IPEndPoint> Listen { get; } = OptionTypes.Parsed(
        "port", $"a port (on loopback) such as 5432, or an address such as 0.0.0.0:5432, [::1]:5432 or :5432 (all addresses); or {ForwardedPort.Form}",
        text => PortForwarderOptions.TryParseListen(text, out var listen) ? listen : null, listen => listen.ToString());

    /// <summary>The forwarder's own.</summary>
    public PortForwarderOptions Forwarder { get; } = new();

    /// <summary>What is logged.</summary>
    public LogOptions Log { get; } = new();

    private static OptionSet<PortForwarderOptions> OfForwarder() => new OptionSet<PortForwarderOptions>()
        .Add(
            "server", SharedOptions.Server, o => o.Server, (o, v) => o.Server = v,
            "The server's proxy port.")
        .AddServerTls(o => o.ServerTls, (o, v) => o.ServerTls = v, o => [o.Server], caFile: SharedOptions.File)
        .Rule("server-tls.ca-file", FindMissingCaFile)
        .AddHttpProxy(o => o.HttpProxy, (o, v) => o.HttpProxy = v)
        .AddToken(
            o => o.Token, (o, v) => o.Token = v, o => o.TokenFile, (o, v) => o.TokenFile = v, OptionTypes.ExistingFile,
            "Checked for changes on each new connection. On network storage, other hosts' edits apply within 5 s.")
        .Add(
            "server-connect-timeout", OptionTypes.Duration(TimeSpan.FromMilliseconds(10)), o => o.ServerConnectTimeout, (o, v) => o.ServerConnectTimeout = v,
            "Timeout for connecting to each server address.")
        .Add(
            "grace-period", OptionTypes.Duration(TimeSpan.Zero), o => o.GracePeriod, (o, v) => o.GracePeriod = v,
            "Time for connections to finish at shutdown.")
        .Add(
            "probe-addr", OptionTypes.OptionalAddress, o => o.ProbeAddress, (o, v) => o.ProbeAddress = v,
            "Listen address for a sidecar's 'probe' and 'drain' commands. If set, new connections wait about 10 s for a server. Disabled if unset.")
        .Add(
            "ports-key", OptionTypes.Matching("key", "16 to 256 letters and digits", PortForwarderOptions.IsPortsKey),
            o => o.PortsKey, (o, v) => o.PortsKey = v,
            "For PORT=*: the secret in http://PROBE-ADDR/ports/KEY/TARGET. Other local users can see arguments, so prefer the environment variable.",
            secret: true)
        .Add(
            "ports-file", SharedOptions.File, o => o.PortsFile, (o, v) => o.PortsFile = v,
            "For PORT=*: file that preserves addresses across restarts. Its directory must be writable. If unset, workers must request addresses again.");

    // A sidecar starts without the file, which the kubelet brings when its ConfigMap is made.
    private static string? FindMissingCaFile(PortForwarderOptions options) =>
        options is { ProbeAddress: "", ServerTls.CaFile: [_, ..] file } && InputFile.ExplainAbsence(file) is { } flaw ? $"{file} {flaw}" : null;
}
