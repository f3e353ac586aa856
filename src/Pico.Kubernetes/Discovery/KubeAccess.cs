using k8s.Models;
using Microsoft.Extensions.Logging;
using Pico.Core.Tasks;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Watching;

namespace Pico.Kubernetes.Discovery;

/// <summary>The API server as a server of Pico uses it: one connection for its pods, the claims of endpoint IDs and the keys of ServiceAccount tokens.</summary>
public sealed class KubeAccess : IDisposable
{
    private readonly CancellationTokenSource _disposed = new();

    private KubeAccess(KubeClient client, string @namespace) => (Client, Namespace) = (client, @namespace);

    /// <summary>The namespace of the pod or of the kubeconfig's context.</summary>
    public string Namespace { get; }

    internal KubeClient Client { get; }

    /// <summary>Guards the watches that withdraw access: those of customers, PicoEndpoints and revoked tokens.</summary>
    internal WatchGuard Guard { get; } = new();

    /// <summary>
    /// Reads how the API server is reached; asks nothing yet. Throws <see cref="IOException"/> when that cannot be read, as outside of a pod. A kubeconfig that is not named is never used.
    /// </summary>
    /// <param name="kubeConfigFile">A kubeconfig file; empty: the pod's ServiceAccount, whose token is read again as it is renewed.</param>
    /// <param name="time">The clock.</param>
    /// <param name="logger">Is told of certificates that cannot be read again.</param>
    public static KubeAccess Open(string kubeConfigFile, TimeProvider time, ILogger logger)
    {
        ArgumentNullException.ThrowIfNull(kubeConfigFile);
        var configuration = KubeConnection.ConfigureServer(kubeConfigFile);
        return Over(KubeConnection.Connect(configuration, time, logger), configuration.Namespace);
    }

    internal static KubeAccess Over(KubeClient client, string @namespace) => new(client, @namespace);

    /// <summary>
    /// The keys by which this cluster signs ServiceAccount tokens, a JSON Web Key Set (RFC 7517). Throws what keeps it from being read, in words that say which permission is missing.
    /// </summary>
    public async Task<string> ReadIssuerKeysAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await Client.GetIssuerKeysAsync(cancellationToken);
        }
        catch (KubeApiException e) when (e.IsForbidden)
        {
            throw new IOException(
                $"it needs permission to get the nonResourceURL /openid/v1/jwks (ClusterRole system:service-account-issuer-discovery): {e.Message}", e);
        }
    }

    /// <summary>The bearer token that requests to the API server carry now; null if they carry none.</summary>
    public Task<string?> ReadTokenAsync(CancellationToken cancellationToken) => Client.ReadTokenAsync(cancellationToken);

    /// <summary>Follows a ConfigMap until this is disposed of. The kubelet needs up to two minutes to bring a change into a pod's files.</summary>
    /// <param name="namespace">Its namespace.</param>
    /// <param name="name">Its name.</param>
    /// <param name="onData">Takes its entries, at first and after each change. A deletion is not reported: the pod's files stay too.</param>
    /// <param name="loggers">Where troubles are logged.</param>
    /// <param name="time">The clock.</param>
    public void FollowConfigMap(string @namespace, string name, Action<IDictionary<string, string>> onData, ILoggerFactory loggers, TimeProvider time)
    {
        ArgumentNullException.ThrowIfNull(loggers);
        var store = new ObjectStore<V1ConfigMap>();
        store.Changed += (_, _, map) =>
        {
            if (map is not null)
                onData(map.Data ?? new Dictionary<string, string>());
        };
        var (query, logger) = (ListQuery.ForName(@namespace, name), loggers.CreateLogger("Pico.Kubernetes"));
        var informer = new Informer<V1ConfigMap, V1ConfigMap>(Client, ResourceTypes.ConfigMaps, query, static map => map, store, time, logger)
        {
            Guard = Guard,
        };
        BackgroundTask.Watch(informer.RunAsync(_disposed.Token), "watching a ConfigMap");
    }

    /// <summary>For a server that begins to linger. Completes with the reason when a watch that withdraws access has failed for two minutes.</summary>
    /// <param name="time">The clock.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public Task<string> WhenWatchFailsAsync(TimeProvider time, CancellationToken cancellationToken) => Guard.WhenFailingAsync(time, cancellationToken);

    /// <inheritdoc/>
    public void Dispose()
    {
        if (!_disposed.IsCancellationRequested)
            _disposed.Cancel();
        _disposed.Dispose();
        Guard.Dispose();
        Client.Dispose();
    }
}
