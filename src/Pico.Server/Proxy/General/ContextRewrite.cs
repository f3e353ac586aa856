using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;
using Microsoft.Net.Http.Headers;
using Pico.Server.Errors;
using Pico.Server.Observing;
using Pico.Server.Proxy.Forwarded;
using Pico.Server.Proxy.Rewriting;

namespace Pico.Server.Proxy.General;

/// <summary>Applies a <see cref="HeadRewrite"/> to a request that Kestrel has parsed, and to its response.</summary>
internal static class ContextRewrite
{
    /// <summary>Rewrites the request's fields, but for Host: the forwarders need the client's too. They find the rewrite as a feature.</summary>
    public static void Begin(HttpContext context, in ContextAdmission admitted)
    {
        var hop = context.Features.GetRequiredFeature<ForwardedHop>();
        if (!HeadRewrite.IsNeeded(admitted.Endpoint!, admitted.Policy, hop, admitted.Pass))
            return;

        var headers = context.Request.Headers;
        var rewrite = new HeadRewrite();
        var facts = new RequestFacts
        {
            Method = Bytes(context.Request.Method),
            Host = Bytes(headers.Host),
            Client = admitted.Client.Address,
            IsSecure = hop.IsSecure,
            Forwarded = Believed(ForwardedHeader.Forwarded),
            ForwardedHost = Believed(ForwardedHeader.Host),
            ForwardedProto = Believed(ForwardedHeader.Proto),
        };
        rewrite.Begin(admitted.Endpoint!, admitted.Policy, facts, headers.ContainsKey(HeadRewrite.NextAction), admitted.Pass);
        if (rewrite.Host is not null && !hop.IsTrusted)
            rewrite.ReadUntrustedHost(Sent(ForwardedHeader.Host), Sent(ForwardedHeader.Forwarded));
        foreach (var field in rewrite.RequestFields)
            Rewrite(headers, field, rewrite.ToService);
        context.Features.Set(rewrite);
        context.Response.OnStarting(RewriteResponseAsync, context);

        byte[] Believed(ForwardedHeader header) => hop.IsTrusted ? Sent(header) : [];

        byte[] Sent(ForwardedHeader header) => Bytes(headers[ForwardedHeaderNames.Name(header)]);
    }

    private static Task RewriteResponseAsync(object state)
    {
        var context = (HttpContext)state;
        var (headers, rewrite) = (context.Response.Headers, context.Features.GetRequiredFeature<HeadRewrite>());
        Func<string, string, string?> toClient = rewrite.ToClient;
        foreach (var field in rewrite.ResponseFields)
            Rewrite(headers, field, toClient);
        Rewrite(headers, rewrite.Session?.ResponseField, toClient);
        if (rewrite.NewCookie is { } cookie && !headers.ContainsKey(ProxyErrors.HeaderName))
            headers.Append(HeaderNames.SetCookie, cookie);
        return Task.CompletedTask;
    }

    private static void Rewrite(IHeaderDictionary headers, string? field, Func<string, string, string?> rewrite)
    {
        if (field is null || !headers.Remove(field, out var values))
            return;
        headers[field] = values.Select(value => rewrite(field, value ?? "")).OfType<string>().ToArray();
    }

    private static byte[] Bytes(StringValues values) => Encoding.Latin1.GetBytes(values.ToString());
}
