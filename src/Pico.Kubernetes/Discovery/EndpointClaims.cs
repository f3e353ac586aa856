using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Pico.Core.Tasks;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Watching;
using Pico.Model.Catalog;

namespace Pico.Kubernetes.Discovery;

/// <summary>
/// Maps endpoint IDs to the namespaces that claim them through PicoEndpoints, for authorization. It ranks claims as the controller does.
/// Keeps the last known state while the API server is unavailable. Thread-safe.
/// </summary>
/// <remarks>
/// A server that does not trust this cluster's ServiceAccounts follows only remote endpoints.
/// An invalid resource with <c>access</c> closes its ID, unless an older resource or another namespace owns that.
/// </remarks>
public sealed partial class EndpointClaims : IEndpointClaims
{
    private const string Everywhere = "*";

    // A resource's access still applies for this long after it is deleted, or its ID changes.
    // Agents serve until the kubelet has brought them the change: two minutes at most. An old one knows no rule of its own.
    private static readonly TimeSpan AccessOutlivesClaim = TimeSpan.FromMinutes(3);

    private readonly Lock _renewing = new();
    private readonly TimeProvider _time;
    private readonly EndpointIndex _index;
    private readonly IdRecorder? _recorder;
    private readonly Informer<PicoEndpoint, PicoEndpoint>? _ofHome;
    private readonly ConcurrentDictionary<string, EndpointClaim> _claims = new(StringComparer.OrdinalIgnoreCase); // written under _renewing
    private readonly Informer<PicoEndpoint, PicoEndpoint>[] _informers;
    private readonly ILogger _logger;
    private volatile string _lastFailure = "The API server has not responded yet.";

    /// <summary>Asks nothing yet.</summary>
    /// <param name="access">The API server; it stays the caller's.</param>
    /// <param name="namespaces">The namespaces whose PicoEndpoints count; empty: all; null: none.</param>
    /// <param name="loggers">Where troubles are told.</param>
    /// <param name="time">The clock.</param>
    /// <param name="home">The namespace whose remote PicoEndpoints count, also if it is not among <paramref name="namespaces"/>; empty: none.</param>
    /// <param name="record">The ConfigMap that records the namespace of each ID; null: there is none.</param>
    public EndpointClaims(
        KubeAccess access, IReadOnlyList<string>? namespaces, ILoggerFactory loggers, TimeProvider time, string home = "",
        (string Namespace, string Name)? record = null)
    {
        ArgumentNullException.ThrowIfNull(access);
        ArgumentNullException.ThrowIfNull(home);
        _index = new EndpointIndex(home);
        _time = time;
        _logger = loggers.CreateLogger("Pico.Kubernetes");
        _recorder = record is { } key ? new(access.Client, new(key.Namespace, key.Name), _index, time, _logger) : null;
        _recorder?.Changed += NoteRecorded;
        var store = new ObjectStore<PicoEndpoint>();
        store.Changed += (_, before, after) => Note(before, after);
        var claiming = (namespaces is [] ? [Everywhere] : namespaces ?? []).Distinct().ToDictionary(n => n, n => Watch(n, Trim));
        _informers = [.. claiming.Values];
        _ofHome = claiming.GetValueOrDefault(Everywhere) ?? claiming.GetValueOrDefault(home);
        if (_ofHome is null && home.Length > 0)
        {
            _ofHome = Watch(home, static e => e.IsRemote ? Trim(e) : null);
            _informers = [.. _informers, _ofHome];
        }

        Known = WhenKnownAsync();

        Informer<PicoEndpoint, PicoEndpoint> Watch(string name, Func<PicoEndpoint, PicoEndpoint?> project) => new(
            access.Client, ResourceTypes.PicoEndpoints, new ListQuery(name == Everywhere ? null : name), project, store, time, _logger,
            failure => _lastFailure = failure.Message)
        {
            Guard = access.Guard,
        };
    }

    /// <inheritdoc/>
    public event Action<string>? Changed;

    /// <inheritdoc/>
    public event Action<string>? Released;

    /// <inheritdoc/>
    public Task Known { get; }

    /// <inheritdoc/>
    public IIdRegistry? Registry => _recorder;

    /// <inheritdoc/>
    public string? WhyUnknown => Known.IsCompleted ? null : _lastFailure;

    /// <inheritdoc/>
    public IEnumerable<string> RemoteIds => _claims.Where(static claim => claim.Value.Remote is not null).Select(static claim => claim.Key);

    /// <inheritdoc/>
    public bool HasReadRemotes => _ofHome is { Synced.IsCompleted: true };

