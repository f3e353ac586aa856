using System.Net;
using Pico.Core;
using Pico.Options.Definitions;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Proxy.Ports;

/// <summary>Checks the ports of <c>proxy.ports</c> or <c>proxy.ports-file</c>, without opening a socket.</summary>
internal static class PortRules
{
    /// <summary>What is wrong with <paramref name="ports"/>, which the option <paramref name="key"/> has given.</summary>
    public static IEnumerable<OptionError> Check(IEnumerable<PortOptions> ports, string key, ProxyOptions proxy)
    {
        var taken = new Dictionary<IPEndPoint, string>();
        foreach (var port in ports)
        {
            if ((OfAddress(port, proxy, taken) ?? OfSettings(port, proxy)) is { } allowed)
                yield return new(key, PortSpecs.Format(port), allowed);
        }
    }

    private static string? OfAddress(PortOptions port, ProxyOptions proxy, Dictionary<IPEndPoint, string> taken)
    {
        if (!BindAddress.TryParse(port.Listen, out var address))
            return BindAddress.Rule;
        if (PortRange.TryParse(proxy.ServicePorts, out var range) && range.Contains(address.EndPoint.Port))
            return $"a port outside proxy.service-ports ({proxy.ServicePorts}), because that range is reserved for PicoEndpoints";
        return address.EndPoint.Port == 0 || taken.TryAdd(address.EndPoint, port.EndpointId)
            ? null
            : $"a unique address ({taken[address.EndPoint]} already uses this address)";
    }

    private static string? OfSettings(PortOptions port, ProxyOptions proxy) => port switch
    {
        _ when !EndpointId.IsValid(port.EndpointId) => $"an endpoint ID: {EndpointId.Rule}",
        { Tls: true } when !proxy.Tls.IsEnabled => "a port without 'tls', unless proxy.tls.certificate-file is set to provide the certificate",
        { Alpn: not "", Tls: false } => "a port without 'alpn', unless 'tls' is also set",
        { Alpn: not "", Protocol: PortProtocol.Http } => "a TCP port when 'alpn' is set, because an HTTP port selects h2 or http/1.1 itself",
        _ when !Array.TrueForAll(port.AlpnProtocols, IsAlpnName) => "one or more protocol names in 'alpn' (such as postgresql), separated by '+'",
        { ProxyProtocol: true } when proxy.TrustedProxies.Count == 0 =>
            "a port without 'proxy-protocol', unless proxy.trusted-proxies lists your load balancers; otherwise anyone could name any address",
        { Tokens: true, Open: true } => "either 'tokens' or 'open', but not both",
        { Tokens: true, Protocol: PortProtocol.Tcp } => "an HTTP port when 'tokens' is set, because a TCP client cannot send a token",
        { Tokens: true } when !proxy.Auth.IsEnabled => "a port without 'tokens', unless proxy.auth is set to provide the verification keys",
        { Tokens: false, Open: false } when proxy.Auth.IsEnabled =>
            "a port with either 'tokens' (HTTP only) or 'open' (clients need no token), since proxy.auth is set. "
            + "With db=:15432?open, anyone can connect unless the agent restricts its endpoint, as in db/tcp://localhost:5432?access=203.0.113.7. "
            + "Clients with a token can use 'pico forward' instead, which needs no dedicated port",
        _ => null,
    };

    private static bool IsAlpnName(string name) =>
        name.Length is > 0 and <= byte.MaxValue && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '.' or '/' or '_');
}
