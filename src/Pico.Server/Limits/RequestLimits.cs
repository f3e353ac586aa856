using System.Net;
using Pico.Core;
using Pico.Server.Errors;
using Pico.Server.Node;

namespace Pico.Server.Limits;

/// <summary>
/// Counts requests, upgraded connections and TCP streams against the limits of their client and of their endpoint:
/// <code>
///   client: in flight ─▶ client: rate ─▶ endpoint: in flight ─▶ endpoint: rate ─▶ served ─▶ exit
///      └─ 429 ───────────────┴─ 429 ───────────┴─ 503 ──────────────────┴─ 429
/// </code>
/// A job's token comes before both, and gives 429. The client comes first, so that what is refused of a flooding client uses nothing up that the
/// endpoint's other clients have. A request costs two interlocked operations for its endpoint, two for its client if that is limited; no lock, no allocation.
/// </summary>
internal sealed class RequestLimits(ProxyLimits options, LoadTable<ClientKey> clients, LimitMetrics metrics, TimeProvider time) : IAsyncDisposable
{
    private readonly Lazy<LoadTable<string>> _jobs = new(() => new(time)); // most nodes never see a token with limits
    private readonly Rate? _endpointRate = Rate.PerSecond(options.RatePerEndpoint, time);
    private readonly Rate? _clientRate = Rate.PerSecond(options.RatePerClient, time);

    /// <summary>True if requests are counted by client.</summary>
    private bool HasClientLimits => options.RequestsPerClient != 0 || _clientRate is not null;

    /// <summary>The trusted proxies that must be asked who the client of a request on <paramref name="connection"/> is; null if nobody needs to know.</summary>
    public TrustedNetworks? ProxiesToAsk(ConnectionClient? connection) => HasClientLimits ? connection?.Proxies : null;

    /// <summary>
    /// Counts a request in, or says why not. On success the caller owes one <see cref="RequestPermit.Exit"/>.
    /// </summary>
    /// <param name="endpoint">Where to.</param>
    /// <param name="connection">Who has the connection.</param>
    /// <param name="forwarded">For trusted proxies: the client they name; null if they name none, who is then not limited.</param>
    /// <param name="permit">What was counted.</param>
    /// <param name="job">The limits of the client's token, if they count.</param>
    public ProxyError TryEnter(ILimitedEndpoint endpoint, ConnectionClient? connection, IPAddress? forwarded, out RequestPermit permit, JobLimit? job = null)
    {
        if (job is null || _jobs.Value.Rent(job.Key) is not { } load)
            return TryEnterClient(endpoint, connection, forwarded, out permit);

        var hit = Hit(load.Requests, job.AtOnce, Limit.RequestsPerJob, job.RateIn(time), Limit.RatePerJob, time.GetTimestamp());
        if (hit is not null)
        {
            load.Return();
            metrics.Hit(hit.Value, $"the token of {PrintableText.Of(job.Name)}");
            permit = default;
            return ProxyError.RateLimited;
        }

        var error = TryEnterClient(endpoint, connection, forwarded, out permit);
        permit.Job = load;
        if (error != ProxyError.None)
            permit.Exit();
        return error;
    }

    /// <summary>As <see cref="TryEnter"/>, for a connection that was admitted before. No limit refuses it, and it uses up no rate.</summary>
    public RequestPermit CountIn(ILimitedEndpoint? endpoint, ConnectionClient? connection, IPAddress? forwarded, JobLimit? job)
    {
        var client = FindClient(connection, forwarded, out var isRented);
        var ofJob = job is null ? null : _jobs.Value.Rent(job.Key);
        foreach (var load in (ReadOnlySpan<Load?>)[endpoint?.Load, client?.Requests, ofJob?.Requests])
            load?.TryEnter(most: 0);
        return new(endpoint?.Load, client, isRented) { Job = ofJob };
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _jobs.IsValueCreated ? _jobs.Value.DisposeAsync() : default;

    /// <summary>How many requests <paramref name="endpoint"/> may have at once; 0: any number. Its owner can only lower the server's limit.</summary>
    public int MostOf(ILimitedEndpoint endpoint) =>
        endpoint.MaxRequests is { } own && (options.RequestsPerEndpoint == 0 || own < options.RequestsPerEndpoint) ? own : options.RequestsPerEndpoint;

    /// <summary>Counts a request that was refused with <paramref name="error"/>, if that was because of its size.</summary>
    public void CountSize(ProxyError error, EndPoint? client)
    {
        if (error is ProxyError.HeadTooLarge or ProxyError.BodyTooLarge)
            metrics.Hit(error == ProxyError.HeadTooLarge ? Limit.RequestHeadSize : Limit.RequestBodySize, client?.ToString() ?? "");
    }

    /// <summary>The greatest size of a request's body; null: any.</summary>
    public long? MaxBodySize => options.RequestBodySize == 0 ? null : options.RequestBodySize;

    private ProxyError TryEnterClient(ILimitedEndpoint endpoint, ConnectionClient? connection, IPAddress? forwarded, out RequestPermit permit)
    {
        permit = default;
        var client = FindClient(connection, forwarded, out var isRented);
        var now = time.GetTimestamp();
        var hit = client is null ? null : Hit(client.Requests, options.RequestsPerClient, Limit.RequestsPerClient, _clientRate, Limit.RatePerClient, now);
        if (hit is null)
        {
            hit = Hit(endpoint.Load, MostOf(endpoint), Limit.RequestsPerEndpoint, _endpointRate, Limit.RatePerEndpoint, now);
            if (hit is null)
            {
                permit = new RequestPermit(endpoint.Load, client, isRented);
                return ProxyError.None;
            }

            client?.Requests.Exit();
        }

        if (isRented)
            client?.Return();
        if (metrics.Count(hit.Value))
            metrics.Report(hit.Value, Describe(hit.Value, endpoint, connection?.Proxies is null ? connection?.Address : forwarded));
        return hit == Limit.RequestsPerEndpoint ? ProxyError.Overloaded : ProxyError.RateLimited;
    }

    private static string Describe(Limit limit, ILimitedEndpoint endpoint, IPAddress? client)
    {
        var isOfClient = limit is Limit.RequestsPerClient or Limit.RatePerClient;
        var address = client is null ? "" : $" at {new ClientKey(client)}";
        return isOfClient ? $"a client of {endpoint.EndpointId}{address}" : endpoint.EndpointId;
    }

    private KeyedLoad? FindClient(ConnectionClient? connection, IPAddress? forwarded, out bool isRented)
    {
        isRented = false;
        if (!HasClientLimits || connection is null)
            return null;
        isRented = connection.Proxies is not null;
        return !isRented ? connection.Load : forwarded is null ? null : clients.Rent(new ClientKey(forwarded));
    }

    private static Limit? Hit(Load load, int most, Limit inFlight, Rate? rate, Limit perSecond, long now)
    {
        if (!load.TryEnter(most))
            return inFlight;
        if (load.TryTake(rate, now))
            return null;
        load.Exit();
        return perSecond;
    }
}
