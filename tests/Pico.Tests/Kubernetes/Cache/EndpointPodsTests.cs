using k8s.Models;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Watching;

namespace Pico.Tests.Kubernetes.Cache;

/// <summary>The links between pods and PicoEndpoints, compared with a search of the stores.</summary>
public sealed class EndpointPodsTests
{
    private readonly ObjectStore<PicoEndpoint> _endpoints = new();
    private readonly ObjectStore<AgentPod> _pods = new();
    private readonly EndpointPods _links;

    public EndpointPodsTests() => _links = new(_endpoints, _pods);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Links_AfterAnyChange_AreWhatASearchFinds(int seed)
    {
        var random = new Random(seed);
        var told = new HashSet<ObjectKey>();
        _links.PodsChanged += key => told.Add(key);

        for (var step = 0; step < 1000; step++)
        {
            var key = new ObjectKey($"team-{random.Next(2)}", $"{random.Next(5)}");
            var isGone = random.Next(5) == 0;
            told.Clear();
            if (random.Next(2) == 0)
            {
                _endpoints.Set(key, isGone ? null : NextEndpoint(key, random));
            }
            else
            {
                var before = _pods.Get(key);
                var after = isGone ? null : NextPod(key, random);
                _pods.Set(key, after);
                Assert.Equal(Search(before).Union(Search(after)).Select(e => e.Key).ToHashSet(), told);
            }

            Assert.All(_pods.All(), pod => Assert.Equal(Search(pod), _links.EndpointsOf(pod).ToHashSet()));
            Assert.All(_endpoints.All(), endpoint => Assert.Equal(Search(endpoint), _links.PodsOf(endpoint).ToHashSet()));

            // Objects that the stores have not told of yet.
            var newPod = NextPod(key, random);
            var newEndpoint = NextEndpoint(key, random);
            Assert.Equal(Search(newPod), _links.EndpointsOf(newPod).ToHashSet());
            Assert.Equal(Search(newEndpoint), _links.PodsOf(newEndpoint).ToHashSet());
        }
    }

    private static AgentPod NextPod(ObjectKey key, Random random)
    {
        var labels = new Dictionary<string, string> { ["app"] = $"{random.Next(3)}", [PicoNames.Agent] = PicoNames.Sidecar };
        if (random.Next(3) == 0)
        {
            labels[PicoNames.Agent] = PicoNames.Gateway;
            labels[PicoNames.EndpointUid] = $"{random.Next(5)}-0";
        }

        return AgentPod.Of(new() { Metadata = Metadata(key, $"{random.Next()}", labels), Spec = new() { Containers = [] } })!;
    }

    private static V1ObjectMeta Metadata(ObjectKey key, string uid, Dictionary<string, string>? labels = null) =>
        new() { NamespaceProperty = key.Namespace, Name = key.Name, Uid = uid, Labels = labels };

    // Like the API server, it gives the same spec for the same UID and generation.
    private static PicoEndpoint NextEndpoint(ObjectKey key, Random random)
    {
        var incarnation = random.Next(2);
        var endpoint = new PicoEndpoint { Metadata = Metadata(key, $"{key.Name}-{incarnation}") };
        endpoint.Metadata.Generation = random.Next(4);
        var app = (incarnation + endpoint.Metadata.Generation) % 4;
        if (app == 3)
            endpoint.Spec.ServiceRef = new();
        else
            endpoint.Spec.Selector = new() { MatchLabels = new Dictionary<string, string> { ["app"] = $"{app}" } };
        return endpoint;
    }

    private HashSet<PicoEndpoint> Search(AgentPod? pod) =>
        pod is null ? [] : [.. _endpoints.In(pod.Key.Namespace).Where(endpoint => pod.Serves(endpoint) || pod.IsSelectedBy(endpoint))];

    private HashSet<AgentPod> Search(PicoEndpoint endpoint) =>
        [.. _pods.In(endpoint.Key.Namespace).Where(pod => pod.Serves(endpoint) || pod.IsSelectedBy(endpoint))];
}
