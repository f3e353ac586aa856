using Microsoft.AspNetCore.Http;

namespace Pico.Server.Proxy.Routing;

/// <summary>What the request for a forwarder's tunnel says of its endpoint. A gateway publishes one endpoint by its host, or by setting the header.</summary>
internal sealed class ForwardHost(EndpointFinder endpoints, IHeaderDictionary headers)
{
    private readonly string? _host = headers.Host;
    private readonly string?[] _named = headers[EndpointResolver.HeaderName].ToArray();

    /// <summary>True if the host or the header names an endpoint other than <paramref name="endpointId"/> now.</summary>
    public bool NamesOther(string endpointId) =>
        endpoints.NamesOther(_host, endpointId) || _named.Any(named => !endpointId.Equals(named, StringComparison.OrdinalIgnoreCase));
}
