using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Watching;
using Pico.Options.Endpoints;
using Pico.Options.Tasks;

namespace Pico.Kubernetes.Discovery;

/// <summary>
/// Maps endpoint IDs to the namespaces that claim them through PicoEndpoints, for authorization. It ranks claims as the controller does.
/// Keeps the last known state while the API server is unavailable. Thread-safe.
/// </summary>
/// <remarks>
/// A server that does not trust this cluster's ServiceAccounts follows only remote endpoints. If it may not list those, it stops waiting after 30 s, and
/// then neither protects their IDs nor opens their ports. An invalid resource with <c>access</c> closes its ID, unless an older resource or another
/// namespace owns that.
/// </remarks>
public sealed partial class EndpointClaims
{
    private const string Everywhere = "*";

    // An API server that has just started returns 404 for custom resources until it has loaded their definitions.
    private const int RefusalsToBelieve = 4;

    // A RoleBinding can come a moment late, and an API server that has just started may refuse everybody.
    private static readonly TimeSpan WaitForPermission = TimeSpan.FromSeconds(30);

    // A resource's access still applies for this long after it is deleted, or its ID changes.
    // Agents serve until the kubelet has brought them the change: two minutes at most. An old one knows no rule of its own.
    private static readonly TimeSpan AccessOutlivesClaim = TimeSpan.FromMinutes(3);

    private readonly Lock _renewing = new();
    private readonly TimeProvider _time;
    private readonly EndpointIndex _index;
    private readonly ConcurrentDictionary<string, (bool, int, bool)> _remotes = new(StringComparer.OrdinalIgnoreCase); // written under _renewing
    private readonly Informer<PicoEndpoint, PicoEndpoint>? _ofHome;
    private readonly TaskCompletionSource _homeForbidden = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConcurrentDictionary<string, EndpointPolicy> _policies = new(StringComparer.OrdinalIgnoreCase); // written under _renewing
    private readonly Informer<PicoEndpoint, PicoEndpoint>[] _informers;
    private readonly ILogger _logger;
    private readonly TaskCompletionSource _noResource = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _refusals; // in a row, of all informers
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
        Recorder = record is { } key ? new(access.Client, new(key.Namespace, key.Name), _index, time, _logger) : null;
        Recorder?.Changed += NoteRecorded;
        var store = new ObjectStore<PicoEndpoint>();
        store.Changed += (_, before, after) => Note(before, after);
        var claiming = (namespaces is [] ? [Everywhere] : namespaces ?? []).Distinct().ToDictionary(n => n, n => Watch(n, Trim));
        var known = claiming.Values.Select(i => i.Synced);
        _informers = [.. claiming.Values];
        _ofHome = claiming.GetValueOrDefault(Everywhere) ?? claiming.GetValueOrDefault(home);
        if (_ofHome is null && home.Length > 0)
        {
            _ofHome = Watch(home, static e => e.IsRemote ? Trim(e) : null);
            _informers = [.. _informers, _ofHome];

            // Without the permission the server opens no ports, and other endpoints need not suffer.
            known = known.Append(Task.WhenAny(_ofHome.Synced, _homeForbidden.Task));
        }

        Known = Task.WhenAny(Task.WhenAll(known), _noResource.Task);

