using System.Net;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Net.Http.Headers;
using Pico.Core;
using Pico.Server.Auth;
using Pico.Server.Errors;

namespace Pico.Server.Tunnels;

/// <summary>The WebSocket upgrade under every tunnel that a client opens to this node.</summary>
internal static class TunnelUpgrade
{
    /// <summary>The path agents upgrade on, on the upstream port.</summary>
    public const string AgentPath = "/pico/v1/tunnel";

    /// <summary>The path forward clients upgrade on, on the proxy port.</summary>
    public const string ForwardPath = "/pico/v1/forward";

    /// <summary>The sub-protocol: the tunnel protocol, version 1.</summary>
    public const string SubProtocol = "pico.v1";

    /// <summary>The longest name in DNS.</summary>
    private const int MaxHostLength = 253;

    /// <summary>No pings by the WebSocket itself: the tunnel pings, and measures by it.</summary>
    public static WebSocketOptions Options => new() { KeepAliveInterval = Timeout.InfiniteTimeSpan };

    /// <summary>Where the request comes from, for people.</summary>
    public static string AddressOf(HttpContext context) =>
        context.Connection.RemoteIpAddress is { } address ? new IPEndPoint(address, context.Connection.RemotePort).ToString() : "an unknown address";

    /// <summary>The name that the client says it has dialled, without the port: <c>Host</c>, or the TLS server name if that is an address.</summary>
    public static string HostOf(HttpContext context)
    {
        // The raw field, since HttpRequest.Host decodes punycode, and throws if that is malformed.
        var host = new HostString(context.Request.Headers.Host.ToString()).Host;
        var isName = host.Length > 0 && !IPAddress.TryParse(host, out _);
        return !isName && ServerNameOf(context) is { } serverName ? serverName : Normalize(host);
    }

    /// <summary>The name for which the client has asked for a certificate; null without TLS, or if it has sent none.</summary>
    public static string? ServerNameOf(HttpContext context) =>
        context.Features.Get<ITlsHandshakeFeature>()?.HostName is { Length: > 0 } name ? Normalize(name) : null;

    /// <summary>Upgrades the request, and gives what it is upgraded to; null, and answered, if it is no such upgrade.</summary>
    /// <param name="context">The request.</param>
    /// <param name="token">Its verified bearer credential, or <see cref="VerifiedToken.Anonymous"/>.</param>
    public static async Task<Stream?> TryAcceptAsync(HttpContext context, VerifiedToken token)
    {
        if (!context.WebSockets.IsWebSocketRequest)
        {
            NameWebSocket(context);
            await Problem.WriteAsync(context, StatusCodes.Status426UpgradeRequired, "upgrade_required", "This tunnel path requires a WebSocket upgrade.");
            return null;
        }

        if (!context.WebSockets.WebSocketRequestedProtocols.Contains(SubProtocol, StringComparer.Ordinal))
        {
            await Problem.WriteAsync(
                context, StatusCodes.Status400BadRequest, "bad_request", $"The WebSocket must offer the subprotocol {SubProtocol} (Sec-WebSocket-Protocol).");
            return null;
        }

        // Browsers let any page open a WebSocket to any address, including a port that kubectl forwards. They always send Origin.
        // A page cannot add a bearer credential to that request. A client certificate proves nothing here, since browsers send those.
        if (token == VerifiedToken.Anonymous && context.Request.Headers.ContainsKey(HeaderNames.Origin))
        {
            var message = $"Refused a tunnel from {AddressOf(context)}, because it has an Origin header and no verified token, as a web page's has. "
                + "Remove that header at the gateway, or set upstream.auth for agents, or proxy.auth for forwarders.";
            context.RequestServices.GetRequiredService<AuthGates>().Refusals.Record("Origin", message);
            await Problem.WriteAsync(context, StatusCodes.Status403Forbidden, "forbidden", message);
            return null;
        }

        return await UpgradeAsync(context);
    }

    private static string Normalize(string name) => PrintableText.Of(name[..Math.Min(name.Length, MaxHostLength)]).TrimEnd('.').ToLowerInvariant();

    /// <summary>Says what to upgrade to: the version (RFC 6455 4.4) and, where HTTP has an upgrade, the protocol (RFC 9110 7.8).</summary>
    private static void NameWebSocket(HttpContext context)
    {
        var headers = context.Response.Headers;
        headers.SecWebSocketVersion = "13";
        if (!HttpProtocol.IsHttp11(context.Request.Protocol))
            return;
        headers.Upgrade = "websocket";
        headers.Connection = "Upgrade, keep-alive"; // without the latter Kestrel would close the connection
    }

    private static async Task<Stream> UpgradeAsync(HttpContext context)
    {
        var headers = context.Response.Headers;
        headers.SecWebSocketProtocol = SubProtocol;
        // HTTP/2 (RFC 8441) has no handshake beyond that.
        if (context.Features.Get<IHttpExtendedConnectFeature>() is { IsExtendedConnect: true } connect)
            return await connect.AcceptAsync();
        headers.Connection = HeaderNames.Upgrade;
        headers.Upgrade = "websocket";
        headers.SecWebSocketAccept = Accept(context.Request.Headers.SecWebSocketKey.ToString());
        return await context.Features.GetRequiredFeature<IHttpUpgradeFeature>().UpgradeAsync();
    }

    private static string Accept(string key) =>
#pragma warning disable CA5350 // RFC 6455 section 4.2.2 asks for SHA-1; nothing secret depends on it.
        Convert.ToBase64String(SHA1.HashData(Encoding.ASCII.GetBytes(key.Trim() + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11")));
#pragma warning restore CA5350
}
