using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Text;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Metrics;
using Pico.Server.Upstreams.Opening;
using Pico.Server.Upstreams.Pooling;
using Pico.Tunnel;
using Pico.Tunnel.Http2;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Proxy.General.H2c;

/// <summary>
/// One HTTP/2 client per upstream, whose connections are streams of its tunnel. A client lives until its upstream is withdrawn, and its requests finish then; its
/// connections are closed when they have been idle, and end with the tunnel.
/// </summary>
internal sealed class H2cClients(ProxyOptions options, RouteTable routes, UpstreamConnector connector, ServerMetrics metrics, TimeProvider time)
{
    /// <summary>The span of a request: the stream that is opened because of it continues its trace, though others use that stream too.</summary>
    public static readonly HttpRequestOptionsKey<ActivityContext> Trace = new("pico.trace");

    /// <summary>
    /// In KiB. A larger head closes the connection with all its requests, so this is set high. <see cref="H2cTransformer"/> enforces
    /// <see cref="ProxyOptions.MaxResponseHeadSize"/> and fails only the affected request.
    /// </summary>
    private const int MaxReadHead = 1024;

    private static readonly TimeSpan IdleConnection = TimeSpan.FromSeconds(60);

    /// <summary>A further connection takes a place at agent and service, so it closes sooner.</summary>
    private static readonly TimeSpan IdleFurtherConnection = TimeSpan.FromSeconds(10);

    private readonly ConditionalWeakTable<Upstream, H2cClient> _clients = [];
    private readonly Lock _making = new(); // an upstream tells only one client that it is withdrawn

    /// <summary>
    /// The client of <paramref name="upstream"/>. Where another agent could serve, a client that has been idle is replaced: its agent may have frozen
    /// since, and only a request that waits for a new connection can still go elsewhere.
    /// It is also replaced if its line may have died unnoticed, because only a request that has not been sent can time out safely.
    /// </summary>
    public H2cClient Get(EndpointUpstreams endpoint, Upstream upstream)
    {
        if (_clients.TryGetValue(upstream, out var client) && WillDo(client))
            return client;
        lock (_making)
        {
            if (_clients.TryGetValue(upstream, out var former) && WillDo(former))
                return former;
            client = Create(upstream);
            _clients.AddOrUpdate(upstream, client);
            upstream.OnWithdrawn(client.Retire);
            former?.Retire();
            return client;
        }

        bool WillDo(H2cClient found) => found.Idle < Upstream.SilentAfter || !(endpoint.HasOtherAgent(upstream) || upstream.MayHaveDiedIdle(found.Idle));
    }

    private H2cClient Create(Upstream upstream)
    {
        var further = new FurtherConnections(upstream, metrics, time);
        return new(CreateLane, further, time);

        H2cLane CreateLane(H2cClient client, int index) => index is 0 or H2cClient.UpgradeLane
            ? new(lane => Handler(IdleConnection, (trace, token) => OpenAsync(upstream, lane, forUpgrades: index != 0, trace, token)))
            : new(lane => Handler(IdleFurtherConnection, (trace, _) => OpenFurtherAsync(client, lane, index, trace)));

        async ValueTask<Stream> OpenFurtherAsync(H2cClient client, H2cLane lane, int index, ActivityContext trace)
        {
            var stream = await further.TakeAsync(index, client.WaitForFurther, trace);
            lane.Load = new(stream, client.Patience, time);
            return lane.Connections.Open(stream, new GreetedStream(stream));
        }
    }

