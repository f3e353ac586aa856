using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Pico.Server.Errors;
using Pico.Server.Proxy.Errors;

namespace Pico.Server.Proxy.General.H2c;

/// <summary>Finds trailers that a request has not announced. .NET's client cannot send any, and a service must not act on the request without them.</summary>
internal static class RequestTrailers
{
    /// <summary>How such a request ends.</summary>
    public static readonly ForwardResult Refusal = new(ProxyError.BadRequest, "Request trailers cannot be sent to an HTTP/2 service.")
    {
        Case = ProblemCase.RequestTrailers,
    };

    /// <summary>True if the client has ended its request with trailers.</summary>
    public static bool HaveArrived(HttpContext context) => context.Features.Get<IHttpRequestTrailersFeature>() is { Available: true, Trailers.Count: > 0 };
}