    /// <inheritdoc/>
    public EndpointClaim Find(ReadOnlySpan<char> endpointId) =>
        _claims.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(endpointId, out var claim) ? claim : EndpointClaim.None;

    /// <inheritdoc/>
    public Task RunAsync(CancellationToken stop) => Task.WhenAll(_informers.Select(i => i.RunAsync(stop)));

    /// <summary>Notes that a record of the release's namespace changed, since its entries hold their IDs against workloads.</summary>
    internal void NoteCustomer(PicoCustomer? before, PicoCustomer? after)
    {
        foreach (var endpointId in _index.NoteHolds(before, after))
            Renew(endpointId);
    }

    // The servers themselves remove the agents of a namespace that the record excludes, so its access need not outlive its claim.
    private void NoteRecorded(string endpointId)
    {
        if (_index.Claimants(endpointId).Count > 0)
            Renew(endpointId, keepsAccess: false);
    }

    private void Note(PicoEndpoint? before, PicoEndpoint? after)
    {
        _index.Note(before, after);

        // The controller writes a status whenever an agent comes or goes.
        if (before?.Metadata.Generation is not null && after is not null && Essence(before) == Essence(after))
            return;
        if (before?.Spec.EndpointId is { } former)
            Renew(former);
        if (after?.Spec.EndpointId is { } present && !string.Equals(present, before?.Spec.EndpointId, StringComparison.OrdinalIgnoreCase))
            Renew(present);
        if (after?.Spec.EndpointId is { } named && _index.IsContested(named))
            _recorder?.Wake();
    }

    private static (string Uid, long? Generation, DateTime? Deleted, int? Port, DateTime? Since, string? Customer) Essence(PicoEndpoint endpoint) =>
        (endpoint.Metadata.Uid, endpoint.Metadata.Generation, endpoint.Metadata.DeletionTimestamp, endpoint.Status?.TargetPort, endpoint.ClaimedSince,
            EndpointMetadata.CustomerOf(endpoint));

    private static RemoteEndpoint? RemoteOf(PicoEndpoint? owner) => owner is { IsRemote: true }
        ? new(owner.Spec.Protocol == "TCP", owner.Status?.TargetPort ?? 0, EndpointMetadata.CustomerOf(owner) is not null)
        : null;

    private void Renew(string endpointId, bool keepsAccess = true)
    {
        bool isReleased;
        lock (_renewing)
        {
            var former = Find(endpointId);
            var owner = _index.Owner(endpointId);
            var claim = new EndpointClaim(owner?.Key.Namespace, _index.Policy(endpointId), RemoteOf(owner));
            if (owner is { IsRemote: false, Spec.HasClients: true })
                claim = claim with { Clients = PicoEndpointPolicy.ClientsOf(owner.Spec) };
            var isUnclaimed = claim == EndpointClaim.None && !_index.IsHeld(endpointId);
            if (keepsAccess && isUnclaimed && former.Policy.Access.Restricts)
            {
                claim = claim with { Policy = new() { Access = former.Policy.Access, HasClients = former.Policy.HasClients } };
                BackgroundTask.Watch(ForgetLaterAsync(endpointId, claim), "forgetting an access rule");
            }

            if (claim == EndpointClaim.None)
                _claims.TryRemove(endpointId, out _);
            else
                _claims[endpointId] = claim;
            isReleased = owner is null && former.Namespace is { } loser && !_index.Excludes(endpointId, loser);
        }

        if (isReleased)
            Released?.Invoke(endpointId);
        Changed?.Invoke(endpointId);
    }

    private async Task ForgetLaterAsync(string endpointId, EndpointClaim kept)
    {
        await Task.Delay(AccessOutlivesClaim, _time);
        lock (_renewing)
        {
            if (!ReferenceEquals(Find(endpointId), kept))
                return;
            _claims.TryRemove(endpointId, out _);
        }

        Changed?.Invoke(endpointId);
    }

    private async Task WhenKnownAsync()
    {
        var listed = Task.WhenAll(_informers.Select(static informer => informer.Synced));
        if (await Task.WhenAny(listed, Task.WhenAll(_informers.Select(static informer => informer.NotInstalled))) != listed)
            LogNoResource();
    }

    private static PicoEndpoint Trim(PicoEndpoint endpoint)
    {
        endpoint.Metadata.ManagedFields = null;
        endpoint.Metadata.Annotations = null;
        endpoint.Status = endpoint.Status is { } status ? new() { TargetPort = status.TargetPort, Claim = status.Claim } : null;
        return endpoint;
    }

    [LoggerMessage(6611, LogLevel.Warning, "The PicoEndpoint CustomResourceDefinition is not installed, so namespaces cannot claim endpoints")]
    private partial void LogNoResource();
}