    private SocketsHttpHandler Handler(TimeSpan idleTimeout, Func<ActivityContext, CancellationToken, ValueTask<Stream>> open) => new()
    {
        ConnectCallback = (connecting, cancellationToken) =>
            open(connecting.InitialRequestMessage.Options.TryGetValue(Trace, out var trace) ? trace : default, cancellationToken),
        ConnectTimeout = Timeout.InfiniteTimeSpan, // the callback has its own, which says of which upstream it was
        PooledConnectionIdleTimeout = idleTimeout,
        PooledConnectionLifetime = IdleStreams.MaxTimeInUse, // running calls go on
        EnableMultipleHttp2Connections = true,
        InitialHttp2StreamWindowSize = BudgetedConnections.ClientWindow,
        // No pings: services of gRPC end connections with more than one in five minutes (too_many_pings). That a service is gone its agent learns by TCP's keep-alive.
        MaxResponseHeadersLength = Math.Max(MaxReadHead, options.MaxResponseHeadSize / 1024 * 4),
        RequestHeaderEncodingSelector = static (_, request) => RequestBodyHandler.EncodingOf(request),
        ResponseHeaderEncodingSelector = static (_, _) => Encoding.Latin1,
        UseProxy = false,
        UseCookies = false,
        AllowAutoRedirect = false,
        AutomaticDecompression = System.Net.DecompressionMethods.None,
        ActivityHeadersPropagator = null,
    };

    private async ValueTask<Stream> OpenAsync(Upstream upstream, H2cLane lane, bool forUpgrades, ActivityContext trace, CancellationToken cancellationToken)
    {
        routes.TryGet(upstream.EndpointId, out var endpoint);
        // .NET fails only one waiting request for each failed connect. The others must not wait for a time-out each.
        if (IsSilent())
            throw Unresponsive(upstream);

        using var timeout = new CancellationTokenSource(options.ConnectTimeout > TimeSpan.Zero ? options.ConnectTimeout : Timeout.InfiniteTimeSpan, time);
        using var cancel = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            var beganAt = time.GetTimestamp();
            var opening = upstream.OpenAsync(client: null, trace, cancel.Token).AsTask();
            if (endpoint is not null && await FallsSilentAsync(endpoint, upstream, opening))
            {
                await cancel.CancelAsync();
                await ((Task)opening).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                // The service is not to blame, and the upstream is left out already. With this error the request may come back once the line has resumed.
                if (opening.IsCanceled)
                    throw Unresponsive(upstream);
            }

            var stream = await opening;
            stream.CarriesRequests &= !forUpgrades;
            connector.Accepted(upstream);
            endpoint?.NotePresent();
            stream.Traffic = metrics.TrafficOf(upstream.EndpointId);
            lane.Load = new(stream, ClogRules.Patience(roundTrip: time.GetElapsedTime(beganAt)), time);
            return lane.Connections.Open(stream, stream.AsStream());
        }
        catch (StreamException e)
        {
            throw Refused(upstream, e);
        }
        catch (OperationCanceledException e) when (timeout.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            if (IsSilent())
                throw Unresponsive(upstream);
            throw Refused(upstream, new StreamException(StreamError.ServiceTimeout, $"The connection to the service of '{upstream.EndpointId}' timed out.", e));
        }

        bool IsSilent() => endpoint is not null && upstream.IsPathSilent(endpoint);
    }

    private static StreamNotOpenedException Unresponsive(Upstream upstream) =>
        new(new(StreamError.TunnelLost, $"The link to the agent of '{upstream.EndpointId}' is unresponsive."));

    /// <summary>True as soon as the open waits for a silent line while another upstream is left. False if it ends first.</summary>
    private static async Task<bool> FallsSilentAsync(EndpointUpstreams endpoint, Upstream upstream, Task opening)
    {
        for (var changed = endpoint.Changed; !opening.IsCompleted; changed = endpoint.Changed)
        {
            if (upstream.IsPathSilent(endpoint) && Array.Exists(endpoint.Upstreams.ToArray(), static other => other is { IsOpen: true, IsSilent: false }))
                return true;
            await Task.WhenAny(opening, changed);
        }

        return false;
    }

    private StreamNotOpenedException Refused(Upstream upstream, StreamException reason)
    {
        connector.Refused(upstream, reason.Error, reason.Message);
        return new StreamNotOpenedException(reason);
    }
}
