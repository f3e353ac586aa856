using System.Buffers;
using System.Text;
using Pico.Server.Errors;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Proxy.Routing;

/// <summary>
/// Reads the endpoint ID from <c>x-pico-endpoint</c> or from a host. Only the configuration says what a host means. With the base domain example.com:
/// <code>
///   x-pico-endpoint: Orders                        → Orders  (any case; malformed, or repeated with another value: InvalidEndpoint)
///   Host: orders.example.com:8000                  → orders  (port and a trailing dot are ignored)
///   Host: a.b.example.com | orders.org | 10.0.0.1  → MissingEndpoint
///   Host: pico.example.com, which own-hosts lists  → MissingEndpoint
/// </code>
/// </summary>
/// <param name="baseDomains">The option <c>proxy.base-domain</c>.</param>
/// <param name="ownHosts">The names that are no endpoint's, also under a base domain.</param>
internal sealed class EndpointResolver(IEnumerable<string> baseDomains, OwnHosts ownHosts)
{
    /// <summary>The header that names the endpoint.</summary>
    public const string HeaderName = "x-pico-endpoint";

    /// <summary>The base domain of HTTP requests while none is set.</summary>
    private const string DefaultDomain = "localhost";

    /// <summary>A domain name has at most 253 characters (RFC 1035 2.3.4); with a port and a trailing dot this is enough.</summary>
    private const int MaxHostLength = 320;

    private readonly string[] _domains = [.. baseDomains.Select(static domain => domain.Trim('.')).Where(static domain => domain.Length > 0)];

    /// <summary>Returns <paramref name="host"/> in lower case, without its port and a trailing dot.</summary>
    public static string Normalize(ReadOnlySpan<byte> host) => WithoutPortAndDot(Encoding.Latin1.GetString(host)).ToString().ToLowerInvariant();

    /// <summary>
    /// Takes the value of one <c>x-pico-endpoint</c> header into <paramref name="name"/>. Called for each such header of a request, beginning
    /// with an empty name.
    /// </summary>
    public static ProxyError TakeHeader(ReadOnlySpan<byte> value, ref EndpointName name)
    {
        EndpointName found = default;
        var isValid = found.TrySet(value) && (name.IsEmpty || name.Span.Equals(found.Span, StringComparison.OrdinalIgnoreCase));
        name = isValid ? found : default;
        return isValid ? ProxyError.None : ProxyError.InvalidEndpoint;
    }

    /// <summary>Finds the endpoint that the host of an HTTP request names. Allocates nothing.</summary>
    public ProxyError TakeHost(ReadOnlySpan<byte> host, ref EndpointName name)
    {
        Span<char> chars = stackalloc char[Math.Min(host.Length, MaxHostLength)];
        return Ascii.ToUtf16(host, chars, out _) == OperationStatus.Done ? TakeHost(chars, ref name) : ProxyError.InvalidEndpoint;
    }

    /// <inheritdoc cref="TakeHost(ReadOnlySpan{byte}, ref EndpointName)"/>
    public ProxyError TakeHost(ReadOnlySpan<char> host, ref EndpointName name)
    {
        host = WithoutPortAndDot(host);
        var dot = host.IndexOf('.');
        return dot >= 0 && IsBaseDomain(host[(dot + 1)..]) ? TakeFirstLabel(host, ref name) : ProxyError.MissingEndpoint;
    }

    /// <summary>
    /// True if <paramref name="host"/> names an endpoint other than <paramref name="target"/>. A gateway that publishes this host has then not
    /// published the target. Allocates nothing.
    /// </summary>
    public bool NamesOther(ReadOnlySpan<byte> host, ReadOnlySpan<char> target)
    {
        EndpointName named = default;
        return TakeHost(host, ref named) == ProxyError.None && !named.Span.Equals(target, StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>
    /// Finds the endpoint that a TLS server name names. Any domain will do unless base domains are set, since such a client has no other way to choose.
    /// </summary>
    public ProxyError TakeServerName(ReadOnlySpan<char> serverName, ref EndpointName name)
    {
        if (_domains.Length > 0)
            return TakeHost(serverName, ref name);
        var host = WithoutPortAndDot(serverName);
        return HasDomain(host) ? TakeFirstLabel(host, ref name) : ProxyError.MissingEndpoint;
    }

    /// <summary>True if <paramref name="host"/> would name an endpoint, were its domain a base domain. It is then a valid DNS name.</summary>
    public bool CouldNameEndpoint(ReadOnlySpan<byte> host)
    {
        var name = Normalize(host).AsSpan();
        foreach (var label in name.Split('.'))
        {
            if (!EndpointId.IsValid(name[label]))
                return false;
        }

        return HasDomain(name) && !ownHosts.Contains(name);
    }

    private static ReadOnlySpan<char> WithoutPortAndDot(ReadOnlySpan<char> host)
    {
        var colon = host.LastIndexOf(':');
        if (colon >= 0 && !host.EndsWith("]"))
            host = host[..colon];
        return host.EndsWith(".") ? host[..^1] : host;
    }

    private static bool HasDomain(ReadOnlySpan<char> host) => host.Contains('.') && host[0] != '[' && !EndsInNumber(host);

    /// <summary>True for IPv4 addresses in every notation: no top-level domain is a number (the rule of the WHATWG's host parser).</summary>
    private static bool EndsInNumber(ReadOnlySpan<char> host)
    {
        var last = host[(host.LastIndexOf('.') + 1)..];
        return last.Length > 0 && !last.ContainsAnyExceptInRange('0', '9');
    }

    // An ID is one label, so only the longest domain that a host is under can count.
    private bool IsBaseDomain(ReadOnlySpan<char> domain)
    {
        foreach (var baseDomain in _domains)
        {
            if (domain.Equals(baseDomain, StringComparison.OrdinalIgnoreCase))
                return true;
        }

        return _domains.Length == 0 && domain.Equals(DefaultDomain, StringComparison.OrdinalIgnoreCase);
    }

    private ProxyError TakeFirstLabel(ReadOnlySpan<char> host, ref EndpointName name)
    {
        if (ownHosts.Contains(host))
            return ProxyError.MissingEndpoint;
        return name.TrySet(host[..host.IndexOf('.')]) ? ProxyError.None : ProxyError.InvalidEndpoint;
    }
}
