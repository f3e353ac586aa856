using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using Pico.Core;
using Pico.Core.Net;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Endpoints;

/// <summary>
/// Where a service is: <c>4000</c> (on localhost), <c>host:4000</c>, <c>[::1]:4000</c>, or with what it speaks: <c>http://</c>, <c>https://</c>,
/// <c>h2c://</c>, <c>h2://</c>, <c>tcp://</c> before it. Without a scheme it is <c>http</c>.
/// The port may be left out where the scheme has one: http 80, https and h2 443. <c>proxy://</c> has neither host nor port.
/// </summary>
internal sealed record ServiceAddress(string? Scheme, string Host, int Port)
{
    public const string Schemes = "http, https, h2c, h2 or tcp";

    /// <summary>The address of an endpoint whose clients choose the destination.</summary>
    public const string Proxy = "proxy://";

    public const string HasUser = "has a username: specify host and port only; clients send their own credentials";

    public EndpointProtocol Protocol => Scheme switch
    {
        "h2c" or "h2" => EndpointProtocol.H2C,
        "tcp" or "proxy" => EndpointProtocol.Tcp,
        _ => EndpointProtocol.Http,
    };

    public bool UsesTls => Scheme is "https" or "h2";

    /// <summary>True for <see cref="Proxy"/>.</summary>
    public bool IsProxy => Scheme == "proxy";

    public static bool IsScheme(string text) => text.ToLowerInvariant() is "http" or "https" or "h2c" or "h2" or "tcp";

    /// <summary>Null if no port was given and the scheme has no default.</summary>
    public ServiceAddress? WithDefaultPort() => (Port, Scheme) switch
    {
        ( > 0, _) or (_, "proxy") => this,
        (_, "https" or "h2") => this with { Port = 443 },
        (_, "http") => this with { Port = 80 },
        _ => null,
    };

    /// <summary>Gives null, or what is wrong in words.</summary>
    public static string? TryParse(string text, out ServiceAddress? address)
    {
        address = null;
        if (text.Contains('@', StringComparison.Ordinal))
            return $"\"{UrlText.HideCredentials(text)}\" {HasUser}";
        if (text.StartsWith(Proxy, StringComparison.OrdinalIgnoreCase))
        {
            address = text.Length == Proxy.Length ? new ServiceAddress("proxy", "", 0) : null;
            return address is null ? $"{Proxy} does not accept a host or port: list the destinations in the 'allow' setting" : null;
        }

        string? scheme = null;
        var rest = text;
        if (text.IndexOf("://", StringComparison.Ordinal) is > -1 and var end)
        {
            scheme = text[..end].ToLowerInvariant();
            rest = text[(end + 3)..];
            if (!IsScheme(scheme))
                return $"\"{scheme}\" is not a supported protocol: use {Schemes}";
        }

        if (rest.EndsWith('/'))
            rest = rest[..^1];
        if (rest.Contains('/', StringComparison.Ordinal))
            return $"\"{rest}\" has a path: specify host and port only; the path comes from each request";
        if (!SplitPort(rest, scheme is null, out var host, out var port))
            return $"\"{rest}\" has no valid port: specify a port from 1 to 65535, as in localhost:4000";
        if (!HostName.IsValid(host))
            return $"\"{host}\" is not a valid host: specify a name or an IP address (IPv6 in brackets)";
        if (IpNetworks.FindOctal(rest.Split(':')[0].Trim('[', ']')) is { } octal)
            return octal;
        // Status, logs and invitations then show where 127.1 or 0x7f000001 leads.
        if (!host.Contains(':', StringComparison.Ordinal) && IPAddress.TryParse(host, out var literal))
        {
            // 192.0.5 is 192.0.0.5, so a forgotten number would publish another machine. None is in 0.0.0.0/16: see PortMappingNotice.
            var isHarmless = IPAddress.IsLoopback(literal) || literal.GetAddressBytes() is [0, 0, _, _];
            if (!isHarmless && host.Count('.') < 3)
                return $"{host} is interpreted as {literal}: use four decimal numbers";
            host = literal.ToString();
        }

        address = new ServiceAddress(scheme, host, port);
        return null;
    }

    private static bool SplitPort(string text, bool mayBePortOnly, [NotNullWhen(true)] out string? host, out int port)
    {
        host = null;
        port = 0;
        if (mayBePortOnly && text.Length > 0 && !text.AsSpan().ContainsAnyExceptInRange('0', '9'))
        {
            host = "localhost";
            return TryParsePort(text, out port);
        }

        if (text.StartsWith('[') && text.IndexOf(']', StringComparison.Ordinal) is > 0 and var bracket && IPAddress.TryParse(text[1..bracket], out var v6))
        {
            host = v6.ToString();
            var after = text[(bracket + 1)..];
            return after.Length == 0 || (after[0] == ':' && TryParsePort(after[1..], out port));
        }

        var colon = text.LastIndexOf(':');
        host = colon < 0 ? text : text[..colon];
        return colon < 0 || TryParsePort(text[(colon + 1)..], out port);
    }

    private static bool TryParsePort(string text, out int port) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out port) && port is > 0 and <= ushort.MaxValue;
}
