namespace Pico.AspNetCore;

/// <summary>
/// The options of one endpoint, named by its ID. They are read once at startup, first from the configuration section <c>Pico</c>,
/// then from <c>Pico:Endpoints:ID</c>, then from code. Endpoints with identical connection options share their tunnels.
/// </summary>
public sealed class PicoOptions
{
    /// <summary>The server's upstream port, such as <c>wss://tunnel.example.com</c>. Setting it replaces <see cref="Servers"/>. It has no default.</summary>
    public Uri? Server
    {
        get => Servers.FirstOrDefault();
        set
        {
            Servers.Clear();
            if (value is not null)
                Servers.Add(value);
        }
    }

    /// <summary>The URLs of all servers. If a tunnel cannot connect to one server, it tries the next.</summary>
    public IList<Uri> Servers { get; } = [];

    /// <summary>The token for the server. Give at most one of this, <see cref="TokenFile"/> and <see cref="TokenProvider"/>.</summary>
    public string? Token { get; set; }

    /// <summary>A file with the token. It is read every few seconds. A new token with the same subject and rights keeps open connections.</summary>
    public string? TokenFile { get; set; }

    /// <summary>
    /// Must return the token within 30 s. It is called before the first connect, when half of a JWT's remaining time is over, and after a server has rejected
    /// the token. A new token with the same subject and rights keeps open connections. After an exception the provider is called again later.
    /// </summary>
    public Func<CancellationToken, ValueTask<string>>? TokenProvider { get; set; }

    /// <summary>A PEM file with the authorities that are trusted for <c>wss://</c> servers. Default: the system's.</summary>
    public string? CaFile { get; set; }

    /// <summary>A PEM file with the client certificate for servers that ask for one, followed by its intermediates.</summary>
    public string? CertificateFile { get; set; }

    /// <summary>A PEM file with the private key of <see cref="CertificateFile"/>.</summary>
    public string? KeyFile { get; set; }

    /// <summary>The name that the server's certificate must have. Default: the host of the server's URL.</summary>
    public string? ServerName { get; set; }

    /// <summary>The URL of an HTTP proxy for reaching the servers, or <c>none</c>. Default: from <c>HTTPS_PROXY</c> and the related variables.</summary>
    public string? HttpProxy { get; set; }

    /// <summary>A PEM file with the authorities that are trusted for an <c>https://</c> proxy. Default: the system's.</summary>
    public string? HttpProxyCaFile { get; set; }

    /// <summary>The name that the servers show in their status and logs. Default: the machine's name.</summary>
    public string? Name { get; set; }

    /// <summary>How many tunnels are held, from 1 to 16. They go to different nodes where possible. Default 2.</summary>
    public int Connections { get; set; } = 2;

    /// <summary>TCP's congestion control for the tunnels, where Linux permits it. <c>system</c> leaves the kernel's choice. Default <c>bbr</c>.</summary>
    public string CongestionControl { get; set; } = Tunnel.NetworkPaths.CongestionControl.Default;

    /// <summary>The protocol between the nodes and the application. Default <see cref="PicoProtocol.Http"/>.</summary>
    public PicoProtocol Protocol { get; set; }

    /// <summary>
    /// If the list has entries, the tunnel reaches only these paths and those below them; other requests get 404 before any middleware runs.
    /// An entry such as <c>/api</c> matches whole segments, ignoring case. Default: all paths.
    /// </summary>
    public IList<string> PathPrefixes { get; } = [];

    /// <summary>
    /// The settings that the nodes apply to this endpoint: <c>access</c>, <c>session</c>, <c>response-timeout</c>, <c>idle-timeout</c> and <c>max-streams</c>.
    /// The values are those of an agent's endpoint, such as <c>Settings["session"] = "cookie"</c>.
    /// </summary>
    public IDictionary<string, string> Settings { get; } = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);

    /// <summary>If false for any endpoint, the application opens no tunnel before <see cref="IPicoListener.Start"/>. Default true.</summary>
    public bool AutoStart { get; set; } = true;

    /// <summary>If false for any endpoint, the application opens none of its own ports. Default true.</summary>
    public bool OpenPorts { get; set; } = true;

    /// <summary>Errors from binding the configuration, which are reported together with validation errors.</summary>
    internal List<string> BindingErrors { get; } = [];

    /// <summary>Configured values that have no effect. They are logged at startup.</summary>
    internal List<string> BindingWarnings { get; } = [];
}
