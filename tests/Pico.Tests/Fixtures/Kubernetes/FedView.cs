using k8s.Models;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Settings;

namespace Pico.Tests.Fixtures.Kubernetes;

/// <summary>A leader's cache without informers, in simulated time. The test decides when the cache learns of an object.</summary>
internal sealed class FedView : IDisposable
{
    public FedView(ControllerOptions? options = null)
    {
        options ??= new();
        Client = Api.Connect(Clock);
        View = new(Client, options, new(Client, options, Clock, NullLogger.Instance), Clock, NullLogger.Instance);
    }

    public TestClock Clock { get; } = new();

    public FakeApiServer Api { get; } = new();

    public KubeClient Client { get; }

    public ClusterView View { get; }

    /// <summary>The object as the API server has it now.</summary>
    public T Read<T>(string path) => KubeJson.Deserialize<T>(Api.Get(path)!.ToJsonString());

    /// <summary>Copies a pod from the API server into the cache.</summary>
    public AgentPod FeedPod(string path)
    {
        var pod = AgentPod.Of(Read<V1Pod>(path))!;
        View.Pods.Set(pod.Key, pod);
        return pod;
    }

    /// <summary>Copies a PicoEndpoint from the API server into the cache.</summary>
    public PicoEndpoint FeedEndpoint(string path)
    {
        var endpoint = Read<PicoEndpoint>(path);
        View.Endpoints.Set(endpoint.Key, endpoint);
        return endpoint;
    }

    public void Dispose()
    {
        Client.Dispose();
        Api.Dispose();
    }
}
