using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Observing;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Watching;

namespace Pico.Kubernetes.Controller;

/// <summary>Knows what a change concerns: turns what the informers report into work.</summary>
internal sealed class WorkPlanner
{
    /// <summary>Pods change many times while they start and stop; a status is written once for all of them.</summary>
    private static readonly TimeSpan PodSettling = TimeSpan.FromMilliseconds(300);

    /// <summary>An agent connects, registers and makes its PicoEndpoints ready in quick steps; a customer's status is written once for all of them.</summary>
    private static readonly TimeSpan CustomerSettling = TimeSpan.FromMilliseconds(300);

    /// <summary>Servers report a change at slightly different moments; a workload cluster's status is written once for all of them.</summary>
    private static readonly TimeSpan WorkloadClusterSettling = TimeSpan.FromMilliseconds(300);

    /// <summary>An audit reads everything, so one covers all changes of this time.</summary>
    private static readonly TimeSpan AuditSettling = TimeSpan.FromSeconds(2);

    private readonly ClusterView _view;
    private readonly WorkQueue<WorkItem> _queue;

    /// <summary>Follows the view from now on.</summary>
    public WorkPlanner(ClusterView view, WorkQueue<WorkItem> queue)
    {
        _view = view;
        _queue = queue;
        view.Endpoints.Changed += OnEndpoint;
        view.Remote.Changed += AddRemote;
        view.Remote.Survey.Changed += id =>
        {
            if (id is null)
                AddRemote(null);
            else if (view.Claims.Owner(id) is { IsRemote: true } owner)
                AddRemote(owner.Key.Name);
            foreach (var customer in id is null ? view.Customers.Resources.In(view.Claims.Home) : [])
                AddCustomer(customer.Key);
            AddCustomer(view.Customers.KeyOf(id));
            foreach (var cluster in id is null ? view.WorkloadClusters.In(view.Claims.Home) : [])
                AddWorkloadCluster(cluster.Key);
        };
        view.Remote.Survey.WorkloadClusters.Changed += name => AddWorkloadCluster(new(view.Claims.Home, name));
        view.WorkloadClusters.Changed += (key, _, _) => AddWorkloadCluster(key);
        view.Remote.Survey.CustomerChanged += name => AddCustomer(new ObjectKey(view.Claims.Home, name));
        view.Customers.Changed += key => _queue.Add(new WorkItem(WorkKind.Customer, key));
        view.HoldChanged += id =>
        {
            AddAudit();
            AddClaimants(view.Claims.Claimants(id));
            AddCustomer(view.Customers.KeyOf(id));
        };
        view.Pods.Changed += OnPod;
        view.Services.Changed += (key, _, _) => AddWhere(key.Namespace, e => e.Spec.ServiceRef?.Name == key.Name);
        view.Backends.Changed += (key, before, after) => AddWhere(key.Namespace, e => e.Spec.ServiceRef?.Name == (after ?? before)!.Service);
        view.EndpointPods.PodsChanged += AddAfterSettling;
        view.Reports.Changed += (key, _, _) => OnReport(key);
        view.FailedCreates.Changed += (_, _, _) => AddAudit();
        foreach (var workloads in view.Workloads)
            workloads.Changed += OnWorkload;
        view.Gateways.Changed += (key, _, _) =>
        {
            AddWhere(key.Namespace, e => GatewayNames.NameFor(e.Key.Name) == key.Name);
            AddLeftovers(key.Namespace);
        };
        view.ConfigMaps.Changed += (key, _, _) =>
        {
            _queue.Add(WorkItem.OfNamespace(key.Namespace));
            AddWhere(key.Namespace, e => e.IsForSidecars);
        };
    }

    /// <summary>Looks at everything in a namespace, or (null) in all: what drifted unseen is set right.</summary>
    public void AddAll(string? @namespace)
    {
        AddAudit();
        foreach (var endpoint in Of(_view.Endpoints))
            Add(endpoint.Key, endpoint);
        foreach (var customer in Of(_view.Customers.Resources))
            AddCustomer(customer.Key);
        foreach (var cluster in Of(_view.WorkloadClusters))
            AddWorkloadCluster(cluster.Key);
        foreach (var name in Of(_view.ConfigMaps).Select(m => m.Metadata.NamespaceProperty).Union(Of(_view.Endpoints).Select(e => e.Key.Namespace)))
            _queue.Add(WorkItem.OfNamespace(name));
        foreach (var pod in Of(_view.Pods))
        {
            _queue.Add(new WorkItem(WorkKind.Pod, pod.Key));
            _queue.Add(new WorkItem(WorkKind.PullSecrets, new("", pod.Key.Namespace)));
        }

        foreach (var name in Of(_view.Gateways).Select(g => g.Key.Namespace).Union(Of(_view.Pods).Select(p => p.Key.Namespace)))
            AddLeftovers(name);

        T[] Of<T>(ObjectStore<T> store)
            where T : class => @namespace is null ? store.All() : store.In(@namespace);
    }

    /// <summary>Looks for the problems of the cluster soon.</summary>
    public void AddAudit() => _queue.AddAfter(new WorkItem(WorkKind.Cluster, new("", "")), AuditSettling);

