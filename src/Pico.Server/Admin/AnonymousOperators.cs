using Microsoft.AspNetCore.Http;
using Pico.Server.Auth;
using Pico.Server.Node;
using Pico.Server.Proxy.Connections.ProxyProtocol;
using Pico.Server.Proxy.Forwarded;

namespace Pico.Server.Admin;

/// <summary>Decides who may read an admin port that requires no token.</summary>
internal static class AnonymousOperators
{
    /// <summary>Answers 403 and returns true, unless the request may pass. Probes do not come here.</summary>
    public static async Task<bool> TryRefuseAsync(HttpContext context, AuthGates gates)
    {
        const string Remedy = "run 'pico token key' and set --admin.auth.public-key-files";
        return await gates.TryRefuseAsync(context, OriginOf(context), gates.AnonymousOperators, Remedy);
    }

    // The port trusts no proxy, so whomever one names must pass too.
    private static ClientOrigin OriginOf(HttpContext context)
    {
        var origin = ForwardedClient.OriginOf(context, proxies: null);
        return context.Features.Get<SkippedProxyHeader>() is { } header ? origin with { Named = [.. origin.Named ?? [], header.Source] } : origin;
    }
}
