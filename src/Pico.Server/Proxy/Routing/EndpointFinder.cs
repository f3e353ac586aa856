using Pico.Server.Auth.Catalog;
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

    /// <inheritdoc cref="EndpointResolver.HasBaseDomain"/>
    public bool HasBaseDomain => resolver.HasBaseDomain;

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

    /// <summary>
    /// True if <paramref name="host"/> names an endpoint other than <paramref name="target"/>. A gateway that publishes this host has then not
    /// published the target. Allocates nothing for a host that was seen lately.
    /// </summary>
    public bool NamesOther(ReadOnlySpan<byte> host, ReadOnlySpan<char> target)
    {
        EndpointName named = default;
        return resolver.TryTakeNamingHost(host, ref named) && IsOther(named.Span, target);
    }

    /// <inheritdoc cref="NamesOther(ReadOnlySpan{byte}, ReadOnlySpan{char})"/>
    public bool NamesOther(string? host, ReadOnlySpan<char> target)
    {
        EndpointName named = default;
        return resolver.TryTakeNamingHost(host.AsSpan(), ref named) && IsOther(named.Span, target);
    }

    // Without a base domain, the first label of the server's own name is a valid ID too.
    private bool IsOther(ReadOnlySpan<char> label, ReadOnlySpan<char> target) =>
        !label.Equals(target, StringComparison.OrdinalIgnoreCase) && (resolver.HasBaseDomain || IsKnown(label));

    private bool IsKnown(ReadOnlySpan<char> label) =>
        routes.TryRoute(label, out _) || routes.Offline.Find(label) is not null || routes.Catalog.Find(label).Owner != OwnerKind.None;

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