    private void OnEndpoint(ObjectKey key, PicoEndpoint? before, PicoEndpoint? after)
    {
        AddAudit();
        // The controller's own status comes back too; the look that it costs changes nothing.
        Add(key, before?.IsRemote == true ? before : after);
        foreach (var name in new[] { key.Name, before?.Spec.EndpointId, after?.Spec.EndpointId }.Distinct())
            AddCustomer(_view.Customers.KeyOf(name));
        if (before is { IsForService: true } && before.Metadata.Uid != after?.Metadata.Uid)
            AddLeftovers(key.Namespace);
        if (after is not null && before?.IsServing != after.IsServing)
            AddIfExcluded(after);
        if (before is not null && after is not null && before.Metadata.Generation == after.Metadata.Generation
            && before.Metadata.DeletionTimestamp == after.Metadata.DeletionTimestamp && before.ClaimedSince == after.ClaimedSince)
        {
            return;
        }

        _queue.Add(WorkItem.OfNamespace(key.Namespace));
        // The running agents of a Service follow its access rule.
        foreach (var pod in after is { IsForService: true } ? _view.EndpointPods.PodsOf(after) : [])
            _queue.Add(new WorkItem(WorkKind.Pod, pod.Key));
        AddClaimants(_view.Claims.Rivals(before).Concat(_view.Claims.Rivals(after)));
    }

    // The record takes effect on a resource only once its agents no longer serve.
    private void AddIfExcluded(PicoEndpoint endpoint)
    {
        if (endpoint.Spec.EndpointId is { } id && _view.Claims.Excludes(id, endpoint.Key.Namespace))
            AddClaimants(_view.Claims.Claimants(id));
    }

    private void AddClaimants(IEnumerable<ObjectKey> claimants)
    {
        foreach (var other in claimants)
        {
            Add(other, _view.Endpoints.Get(other));
            _queue.Add(WorkItem.OfNamespace(other.Namespace));
        }
    }

    private void OnPod(ObjectKey key, AgentPod? before, AgentPod? after)
    {
        if (before is null || after is null)
            _queue.Add(new WorkItem(WorkKind.PullSecrets, new("", key.Namespace)));
        if (after is { Agent: PicoNames.Gateway, IsLive: true })
            AddLeftovers(key.Namespace);
        AddAudit();
        if (after is not null)
            _queue.Add(new WorkItem(WorkKind.Pod, key));
        if (before is null || after is null || !NeedSameConfig(before, after))
            _queue.Add(WorkItem.OfNamespace(key.Namespace));
    }

    private static bool NeedSameConfig(AgentPod before, AgentPod after) =>
        before.IsLive == after.IsLive && before.ConfigHash == after.ConfigHash && before.HasLabelsOf(after);

    private void OnReport(ObjectKey key)
    {
        AddAudit();
        if (_view.Pods.Get(key) is not { } pod)
            return;
        _queue.Add(new WorkItem(WorkKind.Pod, key));
        foreach (var endpoint in _view.EndpointPods.EndpointsOf(pod))
            AddAfterSettling(endpoint.Key);
    }

    private void OnWorkload(ObjectKey key, Workload? before, Workload? after)
    {
        AddAudit();
        // Most changes are of its status, which an endpoint's conditions do not mention.
        if (before?.HasNoReplicas == after?.HasNoReplicas && LabelSelectors.AreSame(before?.AgentLabels, after?.AgentLabels))
            return;
        foreach (var endpoint in _view.LocalEndpoints.In(key.Namespace))
        {
            if (before?.IsSelectedBy(endpoint) == true || after?.IsSelectedBy(endpoint) == true)
                AddAfterSettling(endpoint.Key);
        }
    }

    private void AddAfterSettling(ObjectKey endpoint) => _queue.AddAfter(new WorkItem(WorkKind.Endpoint, endpoint), PodSettling);

    private void Add(ObjectKey key, PicoEndpoint? endpoint)
    {
        _queue.Add(new WorkItem(WorkKind.Endpoint, key));
        if (endpoint?.IsRemote == true)
            _queue.Add(new WorkItem(WorkKind.Remote, key));
    }

    private void AddLeftovers(string @namespace) => _queue.AddAfter(new WorkItem(WorkKind.Leftovers, new("", @namespace)), PodSettling);

    private void AddCustomer(ObjectKey? key)
    {
        if (key is { } known)
            _queue.AddAfter(new WorkItem(WorkKind.Customer, known), CustomerSettling);
    }

    private void AddWorkloadCluster(ObjectKey key) => _queue.AddAfter(new WorkItem(WorkKind.WorkloadCluster, key), WorkloadClusterSettling);

    private void AddRemote(string? name)
    {
        var home = _view.Claims.Home;
        foreach (var key in name is null ? _view.Endpoints.In(home).Where(e => e.IsRemote).Select(e => e.Key) : [new(home, name)])
            _queue.Add(new WorkItem(WorkKind.Remote, key));
    }

    private void AddWhere(string @namespace, Func<PicoEndpoint, bool> isConcerned)
    {
        foreach (var endpoint in _view.LocalEndpoints.In(@namespace).Where(isConcerned))
            _queue.Add(new WorkItem(WorkKind.Endpoint, endpoint.Key));
    }
}
