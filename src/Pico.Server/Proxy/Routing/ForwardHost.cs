using System.Text;
using Microsoft.AspNetCore.Http;

namespace Pico.Server.Proxy.Routing;

/// <summary>What the request for a forwarder's tunnel says of its endpoint. A gateway publishes one endpoint by its host, or by setting the header.</summary>
internal sealed class ForwardHost(EndpointResolver hosts, IHeaderDictionary headers)
{
    private readonly string _host = EndpointResolver.Normalize(Encoding.Latin1.GetBytes(headers.Host.ToString()));
    private readonly string?[] _named = headers[EndpointResolver.HeaderName].ToArray();

    /// <summary>True if the host or the header names an endpoint other than <paramref name="endpointId"/>.</summary>
    public bool NamesOther(string endpointId) =>
        FindOtherHost(endpointId) is not null || _named.Any(named => !endpointId.Equals(named, StringComparison.OrdinalIgnoreCase));

    /// <summary>The host, if it names an endpoint other than <paramref name="endpointId"/>; otherwise null.</summary>
    public string? FindOtherHost(string endpointId) => hosts.NamesOther(Encoding.Latin1.GetBytes(_host), endpointId) ? _host : null;
}
