using Microsoft.AspNetCore.Http;
using Pico.Server.Auth.Catalog;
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

    /// <inheritdoc cref="EndpointResolver.HasBaseDomain"/>
    public bool HasBaseDomain => resolver.HasBaseDomain;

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

    private ProxyError Find(ProxyError error, ref EndpointName name, out EndpointUpstreams? endpoint)
    {
        if (error == ProxyError.None)
            return routes.TryRoute(name.Span, out endpoint) ? ProxyError.None : ProxyError.NoAvailableUpstreams;
        endpoint = null;
        name.Clear();
        return error;
    }
}
