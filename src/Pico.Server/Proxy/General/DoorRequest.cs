using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;
using Pico.Options.Endpoints;
using Pico.Server.Auth;
using Pico.Server.Errors;
using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Errors;
using Pico.Server.Proxy.Forwarded;
using Pico.Server.Proxy.Ports;
using Pico.Server.Proxy.Routing;
using Pico.Tunnel.Proxying;

namespace Pico.Server.Proxy.General;

/// <summary>
/// A plain request for an <c>http://</c> or <c>ws://</c> URL with a door's login, which is what <c>HTTP_PROXY</c> makes most clients send.
/// The login names the endpoint. The URL's host belongs to the customer's network and is never used for routing, because it could match an unrelated endpoint.
/// </summary>
internal static class DoorRequest
{
    /// <summary>True if <paramref name="context"/> holds a plain request with a door login. Every HTTP/2 request counts as having an absolute URL.</summary>
    public static bool Is(HttpContext context, ClientAccess access) =>
        HasLogin(context.Request.Headers) && HasDoor(context, access) && (HttpProtocol.IsHttp2(context.Request.Protocol) || OriginTarget.IsAbsolute(context));

    /// <inheritdoc cref="AdmissionFacts.MayAskForLogin"/>
    public static bool MayAskForLogin(HttpContext context, ClientAccess access) =>
        HttpProtocol.IsHttp11(context.Request.Protocol) && OriginTarget.IsAbsolute(context) && access.IsEnabled && HasDoor(context, access)
        && !context.Request.Headers.Keys.Any(static name => name.StartsWith(ClientCredential.OwnPrefix, StringComparison.OrdinalIgnoreCase));

    /// <summary>The refusal of a request for a <c>ws://</c> URL that has no login. Only the door takes that scheme.</summary>
    public static ContextAdmission RefuseWs(HttpContext context, ClientAccess access) => MayAskForLogin(context, access)
        ? new(ProxyError.Unauthorized, EndpointPolicy.None) { Problem = ProblemCase.AsksForLogin }
        : new(ProxyError.BadRequest, EndpointPolicy.None);

    /// <summary>
    /// Removes the login from the request and verifies it. Returns the refusal, or null after attaching a <see cref="DoorPass"/> to the request.
    /// </summary>
    public static async ValueTask<ContextAdmission?> LogInAsync(HttpContext context, ClientAccess access)
    {
        var headers = context.Request.Headers;
        headers.Remove(HeaderNames.ProxyAuthorization, out var values);
        // A duplicated header counts as missing, because an earlier proxy may have used a different value than Pico would.
        var endpoint = headers[EndpointResolver.HeaderName] is [var named] ? named : null;
        var login = access.BeginLogin(context.RequestAborted);
        if (!await login.AdmitAsync((values is [var value] ? ProxyLogin.Parse(value, endpoint) : null) ?? new("", "")))
        {
            access.RecordRefusal(login);
            var refused = TokenResult.Refused(TokenFailure.Malformed, login.Reason) with { Holder = login.Token };
            return new(login.Error, EndpointPolicy.None, Token: refused) { Problem = ProblemCase.RefusesLogin, Note = access.Explain(login) };
        }

        // Otherwise the node would send an https request in cleartext.
        if (!OriginTarget.IsPlainHttp(context))
            return new(ProxyError.BadRequest, EndpointPolicy.None, Token: TokenResult.Valid(login.Token!))
            {
                Problem = ProblemCase.MissesDoor,
                Note = login.Note,
            };

        context.Features.Set(new DoorPass(login.Endpoint.ToLowerInvariant(), login.Token!, DestinationOf(headers.Host.ToString())));
        context.Features.Set(context.Features.Get<ForwardedHop>()?.WithoutTls()); // the service must go by the URL's scheme, and not by the proxy's
        return null;
    }

    /// <summary>Removes a door login from a request that has already passed the door. Clients may repeat the login with every request.</summary>
    public static void HideLogin(IHeaderDictionary headers)
    {
        if (HasLogin(headers))
            headers.Remove(HeaderNames.ProxyAuthorization);
    }

    private static bool HasLogin(IHeaderDictionary headers) =>
        headers.ProxyAuthorization is { Count: > 0 } values && values.Any(ClientCredential.IsDoorLogin);

    private static bool HasDoor(HttpContext context, ClientAccess access) =>
        access.HasDoor(context.Features.Get<PortOptions>(), context.Features.Get<DoorPass>());

    private static string DestinationOf(string authority) =>
        authority.EndsWith(':') ? $"{authority}80" : authority.LastIndexOf(':') > authority.LastIndexOf(']') ? authority : $"{authority}:80";
}
