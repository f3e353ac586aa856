using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Watching;

namespace Pico.Kubernetes.Cache;

/// <summary>
/// Links each PicoEndpoint to the pods that it selects or that run its agents, so that nobody has to match all pods of a namespace against all its endpoints.
/// Selectors are matched only when a pod's labels or an endpoint's spec change. Thread-safe.
/// </summary>
/// <remarks>A store shows an object a moment before it tells of it. Whoever asks about such an object gets the result of a search instead.</remarks>
internal sealed class EndpointPods
{
    private readonly Lock _lock = new();
    private readonly ObjectStore<PodNode> _pods = new();
    private readonly ObjectStore<EndpointNode> _endpoints = new();

    /// <summary>Follows the stores, which are still empty.</summary>
    public EndpointPods(ObjectStore<PicoEndpoint> endpoints, ObjectStore<AgentPod> pods)
    {
        endpoints.Changed += (key, _, endpoint) => NoteEndpoint(key, endpoint);
        pods.Changed += (key, _, pod) =>
        {
            foreach (var endpoint in NotePod(key, pod))
                PodsChanged?.Invoke(endpoint);
        };
    }

    /// <summary>A pod of the endpoint with this key has come, changed or gone.</summary>
    public event Action<ObjectKey>? PodsChanged;

    /// <summary>The pods that the endpoint selects, with or without an agent, or that run its agents. In no order.</summary>
    public AgentPod[] PodsOf(PicoEndpoint endpoint)
    {
        lock (_lock)
        {
            var known = _endpoints.Get(endpoint.Key);
            var pods = known?.HasSpecOf(endpoint) == true ? known.Pods : FindPods(endpoint);
            return [.. pods.Select(node => node.Pod)];
        }
    }

    /// <summary>The endpoints that have the pod among their pods. In no order.</summary>
    public PicoEndpoint[] EndpointsOf(AgentPod pod)
    {
        lock (_lock)
        {
            var known = _pods.Get(pod.Key);
            var endpoints = known?.Pod.HasLabelsOf(pod) == true ? known.Endpoints : FindEndpoints(pod);
            return [.. endpoints.Select(node => node.Endpoint)];
        }
    }

    private static bool AreLinked(AgentPod pod, PicoEndpoint endpoint) => pod.IsSelectedBy(endpoint) || (endpoint.IsForService && pod.Serves(endpoint));

    private HashSet<PodNode> FindPods(PicoEndpoint endpoint) => [.. _pods.In(endpoint.Key.Namespace).Where(node => AreLinked(node.Pod, endpoint))];

    private List<EndpointNode> FindEndpoints(AgentPod pod) => [.. _endpoints.In(pod.Key.Namespace).Where(node => AreLinked(pod, node.Endpoint))];

    private void NoteEndpoint(ObjectKey key, PicoEndpoint? endpoint)
    {
        lock (_lock)
        {
            var before = _endpoints.Get(key);
            if (endpoint is not null && before?.HasSpecOf(endpoint) == true)
            {
                before.Endpoint = endpoint;
                return;
            }

            var after = endpoint is null ? null : new EndpointNode(endpoint, FindPods(endpoint));
            foreach (var pod in before?.Pods ?? [])
                pod.Endpoints.Remove(before!);
            foreach (var pod in after?.Pods ?? [])
                pod.Endpoints.Add(after!);
            _endpoints.Set(key, after);
        }
    }

    /// <summary>Gives the endpoints that had the pod, and those that have it now.</summary>
    private ObjectKey[] NotePod(ObjectKey key, AgentPod? pod)
    {
        lock (_lock)
        {
            var before = _pods.Get(key);
            if (pod is not null && before?.Pod.HasLabelsOf(pod) == true)
            {
                before.Pod = pod;
                return [.. before.Endpoints.Select(node => node.Endpoint.Key)];
            }

            var after = pod is null ? null : new PodNode(pod, FindEndpoints(pod));
            var former = before?.Endpoints ?? [];
            var present = after?.Endpoints ?? [];
            former.ForEach(endpoint => endpoint.Pods.Remove(before!));
            present.ForEach(endpoint => endpoint.Pods.Add(after!));
            _pods.Set(key, after);
            return [.. former.Union(present).Select(node => node.Endpoint.Key)];
        }
    }

    private sealed class PodNode(AgentPod pod, List<EndpointNode> endpoints)
    {
        public AgentPod Pod { get; set; } = pod;

        public List<EndpointNode> Endpoints { get; } = endpoints;
    }

    private sealed class EndpointNode(PicoEndpoint endpoint, HashSet<PodNode> pods)
    {
        public PicoEndpoint Endpoint { get; set; } = endpoint;

        public HashSet<PodNode> Pods { get; } = pods;

        public bool HasSpecOf(PicoEndpoint other) => Endpoint.Metadata.Uid == other.Metadata.Uid && Endpoint.Metadata.Generation == other.Metadata.Generation;
    }
}
