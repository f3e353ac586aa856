using System.Net;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Pico.Options.Endpoints;
using Pico.Server.Auth;
using Pico.Server.Errors;
using Pico.Server.Limits;
using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Errors;
using Pico.Server.Proxy.Forwarded;
using Pico.Server.Proxy.Ports;
using Pico.Server.Proxy.Routing;
using Pico.Server.Upstreams;

namespace Pico.Server.Proxy.General;

/// <summary>Whether a request that Kestrel has parsed may come in, by the rules of the lean path.</summary>
/// <param name="Error">Why not.</param>
/// <param name="Endpoint">Where it goes; null if there is none, or its token does not permit it.</param>
/// <param name="Token">What became of its token.</param>
/// <param name="Case">How the error is answered.</param>
internal readonly record struct ContextAdmission(ProxyError Error, EndpointUpstreams? Endpoint = null, TokenResult Token = default, ProblemCase Case = ProblemCase.Usual)
{
    /// <summary>Finds the endpoint, and holds the client to the rules of port and endpoint.</summary>
    public static async ValueTask<ContextAdmission> JudgeAsync(HttpContext context, ClientAccess access, EndpointFinder endpoints)
    {
        if (RequestDoubts.Has(context.Request))
            return new(ProxyError.BadRequest);

        var port = context.Features.Get<PortOptions>();
        var error = endpoints.Find(context.Request.Headers, port, out var name, out var endpoint);
        var rule = endpoint?.Policy.Access ?? AccessRule.OfPort;
        TokenResult token;
        try
        {
            var needsToken = access.NeedsToken(name.Span, rule, port) && !(rule.PassesPreflights && IsPreflight(context));
            token = await access.AdmitAsync(context, needsToken, ClientAccess.TakesBasic(endpoint?.Policy));
        }
        catch (OperationCanceledException)
        {
            return new(ProxyError.ClientGone);
        }

        if (ClientAccess.ErrorOf(token, name.Span) is not ProxyError.None and var refusal)
            return new(refusal, null, token, rule.TakesBasic ? ProblemCase.AsksForPassword : ProblemCase.Usual);
        return new(rule.Networks is null || rule.Admits(ClientOf(context)) ? error : ProxyError.AddressNotPermitted, endpoint, token);
    }

    /// <summary>The address that access rules judge. Null if it is in doubt (<see cref="ForwardedClient.FindSurely"/>).</summary>
    public static IPAddress? ClientOf(HttpContext context)
    {
        var peer = context.Connection.RemoteIpAddress;
        return context.Features.Get<ConnectionClient>()?.Proxies is { } proxies
            ? ForwardedClient.FindSurely(Value(ForwardedHeader.For), Value(ForwardedHeader.Forwarded), proxies, peer)
            : peer;

        byte[] Value(ForwardedHeader header) => Encoding.Latin1.GetBytes(context.Request.Headers[ForwardedHeaderNames.Name(header)].ToString());
    }

    private static bool IsPreflight(HttpContext context) =>
        context.Request is { Method: "OPTIONS", Headers: { Origin.Count: > 0, AccessControlRequestMethod.Count: > 0, Upgrade.Count: 0 } }
        && context.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody != true;
}
