using System.Text;
using Microsoft.AspNetCore.Http;
using Pico.Server.Auth;
using Pico.Server.Errors;
using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Errors;
using Pico.Server.Proxy.Requests;
using Pico.Server.Proxy.Routing;
using Pico.Tunnel.Proxying;

namespace Pico.Server.Proxy.General;

/// <summary>
/// A plain request for an <c>http://</c> or <c>ws://</c> URL with a client proxy's login, which is what <c>HTTP_PROXY</c> makes most clients send.
/// The login names the endpoint. The URL's host belongs to the customer's network and is never used for routing, because it could match an unrelated endpoint.
/// </summary>
internal static class ClientProxyRequest
{
    /// <inheritdoc cref="RequestGate.IsClientProxyRequest"/>
    public static bool Is(HttpContext context, RequestGate gate)
    {
        var copy = KestrelHead.Copy(context, isUpgrade: false);
        var isClientProxyRequest = gate.IsClientProxyRequest(copy.Head, ClientContext.Of(context.Features, context.Connection.RemoteIpAddress));
        copy.Return();
        return isClientProxyRequest;
    }

    /// <summary>Verifies the login. Refuses <paramref name="request"/>, or gives it a <see cref="ClientProxyPass"/>.</summary>
    public static async ValueTask LogInAsync(HttpContext context, RequestHead head, AdmittedRequest request, ClientAccess access)
    {
        var headers = context.Request.Headers;
        // A duplicated header counts as missing, because an earlier proxy may have used a different value than Pico would.
        var endpoint = headers[EndpointResolver.HeaderName] is [var named] ? named : null;
        var login = access.BeginLogin(context.RequestAborted);
        if (!await login.AdmitAsync((headers.ProxyAuthorization is [var value] ? ProxyLogin.Parse(value, endpoint) : null) ?? new("", "")))
        {
            access.RecordRefusal(login);
            request.Token = TokenResult.Refused(TokenFailure.Malformed, login.Reason) with { Holder = login.Token };
            request.Note = access.Explain(login);
            request.Refuse(login.Error, ProblemCase.RefusesLogin);
        }
        else if (!IsPlainHttp(context, head))
        {
            // The node would send an https request in cleartext.
            request.Token = TokenResult.Valid(login.Token!);
            request.Note = login.Note;
            request.Refuse(ProxyError.BadRequest, ProblemCase.MissesClientProxy);
        }
        else
        {
            var pass = new ClientProxyPass(login.Endpoint.ToLowerInvariant(), login.Token!, DestinationOf(Encoding.Latin1.GetString(head.Host)));
            request.Context = request.Context with { Pass = pass };
            request.Hop = request.Hop.WithoutTls(); // the service must go by the URL's scheme, and not by the proxy's
        }
    }

    private static bool IsPlainHttp(HttpContext context, RequestHead head) => head.IsHttp2
        ? context.Request.Scheme.Equals("http", StringComparison.OrdinalIgnoreCase)
        : Ascii.EqualsIgnoreCase(head.Target[.."http://".Length], "http://");

    private static string DestinationOf(string authority) =>
        authority.EndsWith(':') ? $"{authority}80" : authority.LastIndexOf(':') > authority.LastIndexOf(']') ? authority : $"{authority}:80";
}
