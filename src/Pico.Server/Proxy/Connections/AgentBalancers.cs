using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Pico.Server.Node;
using Pico.Server.Proxy.Connections.ProxyProtocol;
using Pico.Server.Proxy.Forwarded;
using Pico.Server.Upstreams;

namespace Pico.Server.Proxy.Connections;

/// <summary>
/// Replaces a load balancer's address with the agent's own on the upstream port, before status, logs and limits read it.
/// This port has its own trusted proxies, since agents often take a different route than clients.
/// </summary>
internal sealed partial class AgentBalancers
{
    private readonly TrustedNetworks _trusted;

    /// <summary>Reads <c>upstream.trusted-proxies</c>, and warns of a network that may be mistyped.</summary>
    public AgentBalancers(UpstreamOptions options, ProxyOptions proxy, TimeProvider time, ILogger<ProxyProtocolMiddleware> logger)
    {
        _trusted = new TrustedNetworks(options.TrustedProxies);
        foreach (var doubt in _trusted.Doubts)
            LogMistyped(logger, doubt);
        Header = options.ProxyProtocol ? new ProxyProtocolMiddleware(proxy, _trusted, time, logger) : null;
    }

    /// <summary>Reads the PROXY protocol's header; null if that is switched off.</summary>
    public ProxyProtocolMiddleware? Header { get; }

    /// <summary>Gives <paramref name="connection"/> the address that its header names. False if it lacks the header, and was aborted.</summary>
    public async Task<bool> ReadHeaderAsync(ConnectionContext connection)
    {
        var isRead = false;
        await Header!.OnConnectionAsync(connection, _ => Task.FromResult(isRead = true));
        return isRead;
    }

    /// <summary>
    /// Request middleware that applies <c>X-Forwarded-For</c> or <c>Forwarded</c> from a trusted proxy. The remote port is then unknown, and becomes 0.
    /// It also gives the request its <see cref="ClientOrigin"/>.
    /// </summary>
    public Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        // A balancer that uses the PROXY protocol passes on the agent's own headers, so they are not trusted.
        var isFromProxy = context.Features.Get<ProxySender>() is null && _trusted.Contains(context.Connection.RemoteIpAddress);
        context.Features.Set(ForwardedClient.OriginOf(context, isFromProxy ? _trusted : null));
        if (isFromProxy && ForwardedClient.Find(context, _trusted) is { } agent)
            (context.Connection.RemoteIpAddress, context.Connection.RemotePort) = (agent, 0);
        return next(context);
    }

    [LoggerMessage(2139, LogLevel.Warning, "upstream.trusted-proxies may be mistyped. {Doubt}.")]
    private static partial void LogMistyped(ILogger logger, string doubt);
}
