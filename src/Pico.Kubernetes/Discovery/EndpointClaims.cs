using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Reconciling;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Watching;
using Pico.Options.Endpoints;

namespace Pico.Kubernetes.Discovery;

/// <summary>
/// Maps endpoint IDs to the namespaces that claim them through PicoEndpoints, for authorization. As in the controller, the oldest valid claim wins.
/// Keeps the last known state while the API server is unavailable. Thread-safe.
/// </summary>
public sealed partial class EndpointClaims
{
    // An API server that has just started returns 404 for custom resources until it has loaded their definitions.
    private const int RefusalsToBelieve = 4;

    // Agents serve until the kubelet has brought them the change: two minutes at most. An old one knows no rule of its own.
    private static readonly TimeSpan AccessOutlivesClaim = TimeSpan.FromMinutes(3);

    private readonly Lock _renewing = new();
    private readonly TimeProvider _time;
    private readonly EndpointIndex _index = new();
    private readonly ConcurrentDictionary<string, EndpointPolicy> _policies = new(StringComparer.OrdinalIgnoreCase); // written under _renewing
    private readonly Informer<PicoEndpoint, PicoEndpoint>[] _informers;
    private readonly ILogger _logger;
    private readonly TaskCompletionSource _noResource = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _refusals; // in a row, of all informers

    /// <summary>Asks nothing yet.</summary>
    /// <param name="access">The API server; it stays the caller's.</param>
    /// <param name="namespaces">The namespaces whose PicoEndpoints count; empty: all.</param>
    /// <param name="loggers">Where troubles are told.</param>
    /// <param name="time">The clock.</param>
    public EndpointClaims(KubeAccess access, IReadOnlyList<string> namespaces, ILoggerFactory loggers, TimeProvider time)
    {
        ArgumentNullException.ThrowIfNull(access);
        ArgumentNullException.ThrowIfNull(namespaces);
        _time = time;
        _logger = loggers.CreateLogger("Pico.Kubernetes");
        var store = new ObjectStore<PicoEndpoint>();
        store.Changed += (_, before, after) => Note(before, after);
        IEnumerable<string?> everywhere = [null];
        _informers = [.. (namespaces.Count > 0 ? namespaces.Distinct(StringComparer.Ordinal) : everywhere).Select(n => new Informer<PicoEndpoint, PicoEndpoint>(
            access.Client, ResourceTypes.PicoEndpoints, new ListQuery(n), Trim, store, time, _logger, OnFailure))];
        Known = Task.WhenAny(Task.WhenAll(_informers.Select(i => i.Synced)), _noResource.Task);
    }

    /// <summary>An endpoint ID may have another owner or another policy than before. What hears it only notes it.</summary>
    public event Action<string>? Changed;

    /// <summary>
    /// Completes after the first full list of claims, or after repeated 404 responses show that the resource is not installed. No claim is known
    /// before that. Later 404 responses do not change the known claims.
    /// </summary>
    public Task Known { get; }

    /// <summary>The namespace that has the ID, in either case; null if nobody claims it.</summary>
    public string? OwnerOf(string endpointId) => _index.Owner(endpointId)?.Key.Namespace;

    /// <summary>What the PicoEndpoint of the ID asks of the servers. Takes no lock and parses nothing.</summary>
    public EndpointPolicy PolicyOf(string endpointId) => _policies.GetValueOrDefault(endpointId, EndpointPolicy.None);

    /// <summary>Follows the claims until <paramref name="stop"/>.</summary>
    public Task RunAsync(CancellationToken stop) => Task.WhenAll(_informers.Select(i => i.RunAsync(stop)));

    private void Note(PicoEndpoint? before, PicoEndpoint? after)
    {
        _index.Note(before, after);
        if (before?.Spec.EndpointId is { } former)
            Renew(former);
        if (after?.Spec.EndpointId is { } present && !string.Equals(present, before?.Spec.EndpointId, StringComparison.OrdinalIgnoreCase))
            Renew(present);
    }

    private void Renew(string endpointId)
    {
        var policy = _index.Policy(endpointId);
        lock (_renewing)
        {
            if (policy != EndpointPolicy.None)
                _policies[endpointId] = policy;
            else if (OwnerOf(endpointId) is null && PolicyOf(endpointId).Access is { Restricts: true } access)
                _ = ForgetLaterAsync(endpointId, _policies[endpointId] = new() { Access = access });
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

    private void OnFailure(Exception failure)
    {
        if (failure is not KubeApiException { IsNotFound: true })
            Volatile.Write(ref _refusals, 0);
        else if (!Array.Exists(_informers, static i => i.Synced.IsCompleted) && Interlocked.Increment(ref _refusals) >= RefusalsToBelieve * _informers.Length && _noResource.TrySetResult())
            LogNoResource();
    }

    private static PicoEndpoint Trim(PicoEndpoint endpoint)
    {
        endpoint.Metadata.ManagedFields = null;
        endpoint.Metadata.Annotations = null;
        endpoint.Status = null;
        return endpoint;
    }

    [LoggerMessage(6611, LogLevel.Warning, "The PicoEndpoint CustomResourceDefinition is not installed, so no namespace claims any endpoint")]
    private partial void LogNoResource();
}
