using System.Globalization;
using k8s;
using k8s.Models;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Cache.Servers;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Settings;
using Pico.Kubernetes.Watching;

namespace Pico.Kubernetes.Cache;

/// <summary>What a leader knows of its own namespace for remote endpoints: servers, Services, NetworkPolicies and ports. No other work waits for it.</summary>
internal sealed class RemoteView
{
    private static readonly Programming Disabled = new(
        false, "RemoteDisabled",
        "This installation does not serve remote endpoints: set server.servicePorts, and either cluster.kubernetesDiscovery or auth.serviceAccounts.enabled.");

    private readonly List<IInformer> _informers = [];
    private readonly string _home;
    private volatile string? _refusal;
    private int _count;

    public RemoteView(KubeClient client, ControllerOptions options, TimeProvider time, ILogger logger)
    {
        (_home, Options, Ports, Survey) = (options.Namespace, options.Remote, new(time), new(time));
        Services.Changed += (key, _, service) => NoteService(key.Name, service);
        Policies.Changed += (key, _, policy) =>
        {
            // Policies add up: one that is left for a port would undo the next endpoint's restriction.
            Ports.Note($"networkpolicy/{key.Name}", PortRecord.Other, Numbers((policy?.Spec?.Ingress ?? []).SelectMany(rule => rule.Ports ?? []).Select(p => p.Port)));
            if (key.Name == Options.NetworkPolicy)
                Changed?.Invoke(null);
            else if (key.Name.StartsWith(RemoteObjects.PolicyPrefix, StringComparison.Ordinal))
                Changed?.Invoke(key.Name[RemoteObjects.PolicyPrefix.Length..]);
        };
        HasServers = options.HasLocalServers;
        IsEnabled = HasServers && Options.ServerLabels.Count > 0 && (options.WatchNamespaces.Count == 0 || options.WatchNamespaces.Contains(_home));
        if (IsEnabled)
        {
            Watch(ResourceTypes.Pods, string.Join(',', Options.ServerLabels), RunningServer.Of, Servers);
            Watch(ResourceTypes.Services, "", Trim, Services);
            if (Options.NetworkPolicy.Length > 0)
                Watch(ResourceTypes.NetworkPolicies, "", Trim, Policies);
        }

        Synced = Task.WhenAll(_informers.Select(i => i.Synced));

        void Watch<T, TItem>(ResourceType<T> type, string selector, Func<T, TItem?> project, ObjectStore<TItem> store)
            where T : IKubernetesObject<V1ObjectMeta>
            where TItem : class =>
            _informers.Add(new Informer<T, TItem>(client, type, new(_home, selector), project, store, time, logger, NoteFailure));
    }

    /// <summary>The resource of this name needs another look; null: all do.</summary>
    public event Action<string?>? Changed;

    /// <summary><see cref="IsInUse"/> may have changed.</summary>
    public event Action? UseChanged;

    /// <summary>How the servers are found and asked.</summary>
    public RemoteOptions Options { get; }

    /// <summary>False in a workload cluster, whose controller never calls the servers.</summary>
    public bool HasServers { get; }

    /// <summary>True if this installation serves remote endpoints.</summary>
    public bool IsEnabled { get; }

    /// <summary>Completes when everything has been listed once.</summary>
    public Task Synced { get; }

    /// <summary>Why nothing can be served: remote endpoints are off, or the API server forbids a first list. Else null.</summary>
    public Programming? Obstacle => !IsEnabled ? Disabled
        : !Synced.IsCompleted && _refusal is { } refusal ? new(false, Programming.Refused, $"The controller lacks a permission: {refusal}")
        : null;

    /// <summary>True while the namespace has a remote endpoint, a customer or a workload cluster.</summary>
    public bool IsInUse => Volatile.Read(ref _count) > 0;

    /// <summary>The servers' running pods.</summary>
    public ObjectStore<RunningServer> Servers { get; } = new();

    /// <summary>All Services of the namespace.</summary>
    public ObjectStore<V1Service> Services { get; } = new();

    /// <summary>All NetworkPolicies of the namespace.</summary>
    public ObjectStore<V1NetworkPolicy> Policies { get; } = new();

    /// <summary>The policy that isolates the servers; null if network policies are off.</summary>
    public V1NetworkPolicy? ServersPolicy => Policies.Get(new(_home, Options.NetworkPolicy)) is { Metadata.DeletionTimestamp: null } policy ? policy : null;

    /// <summary>Who has which port.</summary>
    public PortLedger Ports { get; }

    /// <summary>What the servers say.</summary>
    public ServerSurvey Survey { get; }

    /// <summary>Follows the namespace until <paramref name="stop"/>.</summary>
    public Task RunAsync(CancellationToken stop) => Task.WhenAll(_informers.Select(i => i.RunAsync(stop)));

    /// <summary>Notes that a PicoEndpoint changed.</summary>
    public void NoteEndpoint(ObjectKey key, PicoEndpoint? before, PicoEndpoint? after)
    {
        if (key.Namespace != _home)
            return;
        NoteUse(key, before?.IsRemote == true, after?.IsRemote == true);
        NotePorts(key.Name, PortRecord.Status, after?.Status?.TargetPort is { } port ? [port] : []);
    }

    /// <summary>Notes whether a resource needed the servers' reports, and whether it does now.</summary>
    public void NoteUse(ObjectKey key, bool before, bool after)
    {
        if (key.Namespace == _home && before != after && Interlocked.Add(ref _count, after ? 1 : -1) <= 1)
            UseChanged?.Invoke();
    }

    private static T Trim<T>(T item)
        where T : IKubernetesObject<V1ObjectMeta>
    {
        item.Metadata.ManagedFields = null;
        return item;
    }

    /// <summary>The numbered ports of the servers that a Service leads to.</summary>
    public static int[] TargetPortsOf(V1Service? service) => Numbers((service?.Spec?.Ports ?? []).Select(p => p.TargetPort));

    private static int[] Numbers(IEnumerable<IntOrString?> ports) =>
        [.. ports.Select(p => int.TryParse(p?.Value, CultureInfo.InvariantCulture, out var number) ? number : 0).Where(p => p > 0)];

    private void NoteFailure(Exception failure)
    {
        if (failure is KubeApiException { IsForbidden: true })
            _refusal ??= failure.Message;
    }

    private void NoteService(string name, V1Service? service)
    {
        var ports = TargetPortsOf(service);
        var isOfEndpoint = service is not null && (RemoteObjects.OwnerOf(service.Metadata) is not null || RemoteObjects.IsOrphan(service.Metadata));
        NotePorts(name, PortRecord.Service, isOfEndpoint ? ports : []);
        Ports.Note(name, PortRecord.Other, isOfEndpoint ? [] : ports);
        Changed?.Invoke(name);
    }

    private void NotePorts(string name, PortRecord record, int[] ports)
    {
        Ports.Note(name, record, ports);
        foreach (var rival in ports.SelectMany(Ports.Holders).Where(holder => holder != name))
            Changed?.Invoke(rival);
    }
}
