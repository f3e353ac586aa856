using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Pico.Options.Tasks;
using Pico.Server.Auth;
using Pico.Server.Auth.Claims;
using Pico.Server.Auth.Customers;
using Pico.Server.Auth.Ownership;
using Pico.Server.Auth.WorkloadClusters;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Access;

namespace Pico.Server.Tunnels;

/// <summary>
/// Keeps registrations true to who has which endpoint ID (<see cref="IEndpointClaims"/>, <see cref="CustomerBook"/>, <see cref="WorkloadClusterBook"/>):
/// when that changes, those that would be refused now are ended, with the reason; the agent asks again from time to time.
/// <see cref="OpenStreams"/> then judges what is open.
/// </summary>
internal sealed partial class RegistrationKeeper(
    UpstreamOptions options, AuthGates gates, TunnelAdmission admission, RouteTable routes, OpenStreams streams,
    TimeProvider time, ILogger<RegistrationKeeper> logger) : IDisposable
{
    /// <summary>How long the start waits for the claims: agents that come before those are known are refused, and ask again later.</summary>
    private static readonly TimeSpan StartPatience = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _stop = new();
    private readonly Channel<string> _changed = Channel.CreateUnbounded<string>(new UnboundedChannelOptions { SingleReader = true });

    private CustomerBook Customers => gates.Upstream.Customers;

    private WorkloadClusterBook Clusters => gates.Upstream.Clusters;

    /// <summary>Begins to follow the claims and the customers' records, where there are any, and waits a while for them to be known.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        gates.Entries.Changed += Note;
        Customers.UnknownIdsChanged += NoteAllOf;
        Clusters.RulesChanged += NoteMatching;
        var stop = _stop.Token;
        var ids = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        ProcessLoop.Start("enforcing endpoint ownership", () => KeepAsync(ids), time, stop);
        if (options.Claims is { } claims)
        {
            claims.Changed += Note;
            claims.Record?.Changed += Note;
            claims.Record?.UseRoutes(endpointId => routes.TryGet(endpointId, out _));
            claims.Record?.UseRules(admission.MayReserve);
            ProcessLoop.Start("watching PicoEndpoints", () => claims.RunAsync(stop), time, stop);
        }

        var (claimsKnown, customersKnown) = (options.Claims?.Known ?? Task.CompletedTask, Customers.IsEnabled ? Customers.Known : Task.CompletedTask);
        var recordKnown = options.Claims?.Record?.Known ?? Task.CompletedTask;
        try
        {
            await Task.WhenAll(claimsKnown, recordKnown, customersKnown, Clusters.Known).WaitAsync(StartPatience, time, cancellationToken);
        }
        catch (TimeoutException)
        {
            if (!claimsKnown.IsCompleted)
                LogNotKnown();
            if (!customersKnown.IsCompleted)
                LogCustomersNotKnown();
            if (!Clusters.IsKnown)
                LogClustersNotKnown();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (options.Claims is { } claims)
            claims.Changed -= Note;
        options.Claims?.Record?.Changed -= Note;
        gates.Entries.Changed -= Note;
        Customers.UnknownIdsChanged -= NoteAllOf;
        Clusters.RulesChanged -= NoteMatching;
        _changed.Writer.TryComplete();
        _stop.Cancel();
        _stop.Dispose();
    }

    private void Note(string endpointId) => _changed.Writer.TryWrite(endpointId);

    private void NoteAllOf(string customer)
    {
        var prefix = $"{customer}-";
        foreach (var endpoint in routes.Endpoints.Where(endpoint => endpoint.EndpointId.StartsWith(prefix, StringComparison.Ordinal)))
            Note(endpoint.EndpointId);
    }

    // Streams can outlive their registration, so an endpoint without a route may still have some.
    private void NoteMatching(EndpointPatterns patterns)
    {
        foreach (var endpointId in routes.Endpoints.Select(static endpoint => endpoint.EndpointId).Concat(streams.EndpointIds))
        {
            if (patterns.Permit(endpointId))
                Note(endpointId);
        }
    }

    // The IDs outlast a failure of this loop, so that its next run still applies their changes.
    private async Task KeepAsync(HashSet<string> ids)
    {
        while (ids.Count > 0 || await _changed.Reader.WaitToReadAsync())
        {
            // Many at once, such as after an outage, are one look at the registrations.
            while (_changed.Reader.TryRead(out var id))
                ids.Add(id);
            foreach (var id in ids)
                TryApply(id, () => Reconsider(id));
            foreach (var tunnel in ids.SelectMany(TunnelsOf).Distinct())
                TryJudge(tunnel, ids);
            TryApply(ids.Count == 1 ? ids.First() : $"{ids.Count} endpoints", () => streams.Review(ids));
            ids.Clear();
        }
    }

    // All registrations are bound first, so that other servers hear of the item once.
    private void Reconsider(string endpointId)
    {
        foreach (var upstream in routes.TryGet(endpointId, out var endpoint) ? endpoint.Upstreams : [])
            (upstream as LocalUpstream)?.ReadRule();
        routes.Reconsider(endpointId);
    }

    // A fault in one step must cost neither the other steps nor later changes.
    private void TryApply(string endpoints, Action step)
    {
        try
        {
            step();
        }
        catch (Exception exception)
        {
            LogNotApplied(exception, endpoints);
        }
    }

    private IEnumerable<TunnelRecord> TunnelsOf(string endpointId) => routes.TryGet(endpointId, out var endpoint)
        ? endpoint.Upstreams.ToArray().Select(upstream => (upstream as LocalUpstream)?.Record).OfType<TunnelRecord>()
        : [];

    // A fault with one must not let all others keep what is no longer theirs.
    private void TryJudge(TunnelRecord tunnel, HashSet<string> endpointIds)
    {
        try
        {
            Judge(tunnel, endpointIds);
        }
        catch (Exception exception)
        {
            LogNotJudged(exception, tunnel.Connection.Remote.Name, tunnel.Connection.Remote.Id);
        }
    }

    private void Judge(TunnelRecord tunnel, HashSet<string> endpointIds)
    {
        foreach (var (id, upstream) in tunnel.Upstreams)
        {
            upstream.ReadRule();
            var reason = endpointIds.Contains(upstream.EndpointId) ? admission.JudgeAgain(tunnel, upstream) : null;
            if (reason is null || !tunnel.Upstreams.TryRemove(id, out _))
                continue;
            admission.TellRefused(tunnel, upstream.EndpointId, $"The registration of '{upstream.EndpointId}' was removed: {reason}");
            routes.Withdraw(upstream);
            tunnel.Connection.EndRegistration(id, reason);
            LogEnded(tunnel.Connection.Remote.Name, tunnel.Connection.Remote.Id, upstream.EndpointId, reason);
        }
    }

    [LoggerMessage(2321, LogLevel.Warning, "Revoked the registration of {Endpoint} by agent {Agent} ({AgentId}): {Reason}")]
    private partial void LogEnded(string agent, string agentId, string endpoint, string reason);

    [LoggerMessage(2322, LogLevel.Warning,
        "Cannot read PicoEndpoints yet, so an agent can register an endpoint only if its token lists the exact ID. "
        + "The server needs permission to list and watch picoendpoints.pico.dev; will keep trying.")]
    private partial void LogNotKnown();

    [LoggerMessage(2766, LogLevel.Warning,
        "Cannot read PicoCustomers yet, so customers' agents get HTTP 503. "
        + "The server needs permission to list and watch picocustomers.pico.dev; will keep trying.")]
    private partial void LogCustomersNotKnown();

    [LoggerMessage(2784, LogLevel.Warning,
        "Cannot read PicoWorkloadClusters yet, so ServiceAccount clients, and agents whose tokens are signed with an unknown key, get HTTP 503; "
        + "will keep trying.")]
    private partial void LogClustersNotKnown();

    [LoggerMessage(2327, LogLevel.Error, "Internal error while applying a change to {Endpoints}; it may remain partially applied until the next change.")]
    private partial void LogNotApplied(Exception exception, string endpoints);

    [LoggerMessage(2324, LogLevel.Error, "Internal error while rechecking the registrations of agent {Agent} ({AgentId}); keeping them until the next change.")]
    private partial void LogNotJudged(Exception exception, string agent, string agentId);
}
