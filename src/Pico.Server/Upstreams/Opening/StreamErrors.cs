using Pico.Server.Errors;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Upstreams.Opening;

/// <summary>Maps between stream errors and request errors.</summary>
internal static class StreamErrors
{
    /// <summary>How a node says on a stream why it has none to a service.</summary>
    public static StreamError Of(ProxyError error) => error switch
    {
        ProxyError.InvalidEndpoint or ProxyError.NoAvailableUpstreams or ProxyError.ProtocolMismatch => StreamError.UnknownEndpoint,
        ProxyError.Unauthorized or ProxyError.EndpointNotPermitted or ProxyError.AddressNotPermitted => StreamError.UnknownEndpoint,
        ProxyError.UpstreamTimeout => StreamError.ServiceTimeout,
        ProxyError.Overloaded or ProxyError.RateLimited => StreamError.TooManyStreams,
        ProxyError.ClientGone => StreamError.Cancelled,
        _ => StreamError.ServiceUnreachable,
    };

    /// <summary>What the failed open of a stream is to the client whose request it was for.</summary>
    public static ProxyError OfOpen(StreamError error) => error switch
    {
        StreamError.UnknownEndpoint or StreamError.Draining => ProxyError.NoAvailableUpstreams,
        StreamError.TooManyStreams => ProxyError.Overloaded,
        StreamError.ServiceTimeout => ProxyError.UpstreamTimeout,
        _ => ProxyError.UpstreamUnreachable,
    };

    /// <summary>True for the codes with which an agent refuses a destination. They say nothing against the upstream.</summary>
    public static bool IsOfDestination(StreamError error) => error is >= StreamError.DestinationForbidden and <= StreamError.DestinationTimeout;
}
