using k8s;
using k8s.Models;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Settings;
using Pico.Kubernetes.Watching;

namespace Pico.Kubernetes.Cache;

/// <summary>What a leading controller knows of the cluster, kept by informers: all namespaces, or those that are watched.</summary>
internal sealed class ClusterView
{
    private readonly List<IInformer> _informers = [];
    private readonly string _connectsTo;
    private readonly Task _holdsTried = Task.CompletedTask;
    private readonly Task _recordTried = Task.CompletedTask;

    // By namespace; the empty name stands for all. Closed: its PicoEndpoints may not be read, as when it was deleted together with its Role.
    private readonly Dictionary<string, Task> _synced = [];
    private readonly Dictionary<string, TaskCompletionSource> _closed = [];

    public ClusterView(KubeClient client, ControllerOptions options, ReleaseDirectory releases, TimeProvider time, ILogger logger)
    {
        Releases = releases;
        EndpointPods = new(LocalEndpoints, Pods);
        _connectsTo = Release.Behind(options.Agent.Server);
        var clusterName = new ClusterName(options.ClusterName);
        ObjectStore<Workload> deployments = new(), statefulSets = new(), daemonSets = new();
        Workloads = [deployments, statefulSets, daemonSets];
        Claims = new(options.Namespace);
        Remote = new(client, options, time, logger);
        Customers = new(options.Namespace);
        Customers.Resources.Changed += (key, before, after) =>
        {
            Remote.NoteUse(key, before is not null, after is not null);
            foreach (var endpointId in key.Namespace == Claims.Home ? Claims.NoteHolds(before, after) : [])
                HoldChanged?.Invoke(endpointId);
        };
        WorkloadClusters.Changed += (key, before, after) =>
        {
            Remote.NoteUse(key, before is not null, after is not null);
            foreach (var endpointId in Remote.HasServers && key.Namespace == Claims.Home ? Claims.NoteItems(before, after) : [])
                HoldChanged?.Invoke(endpointId);
        };
        Endpoints.Changed += (key, before, after) =>
        {
            Claims.Note(before, after);
            Remote.NoteEndpoint(key, before, after);
            Customers.NoteEndpoint(key, before, after);
            LocalEndpoints.Set(key, after is { IsRemote: false } ? after : null);
        };
        if (options.HasLocalServers && IdRegistry.NameBeside(options.Deployment, "-controller") is { } recordName)
        {
            var records = new ObjectStore<IdRegistry>();
            records.Changed += (_, _, record) =>
            {
                foreach (var endpointId in record is null ? [] : Claims.NoteRecord(record))
                    HoldChanged?.Invoke(endpointId);
            };
            var query = ListQuery.ForName(options.Namespace, recordName);
            // A customer would take recorded IDs for good, so only a missing permission ends the wait.
            _recordTried = TryWatch(
                ResourceTypes.ConfigMaps, query, map => new IdRegistry(map, obeysUnused: true), records, e => e is KubeApiException { IsForbidden: true });
        }

        foreach (var @namespace in options.WatchNamespaces.Count > 0 ? options.WatchNamespaces : (IReadOnlyList<string?>)[null])
        {
            var everything = new ListQuery(@namespace);
            var first = _informers.Count;
            Watch(ResourceTypes.PicoEndpoints, everything, endpoint => Read(endpoint, options), Endpoints);
            Watch(ResourceTypes.Pods, everything, pod => AgentPod.Of(pod, clusterName), Pods);
            Watch(ResourceTypes.ConfigMaps, ListQuery.ForName(@namespace, PicoNames.ConfigMap), Trim, ConfigMaps);
            Watch(ResourceTypes.Deployments, everything with { LabelSelector = PicoNames.ManagedSelector }, GatewayState.Of, Gateways, isOptional: !options.ServiceRefs);
            if (options.ServiceRefs)
            {
                Watch(ResourceTypes.Services, everything, ServicePorts.Of, Services);
                Watch(ResourceTypes.EndpointSlices, everything, ServiceBackends.Of, Backends, isOptional: true);
            }

            _synced[@namespace ?? ""] = Task.WhenAll(_informers.Skip(first).Select(i => i.Synced));
            // Records and items hold IDs, so the work waits for them. But an upgrade may bring their CRD or permission later.
            var customersTried = TryWatch(ResourceTypes.PicoCustomers, everything, PicoCustomer.Trim, Customers.Resources);
            var clustersTried = TryWatch(ResourceTypes.PicoWorkloadClusters, everything, Trim, WorkloadClusters);
            if (@namespace is null || @namespace == Claims.Home)
                _holdsTried = Task.WhenAll(customersTried, clustersTried);
            // Only audits read these, so nothing waits for them.
            Watch(ResourceTypes.Deployments, everything, Workload.Of, deployments);
            Watch(ResourceTypes.StatefulSets, everything, Workload.Of, statefulSets);
            Watch(ResourceTypes.DaemonSets, everything, Workload.Of, daemonSets);
            Watch(ResourceTypes.Events, everything with { FieldSelector = "reason=FailedCreate" }, FailedCreate.Of, FailedCreates);
        }

        Task TryWatch<T, TItem>(ResourceType<T> type, ListQuery query, Func<T, TItem?> project, ObjectStore<TItem> store, Predicate<Exception>? isFinal = null)
            where T : IKubernetesObject<V1ObjectMeta>
            where TItem : class
        {
            var failed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _informers.Add(new Informer<T, TItem>(client, type, query, project, store, time, logger, OnFailure));
            return Task.WhenAny(_informers[^1].Synced, failed.Task);

            void OnFailure(Exception e)
            {
                if (isFinal?.Invoke(e) != false)
                    failed.TrySetResult();
            }
        }

        void Watch<T, TItem>(ResourceType<T> type, ListQuery query, Func<T, TItem?> project, ObjectStore<TItem> store, bool isOptional = false)
            where T : IKubernetesObject<V1ObjectMeta>
            where TItem : class
        {
            var closed = query.Namespace is { } name && typeof(T) == typeof(PicoEndpoint) ? _closed[name] = new(TaskCreationOptions.RunContinuationsAsynchronously) : null;
            _informers.Add(new Informer<T, TItem>(client, type, query, project, store, time, logger, OnFailure) { IsOptional = isOptional });

            void OnFailure(Exception e)
            {
                if (e is KubeApiException { IsForbidden: true })
                    closed?.TrySetResult();
            }
        }
    }

