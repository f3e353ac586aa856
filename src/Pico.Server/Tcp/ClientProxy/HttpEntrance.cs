using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;
using Pico.Core;
using Pico.Core.Tasks;
using Pico.Server.Errors;
using Pico.Server.Limits;
using Pico.Server.Observing;
using Pico.Server.Proxy;
using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Connections;
using Pico.Server.Relays;
using Pico.Server.Relays.Outcomes;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Access;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Transports;

namespace Pico.Server.Tcp.ClientProxy;

/// <summary>A client of the client proxy or of <c>forward</c> that may reach an HTTP endpoint. It is a feature of its connection.</summary>
/// <param name="Caller">The client's identity.</param>
/// <param name="Endpoint">Where its requests go.</param>
/// <param name="Client">The facts to recheck when access rules change.</param>
/// <param name="CountBytes">Reads how many bytes it has sent, and how many it was sent.</param>
internal sealed record HttpCaller(TcpCaller Caller, EndpointUpstreams Endpoint, AdmittedClient Client, Func<(long In, long Out)>? CountBytes = null);

/// <summary>
/// Leads a connection of the client proxy or of <c>forward</c> to an HTTP endpoint.
/// Its bytes are not relayed, since the endpoint's settings hold for each request:
/// <code>
///   connection ─1▶ admitted? ─2▶ in-memory listener ─3▶ bound to endpoint, token and address ─4▶ sniffer, as on the proxy port
/// </code>
/// </summary>
internal sealed partial class HttpEntrance(
    RouteTable routes, ClientAccess access, OpenConnections open, RequestObserver observer, TcpOutcomes outcomes, TimeProvider time,
    ILoggerFactory loggers)
{
    /// <summary>How long a client of <c>forward</c> has to take its last response, after the node has ended its connection.</summary>
    private static readonly TimeSpan LastBytes = TimeSpan.FromMinutes(5);

    /// <summary>A connection is asked to close this long before its token is refused, so that the requests on their way are still served.</summary>
    private static readonly TimeSpan ExpiryNotice = TimeSpan.FromSeconds(5);

    // Users filter logs by this category.
    private readonly ILogger _logger = loggers.CreateLogger("Pico.Server.Tcp.Door.HttpEntrance");

    private LogThrottle _tlsLines;

    /// <summary>Where the connections reach Kestrel.</summary>
    public HandoverListener Listener { get; } = new() { EndPoint = HandoverEndPoint.ClientProxy };

    /// <summary>
    /// Admits the caller if <paramref name="endpointId"/> speaks HTTP, the token names it without a wildcard, and its access rule allows the caller.
    /// Otherwise returns null, and <see cref="TcpAdmission"/> serves or refuses the caller.
    /// </summary>
    public HttpCaller? TryAdmit(string endpointId, TcpCaller caller) // 1
    {
        if (caller.Token?.Endpoints.Name(endpointId) != true || !routes.TryRoute(endpointId, out var endpoint) || endpoint.Protocol == EndpointProtocol.Tcp)
            return null;
        var client = caller.Admitted;
        return client.MayKnow(endpoint) && client.MayReach(endpointId, endpoint.Policy) ? new(caller, endpoint, client) : null;
    }

    /// <summary>Serves a client proxy connection until it ends. Its SOCKS5 or CONNECT request is already answered.</summary>
    public Task ServeAsync(ConnectionContext connection, HttpCaller admitted)
    {
        var socket = connection.Features.GetRequiredFeature<IConnectionSocketFeature>().Socket;
        (long In, long Out) last = default;
        connection.Features.Set(admitted with { CountBytes = Count });
        return Listener.RunAsync(connection); // 2

        // The kernel's byte counters cost requests nothing. A closed socket has none, so the last values are kept.
        // Only Linux provides them, and they include the login and TLS.
        (long, long) Count() =>
            TcpState.TryGetAcknowledged(socket, out var sent, out _) && TcpState.CountBytes(socket) is { } all ? last = (all - sent, sent) : last;
    }

    /// <summary>Serves an accepted stream of <c>forward</c> to its end.</summary>
    public async Task ServeAsync(TunnelStream stream, HttpCaller admitted)
    {
        using var closed = new CancellationTokenSource();
        await using var connection = new StreamConnection(stream, closed);
        connection.Features.Set(admitted with { CountBytes = () => connection.Bytes });
        await connection.RunAsync(Listener.RunAsync(connection), LastBytes, time); // 2
    }

    /// <summary>Connection middleware of <see cref="Listener"/>. It ends the connection when its permission is withdrawn, also between two requests.</summary>
    public async Task OnConnectionAsync(ConnectionContext connection, ConnectionDelegate next) // 3
    {
        var (caller, endpoint, client, countBytes) = connection.Features.GetRequiredFeature<HttpCaller>();
        connection.RemoteEndPoint = caller.SureAddress is { } address ? new IPEndPoint(address, caller.Peer?.Port ?? 0) : null;
        var pass = new ClientProxyPass(endpoint.EndpointId, caller.Token!) { IsOfForward = caller.Entrance == TcpEntrance.Forward, Named = caller.Named };
        FirstBytesWatch? first = null;
        connection.Features.Set(pass);
        var (watch, work) = (caller.Observe(observer), connection.Features.GetRequiredFeature<ConnectionWork>());
        using var permission = access.Streams.NeedsWatch(caller.Token)
            ? access.Streams.Watch(cause => work.Cut("Access was revoked.", cause))
            : null;
        using var over = new CancellationTokenSource();
        try
        {
            permission?.Client = client;
            if (permission?.Follow(endpoint.EndpointId) == false)
                return;
            using var listed = open.Add(endpoint.EndpointId, caller, countBytes!);
            BackgroundTask.Own(CloseBeforeExpiryAsync(connection, pass, over.Token), "watching a login's expiry", connection, static client => client.Abort());
            BackgroundTask.Own(CloseWhenUnservedAsync(connection, endpoint, over.Token), "watching an endpoint", connection, static client => client.Abort());
            first = new(outcomes.IsHttpInDoubt(endpoint.EndpointId) ? () => outcomes.RecordNotHttp(endpoint.EndpointId) : null, time);
            connection.Features.Set(first);
            await next(connection); // 4
            if (first.Kind == FirstBytesKind.Tls && _tlsLines.TryTake(time))
                LogTls(caller.Address, endpoint.EndpointId);
        }
        finally
        {
            await over.CancelAsync();
            var cause = ExchangeRules.FindCause(permission, StreamError.None, work);
            var bytes = countBytes!();
            watch?.AddIn(bytes.In);
            watch?.AddOut(bytes.Out);
            watch?.Explain(cause);
            var error = first is { IsRefused: true } ? ProxyError.ProtocolMismatch : cause == EndCause.None ? ProxyError.None : ProxyError.ClientGone;
            watch?.End(endpoint.EndpointId, status: 0, error);
        }
    }

    // Asks the connection to close as its token expires. Running requests finish, and the client has to log in again.
    private async Task CloseBeforeExpiryAsync(ConnectionContext connection, ClientProxyPass pass, CancellationToken over)
    {
        if (pass.RefusedFrom is not { } end)
            return;
        // A client that connects this close to expiry has no newer token, so closing early would only make it reconnect.
        var isLate = end - time.GetUtcNow() < 2 * ExpiryNotice;
        await WallClock.WaitUntilAsync(isLate ? end : end - ExpiryNotice, time, over).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!over.IsCancellationRequested)
            connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();
    }

    // Asks the connection to close when the endpoint has no agents left. Access may have been withdrawn at the tunnel's node,
    // which can end running requests but cannot close this connection.
    private static async Task CloseWhenUnservedAsync(ConnectionContext connection, EndpointUpstreams endpoint, CancellationToken over)
    {
        var changed = endpoint.Changed;
        do
        {
            await changed.WaitAsync(over).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            changed = endpoint.Changed;
        }
        while (!endpoint.Upstreams.IsEmpty && !over.IsCancellationRequested);

        if (!over.IsCancellationRequested)
            connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();
    }

    [LoggerMessage(2459, LogLevel.Warning,
        "Refused a client at {Address} that started a TLS handshake with the HTTP endpoint {EndpointId}. "
        + "The client must use an http:// URL: the agent adds TLS if the endpoint's address begins with https://. "
        + "For end-to-end TLS, use a tcp:// endpoint.")]
    private partial void LogTls(IPAddress? address, string endpointId);
}
