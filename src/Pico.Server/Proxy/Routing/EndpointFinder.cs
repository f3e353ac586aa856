using Microsoft.AspNetCore.Http;
using Pico.Server.Errors;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Restarts;

namespace Pico.Server.Proxy.Routing;

/// <summary>
/// Finds the endpoint of a request and its upstreams, by <c>x-pico-endpoint</c> or Host. The name stays empty if the request has none that is valid.
/// </summary>
internal sealed class EndpointFinder(EndpointResolver resolver, RouteTable routes)
{
    /// <inheritdoc cref="RouteTable.Offline"/>
    public OfflineEndpoints Offline => routes.Offline;

    /// <summary>Finds it by a name that a header may have given already (<see cref="EndpointResolver.TakeHeader"/>), else by <paramref name="host"/>. Allocates nothing.</summary>
    public ProxyError Find(ref EndpointName name, ReadOnlySpan<byte> host, out EndpointUpstreams? endpoint)
    {
        var error = name.IsEmpty ? resolver.TakeHost(host, ref name) : ProxyError.None;
        return Find(error, ref name, out endpoint);
    }

    /// <summary>Finds it for a request whose headers are strings. <paramref name="bound"/> is its ID whatever they say, unless that is null.</summary>
    public ProxyError Find(IHeaderDictionary headers, string? bound, out EndpointName name, out EndpointUpstreams? endpoint)
    {
        name = default;
        var error = bound is not null && name.TrySet(bound) ? ProxyError.None : resolver.Resolve(headers[EndpointResolver.HeaderName], headers.Host, ref name);
        return Find(error, ref name, out endpoint);
    }

    private ProxyError Find(ProxyError error, ref EndpointName name, out EndpointUpstreams? endpoint)
    {
        if (error == ProxyError.None)
            return routes.TryRoute(name.Span, out endpoint) ? ProxyError.None : ProxyError.NoAvailableUpstreams;
        endpoint = null;
        name.Clear();
        return error;
    }
}