    /// <summary>A customer, a workload cluster or a namespace has taken or given up this endpoint ID.</summary>
    public event Action<string>? HoldChanged;

    /// <summary>Which release looks after what.</summary>
    public ReleaseDirectory Releases { get; }

    /// <summary>One store for each kind of workload.</summary>
    public IReadOnlyList<ObjectStore<Workload>> Workloads { get; }

    /// <summary>Events about pods that could not be made.</summary>
    public ObjectStore<FailedCreate> FailedCreates { get; } = new();

    /// <summary>What agents have answered, by pod.</summary>
    public ObjectStore<AgentReport> Reports { get; } = new();

    /// <summary>The EndpointSlices of Services, by their own names.</summary>
    public ObjectStore<ServiceBackends> Backends { get; } = new();

    public ObjectStore<PicoEndpoint> Endpoints { get; } = new();

    /// <summary>The endpoints that are not remote. Only these are searched when a pod or a Service changes.</summary>
    public ObjectStore<PicoEndpoint> LocalEndpoints { get; } = new();

    /// <summary>What remote endpoints need.</summary>
    public RemoteView Remote { get; }

    /// <summary>The PicoCustomers.</summary>
    public CustomerView Customers { get; }

    /// <summary>The PicoWorkloadClusters, without their specs, which the servers judge.</summary>
    public ObjectStore<PicoWorkloadCluster> WorkloadClusters { get; } = new();

    public ObjectStore<AgentPod> Pods { get; } = new();

    /// <summary>Which of <see cref="Pods"/> belong to which of <see cref="LocalEndpoints"/>.</summary>
    public EndpointPods EndpointPods { get; }

    public ObjectStore<ServicePorts> Services { get; } = new();

    public ObjectStore<GatewayState> Gateways { get; } = new();

    public ObjectStore<V1ConfigMap> ConfigMaps { get; } = new();

    /// <summary>Who has which endpoint ID.</summary>
    public EndpointIndex Claims { get; }

    /// <summary>Completes when everything is known for the first time. A watched namespace that is closed holds up no other.</summary>
    public Task Synced => Task.WhenAll(_synced
        .Select(s => _closed.TryGetValue(s.Key, out var closed) ? Task.WhenAny(s.Value, closed.Task) : s.Value)
        .Concat([Releases.Synced, _holdsTried, _recordTried]));

    /// <summary>False until a namespace that was closed at the start has been read in full.</summary>
    public bool Knows(string @namespace) => _synced.GetValueOrDefault(@namespace)?.IsCompleted != false;

    public Task RunAsync(CancellationToken stop) => Task.WhenAll(_informers.Select(i => i.RunAsync(stop)).Append(Remote.RunAsync(stop)));

