using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Pico.Core.Tasks;
using Pico.Server.Auth.Catalog;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Access;

namespace Pico.Server.Tunnels;

/// <summary>
/// Keeps registrations true to the <see cref="EndpointCatalog"/>: when an ID's declaration changes, those that would be refused now are ended,
/// with the reason; the agent asks again from time to time. <see cref="OpenStreams"/> then judges what is open.
/// </summary>
internal sealed partial class RegistrationKeeper(
    CatalogLoader loader, TunnelAdmission admission, RouteTable routes, OpenStreams streams, TimeProvider time, ILogger<RegistrationKeeper> logger)
    : IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Channel<string> _changed = Channel.CreateUnbounded<string>(new UnboundedChannelOptions { SingleReader = true });

    /// <summary>Begins to follow the catalog, and waits a while for its sources to be known.</summary>
    public Task StartAsync(CancellationToken cancellationToken)
    {
        routes.Catalog.Changed += Note;
        routes.Catalog.ManyChanged += NoteMatching;
        var ids = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        ProcessLoop.Start("enforcing endpoint ownership", () => KeepAsync(ids), time, _stop.Token);
        loader.Start(endpointId => routes.TryGet(endpointId, out _), _stop.Token);
        return loader.WaitAsync(logger, cancellationToken);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _changed.Writer.TryComplete();
        _stop.Cancel();
        _stop.Dispose();
    }

    private void Note(string endpointId) => _changed.Writer.TryWrite(endpointId);

    // Streams can outlive their registration, so an endpoint without a route may still have some.
    private void NoteMatching(Func<string, bool> matches)
    {
        foreach (var endpointId in routes.Endpoints.Select(static endpoint => endpoint.EndpointId).Concat(streams.EndpointIds).Where(matches))
            Note(endpointId);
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
                TryReauthorize(tunnel, ids);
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
    private void TryReauthorize(TunnelRecord tunnel, HashSet<string> endpointIds)
    {
        try
        {
            Reauthorize(tunnel, endpointIds);
        }
        catch (Exception exception)
        {
            LogNotJudged(exception, tunnel.Connection.Remote.Name, tunnel.Connection.Remote.Id);
        }
    }

    private void Reauthorize(TunnelRecord tunnel, HashSet<string> endpointIds)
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

    [LoggerMessage(2327, LogLevel.Error, "Internal error while applying a change to {Endpoints}; it may remain partially applied until the next change.")]
    private partial void LogNotApplied(Exception exception, string endpoints);

    [LoggerMessage(2324, LogLevel.Error, "Internal error while rechecking the registrations of agent {Agent} ({AgentId}); keeping them until the next change.")]
    private partial void LogNotJudged(Exception exception, string agent, string agentId);
}
