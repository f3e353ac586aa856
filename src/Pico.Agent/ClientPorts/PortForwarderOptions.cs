using System.Net;
using Pico.Agent.Dialing;
using Pico.Agent.Endpoints;
using Pico.Core.Addresses;

namespace Pico.Agent.ClientPorts;

/// <summary>Everything that can be set on <c>pico forward</c>.</summary>
internal sealed class PortForwarderOptions
{
    /// <summary>Where to listen; port 0 takes a free one. <see cref="TryParseListen"/> reads it from text.</summary>
    public IPEndPoint Listen { get; set; } = new(IPAddress.Loopback, 0);

    /// <summary>The endpoint that connections go to (<see cref="Tunnel.Protocol.EndpointId"/>).</summary>
    public string EndpointId { get; set; } = "";

    /// <summary>Several ports, or one with a destination. If there are any, they take the place of <see cref="Listen"/> and <see cref="EndpointId"/>.</summary>
    public IReadOnlyList<ForwardedPort> Ports { get; set; } = [];

    /// <summary>The server's proxy port, <c>ws://</c>, <c>wss://</c>, <c>http://</c> or <c>https://</c>. Default <c>ws://localhost:8000</c>.</summary>
    public Uri Server { get; set; } = new("ws://localhost:8000");

    /// <summary>TLS with a <c>wss://</c> server. Default: its certificate is checked by the system's authorities, and none is shown.</summary>
    public TlsSettings ServerTls { get; set; } = TlsSettings.Default;

    /// <summary>The HTTP proxy on the way to the server. Default: what the environment says.</summary>
    public HttpProxySettings HttpProxy { get; set; } = new();

    /// <summary>The credential, sent as <c>Authorization: Bearer</c> (RFC 6750); one of this and <see cref="TokenFile"/>. Default: none.</summary>
    public string Token { get; set; } = "";

    /// <summary>A file with the credential, read again at every connect. Default: none.</summary>
    public string TokenFile { get; set; } = "";

    /// <summary>How long a connect to the server may take, for each of its addresses. Default 5 s.</summary>
    public TimeSpan ServerConnectTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>How long connections may take to finish when the forwarder stops. Default 10 s.</summary>
    public TimeSpan GracePeriod { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Where the forwarder answers a pod's probes, <c>[host]:port</c>. It then is a sidecar: new connections wait some seconds for a server. Default: nowhere.
    /// </summary>
    public string ProbeAddress { get; set; } = "";

    /// <summary>The secret in the path at which <c>PORT=*</c> is asked for addresses: 16 or more letters and digits. Default: none.</summary>
    public string PortsKey { get; set; } = "";

    /// <summary>The file in which the addresses of <c>PORT=*</c> outlive a restart. Default: none.</summary>
    public string PortsFile { get; set; } = "";

    /// <summary>The ports, in whichever way they were given.</summary>
    internal IReadOnlyList<ForwardedPort> AllPorts => Ports.Count > 0 ? Ports : [new(Listen, EndpointId)];

    /// <summary>
    /// Reads where to listen: <c>5432</c> or <c>localhost:5432</c> (both loopbacks), <c>0.0.0.0:5432</c>, <c>[::1]:5432</c> or <c>:5432</c> (all addresses).
    /// </summary>
    public static bool TryParseListen(string text, [System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out IPEndPoint? listen)
    {
        listen = ListenPoint.ParseForwarded(text);
        return listen is not null;
    }

    /// <summary>Says everything that is wrong with the options, one message for each; empty when nothing is.</summary>
    public IReadOnlyList<string> Validate()
    {
        var errors = new List<string>();
        errors.AddRange(from port in AllPorts let wrong = port.FindProblem() where wrong is not null select $"{port} is not allowed: {wrong}.");
        foreach (var (listen, count) in Ports.Where(port => port.Listen.Port != 0).CountBy(port => port.Listen).Where(same => same.Value > 1))
            errors.Add($"{listen} is specified {count} times. Use a separate port for each endpoint or destination.");
        errors.AddRange(FindProblemsOfTargets());
        if (!Dialing.ServerUrl.TryParse(Server.OriginalString, out _, out var error))
            errors.Add(error);
        if (ProbeAddress.Length > 0 && ListenPoint.Parse(ProbeAddress) is null)
            errors.Add($"The probe address is not valid; use {Core.BindAddress.Rule}.");
        if (ServerTls.Problem is { } problem)
            errors.Add(problem);
        if (!HttpProxySettings.IsValid(HttpProxy.Url))
            errors.Add("The HTTP proxy is not valid; use http://host:port, https://host:port or 'none'.");
        if (ServerConnectTimeout <= TimeSpan.Zero)
            errors.Add($"The server connect timeout is {ServerConnectTimeout}; it must be greater than zero.");
        if (GracePeriod < TimeSpan.Zero)
            errors.Add($"The grace period is {GracePeriod}; it must not be negative.");
        return errors;
    }

    /// <summary>True if <paramref name="text"/> can be the <see cref="PortsKey"/>.</summary>
    internal static bool IsPortsKey(string text) => text.Length is >= 16 and <= 256 && text.All(char.IsAsciiLetterOrDigit);

    private IEnumerable<string> FindProblemsOfTargets()
    {
        var forAll = AllPorts.Where(port => port.IsForAll).Select(port => $"{port.Listen.Port}=*").ToList();
        if (forAll is not [var first, ..])
        {
            if (PortsKey.Length > 0 || PortsFile.Length > 0)
                yield return "--ports-key and --ports-file apply only to a wildcard port such as 15432=*. Add one, or remove these options.";
            yield break;
        }

        foreach (var further in forAll.Skip(1))
            yield return $"{further} cannot be combined with {first}: {ForwardedPort.OneForAll}.";
        if (!IsPortsKey(PortsKey))
            yield return $"{first} needs --ports-key: 16 to 256 random letters and digits, for example from 'openssl rand -hex 16'. "
                + "Set it with PICO_PORTS_KEY.";
        if (ListenPoint.Parse(ProbeAddress) is not { } probe || !IPAddress.IsLoopback(probe.Address))
            yield return $"{first} needs --probe-addr set to a loopback address, such as 127.0.0.1:8004. Workers request their addresses there.";
    }
}