        Informer<PicoEndpoint, PicoEndpoint> Watch(string name, Func<PicoEndpoint, PicoEndpoint?> project) => new(
            access.Client, ResourceTypes.PicoEndpoints, new ListQuery(name == Everywhere ? null : name), project, store, time, _logger,
            failure => OnFailure(failure, isOfHome: name == Everywhere || name == home))
        {
            Guard = access.Guard,
        };
    }

    /// <summary>An endpoint ID may have another owner, policy or port than before. Handlers must not wait.</summary>
    public event Action<string>? Changed;

    /// <summary>
    /// Completes after the first full list of claims, or after repeated 404 responses show that the resource is not installed. No claim is known
    /// before that. Later 404 responses do not change the known claims.
    /// </summary>
    public Task Known { get; }

    /// <summary>Follows and writes the record of IDs; null if there is none. <see cref="Known"/> does not wait for it.</summary>
    public IdRecorder? Recorder { get; }

    /// <summary>Why <see cref="Known"/> has not completed; null once it has.</summary>
    public string? WhyUnknown => Known.IsCompleted ? null : _lastFailure;

    /// <summary>The remote endpoints by their IDs, in either case. The port is 0 while the controller has assigned none.</summary>
    public IReadOnlyDictionary<string, (bool IsTcp, int Port, bool IsOfCustomer)> Remotes => _remotes;

    /// <summary>True once <see cref="Remotes"/> has had the first full list, and <see cref="Changed"/> has reported it.</summary>
    public bool HasReadRemotes => _ofHome is { Synced.IsCompleted: true };

    /// <summary>True if the API server refused that list half a minute ago, or does not know the resource.</summary>
    public bool WasDeniedRemotes => _homeForbidden.Task.IsCompleted || _noResource.Task.IsCompleted;

    /// <summary>The namespace that has the ID, in either case; null if nobody claims it.</summary>
    public string? OwnerOf(string endpointId) => _index.Owner(endpointId)?.Key.Namespace;

    /// <summary>What the PicoEndpoint of the ID asks of the servers. Takes no lock and parses nothing.</summary>
    public EndpointPolicy PolicyOf(string endpointId) => _policies.GetValueOrDefault(endpointId, EndpointPolicy.None);

    /// <summary>Follows the claims until <paramref name="stop"/>.</summary>
    public Task RunAsync(CancellationToken stop) =>
        Task.WhenAll(_informers.Select(i => i.RunAsync(stop)).Append(Recorder?.RunAsync(stop) ?? Task.CompletedTask));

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
            Recorder?.Wake();
    }

    private static (string Uid, long? Generation, DateTime? Deleted, int? Port, DateTime? Since, string? Customer) Essence(PicoEndpoint endpoint) =>
        (endpoint.Metadata.Uid, endpoint.Metadata.Generation, endpoint.Metadata.DeletionTimestamp, endpoint.Status?.TargetPort, endpoint.ClaimedSince,
            EndpointMetadata.CustomerOf(endpoint));

    private void Renew(string endpointId, bool keepsAccess = true)
    {
        lock (_renewing)
        {
            var policy = _index.Policy(endpointId);
            if (_index.Owner(endpointId) is { IsRemote: true } owner)
                _remotes[endpointId] = (owner.Spec.Protocol == "TCP", owner.Status?.TargetPort ?? 0, EndpointMetadata.CustomerOf(owner) is not null);
            else
                _remotes.TryRemove(endpointId, out _);

            var isUnclaimed = OwnerOf(endpointId) is null && !_index.IsHeld(endpointId);
            if (policy != EndpointPolicy.None)
                _policies[endpointId] = policy;
            else if (keepsAccess && isUnclaimed && PolicyOf(endpointId).Access is { Restricts: true } access)
                BackgroundTask.Watch(ForgetLaterAsync(endpointId, _policies[endpointId] = new() { Access = access }), "forgetting an access rule");
            else
                _policies.TryRemove(endpointId, out _);
        }

        Changed?.Invoke(endpointId);
    }

    private async Task ForgetLaterAsync(string endpointId, EndpointPolicy kept)
    {
        await Task.Delay(AccessOutlivesClaim, _time);
        lock (_renewing)
        {
            if (!ReferenceEquals(PolicyOf(endpointId), kept))
                return;
            _policies.TryRemove(endpointId, out _);
        }

        Changed?.Invoke(endpointId);
    }

    private void OnFailure(Exception failure, bool isOfHome)
    {
        _lastFailure = failure.Message;
        if (isOfHome && failure is KubeApiException { IsForbidden: true } && !WasDeniedRemotes)
            ProcessLoop.Start("waiting for a permission", GiveUpOnHomeLaterAsync, _time, CancellationToken.None);
        if (failure is not KubeApiException { IsNotFound: true })
            Volatile.Write(ref _refusals, 0);
        else if (!Array.Exists(_informers, static i => i.Synced.IsCompleted) && Interlocked.Increment(ref _refusals) >= RefusalsToBelieve * _informers.Length && _noResource.TrySetResult())
            LogNoResource();
    }

    private async Task GiveUpOnHomeLaterAsync()
    {
        await Task.Delay(WaitForPermission, _time);
        _homeForbidden.TrySetResult();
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