    /// <summary>What the pod's agent has answered; null if it has not been asked.</summary>
    public AgentReport? ReportOf(AgentPod pod) => Reports.Get(pod.Key) is { } report && report.PodUid == pod.Uid ? report : null;

    /// <summary>The agent Deployment with the endpoint's name; null if there is none.</summary>
    public GatewayState? GatewayOf(PicoEndpoint endpoint) => Gateways.Get(new(endpoint.Key.Namespace, GatewayNames.NameFor(endpoint.Key.Name)));

    /// <summary>The pods behind the endpoint's Service; null if they are not known, or the Service selects none.</summary>
    public ServiceBackends? BackendsOf(PicoEndpoint endpoint) =>
        endpoint.Spec.ServiceRef?.Name is { } name && Services.Get(new(endpoint.Key.Namespace, name)) is { SelectsPods: true }
            ? ServiceBackends.Join(Array.FindAll(Backends.In(endpoint.Key.Namespace), slice => slice.Service == name))
            : null;

    /// <summary>The release that looks after the endpoint.</summary>
    public string OwnerOf(PicoEndpoint endpoint)
    {
        if (endpoint.IsRemote)
            return Releases.OwnerOfRemote(endpoint.Key.Namespace, endpoint.Status?.Release);
        var gateway = GatewayOf(endpoint);
        var hasOwnAgents = gateway is not null || endpoint.IsForService;
        return hasOwnAgents ? Releases.OwnerOf(endpoint.Key.Namespace, MarkOf(gateway, endpoint)) : OwnerOfConfigMap(endpoint.Key.Namespace);
    }

    /// <summary>True if the own release looks after the endpoint.</summary>
    public bool IsOurs(PicoEndpoint endpoint) => OwnerOf(endpoint) == Releases.Own;

    /// <summary>The release that writes the ConfigMap of the namespace.</summary>
    public string OwnerOfConfigMap(string @namespace) =>
        Releases.OwnerOf(@namespace, ConfigMaps.Get(new(@namespace, PicoNames.ConfigMap)) is { } map ? Release.MarkOf(map.Metadata) : MarkInStatus(@namespace));

    /// <summary>The endpoints of a namespace that sidecars serve.</summary>
    public PicoEndpoint[] SidecarEndpoints(string @namespace) =>
        [.. LocalEndpoints.In(@namespace).Where(e => e.IsForSidecars && e.Metadata.DeletionTimestamp is null && Verdict.Of(e, Claims).IsServed)];

    // A release that has only Roles sees no other and is seen by none. The server in an unmarked Deployment still shows that it is another's.
    private string? MarkOf(GatewayState? gateway, PicoEndpoint endpoint)
    {
        if (gateway is null)
            return Releases.MarkOf(endpoint);
        var connectsElsewhere = endpoint.Spec.Server is null && gateway.ConnectsTo != _connectsTo;
        return gateway.Mark.Length == 0 && connectsElsewhere ? gateway.ConnectsTo : gateway.Mark;
    }

    // An uninstallation removes the marked objects, and leaves the resources.
    private string? MarkInStatus(string @namespace) =>
        LocalEndpoints.In(@namespace).Where(e => e.IsForSidecars).Select(Releases.MarkOf).Min(StringComparer.Ordinal);

    private static PicoEndpoint Read(PicoEndpoint endpoint, ControllerOptions options)
    {
        new ClusterName(options.ClusterName).Resolve(endpoint);
        endpoint.Spec.ClientsProblem = options switch
        {
            { HasLocalServers: false } =>
                "has no effect in a workload cluster: remove it, and list the ServiceAccounts in this cluster's PicoWorkloadCluster, under spec.endpoints",
            { Agent.ClientAudience.Length: 0 } =>
                "requires servers that accept ServiceAccounts: ask your Pico administrator to set auth.serviceAccounts.enabled, or use access.token",
            _ => null,
        };
        endpoint.SetsProtocol = endpoint.IsForService && EndpointMetadata.IsProtocolInManifest(endpoint);
        endpoint.Metadata.ManagedFields = null;
        endpoint.Metadata.Annotations = null;
        return endpoint;
    }

    private static PicoWorkloadCluster? Trim(PicoWorkloadCluster cluster)
    {
        cluster.ReduceSpec();
        return PicoWorkloadCluster.Trim(cluster);
    }

    private static V1ConfigMap Trim(V1ConfigMap map)
    {
        map.Metadata.ManagedFields = null;
        map.Metadata.Annotations = null;
        return map;
    }
}
