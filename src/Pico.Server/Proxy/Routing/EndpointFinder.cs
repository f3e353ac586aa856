using Pico.Server.Errors;
using Pico.Server.Proxy.Requests;
using Pico.Server.Proxy.Wire;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Restarts;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Proxy.Routing;

/// <summary>
/// Finds the endpoint of a request and its upstreams, by <c>x-pico-endpoint</c> or Host. The name stays empty if the request has none that is valid.
/// </summary>
internal sealed class EndpointFinder(EndpointResolver resolver, RouteTable routes)
{
    /// <inheritdoc cref="RouteTable.Offline"/>
    public OfflineEndpoints Offline => routes.Offline;

    /// <summary>What hosts mean.</summary>
    public EndpointResolver Hosts => resolver;

    /// <summary>Finds it for a request. <paramref name="bound"/> is its ID whatever the headers say, unless that is null. Allocates nothing.</summary>
    public ProxyError Find(RequestHead head, string? bound, out EndpointName name, out EndpointUpstreams? endpoint)
    {
        (name, endpoint) = (default, null);
        var error = bound is not null && name.TrySet(bound) ? ProxyError.None : TakeName(head, ref name);
        if (error != ProxyError.None)
            return error;
        return routes.TryRoute(name.Span, out endpoint) ? ProxyError.None : ProxyError.NoAvailableUpstreams;
    }

    /// <summary>Finds it for a TCP client. One that <paramref name="isAtOwnPort"/> has waited for an agent already.</summary>
    public ProxyError Find(string endpointId, bool isAtOwnPort, out EndpointUpstreams? endpoint)
    {
        endpoint = null;
        if (!EndpointId.IsValid(endpointId))
            return ProxyError.InvalidEndpoint;
        var isFound = isAtOwnPort ? routes.TryGet(endpointId, out endpoint) : routes.TryRoute(endpointId, out endpoint);
        return isFound ? ProxyError.None : ProxyError.NoAvailableUpstreams;
    }

    private ProxyError TakeName(RequestHead head, ref EndpointName name)
    {
        foreach (ref readonly var field in head.FieldsIfAny(KnownHeader.PicoEndpoint))
        {
            if (field.Known == KnownHeader.PicoEndpoint && EndpointResolver.TakeHeader(field.Value(head.Bytes), ref name) is not ProxyError.None and var error)
                return error;
        }

        return name.IsEmpty ? resolver.TakeHost(head.Host, ref name) : ProxyError.None;
    }
}
