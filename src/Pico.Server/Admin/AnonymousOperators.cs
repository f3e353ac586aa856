using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Pico.Core.Net;
using Pico.Server.Auth;
using Pico.Server.Errors;
using Pico.Server.Node;
using Pico.Server.Proxy.Connections.ProxyProtocol;
using Pico.Server.Proxy.Forwarded;
using Pico.Server.Proxy.Routing;
using Pico.Server.Tunnels;

namespace Pico.Server.Admin;

/// <summary>Decides who may read an admin port that requires no token.</summary>
internal static class AnonymousOperators
{
    private static readonly TimeSpan LookUpTimeout = TimeSpan.FromSeconds(2);

    private static Task<string?>? _fullName;

    /// <summary>Answers 403 and returns true, unless the request may pass. Probes do not come here.</summary>
    public static async Task<bool> TryRefuseAsync(HttpContext context, AuthGates gates)
    {
        var host = TunnelUpgrade.HostOf(context);
        if (MayBeRebound(context, host) && !host.Equals(await FindFullNameAsync(), StringComparison.OrdinalIgnoreCase))
        {
            var name = HostName.IsValid(host) ? host : "an invalid name";
            var message = $"Refused a request from localhost for another hostname ({name}), as a web page sends it after DNS rebinding. "
                + "If the name is this server's, add it to --own-hosts. Otherwise, use localhost or an IP address in the URL, "
                + "or require tokens with --admin.auth.* on the server.";
            gates.Refusals.Record("admin.auth", message);
            await Problem.WriteAsync(context, StatusCodes.Status403Forbidden, "forbidden", message);
            return true;
        }

        const string Remedy = "run 'pico token key --name admin' and set --admin.auth.public-key-files admin.pub";
        return await gates.TryRefuseAsync(context, OriginOf(context), gates.AnonymousOperators, Remedy);
    }

    // A page cannot rebind a name to a port with TLS, whose certificate would not match.
    // A service mesh's sidecar connects from another loopback address, such as 127.0.0.6, and a browser never does.
    private static bool MayBeRebound(HttpContext context, string host)
    {
        var peer = context.Connection.RemoteIpAddress;
        var isLocal = IPAddress.Loopback.Equals(peer) || IPAddress.IPv6Loopback.Equals(peer);
        if (!isLocal || context.Request.IsHttps)
            return false;
        return !IsLocalName(host) && !context.RequestServices.GetRequiredService<OwnHosts>().IsTrusted(host);
    }

    private static bool IsLocalName(string host)
    {
        if (host is "" or "localhost" or "localhost.localdomain")
            return true;
        if (host.EndsWith(".localhost", StringComparison.Ordinal) || IPAddress.TryParse(host, out _))
            return true;
        return host.Equals(Dns.GetHostName(), StringComparison.OrdinalIgnoreCase) || host.Equals(Environment.MachineName, StringComparison.OrdinalIgnoreCase);
    }

    // A look-up that has failed is repeated, since the nameserver may be back.
    private static Task<string?> FindFullNameAsync() =>
        _fullName is null or { IsCompletedSuccessfully: true, Result: null } ? _fullName = LookUpFullNameAsync() : _fullName;

    private static async Task<string?> LookUpFullNameAsync()
    {
        using var deadline = new CancellationTokenSource(LookUpTimeout, TimeProvider.System);
        try
        {
            return (await Dns.GetHostEntryAsync(Dns.GetHostName(), deadline.Token)).HostName;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return null;
        }
    }

    // The port trusts no proxy, so whomever one names must pass too.
    private static ClientOrigin OriginOf(HttpContext context)
    {
        var origin = ForwardedClient.OriginOf(context, proxies: null);
        return context.Features.Get<SkippedProxyHeader>() is { } header ? origin with { Named = [.. origin.Named ?? [], header.Source] } : origin;
    }
}
