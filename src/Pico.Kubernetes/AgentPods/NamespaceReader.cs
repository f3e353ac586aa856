using k8s;
using k8s.Models;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;

namespace Pico.Kubernetes.AgentPods;

/// <summary>Reads <see cref="NamespaceFacts"/> from the API server. It keeps no cache, because a quota's usage changes with every pod.</summary>
internal sealed partial class NamespaceReader(KubeClient client, TimeProvider time, ILogger logger)
{
    private const int MaxObjects = 500;

    // The API server waits 5 s for the webhook by default.
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(2);

    private static readonly ResourceType<V1ResourceQuota> Quotas = new("", "v1", "resourcequotas", "ResourceQuota");
    private static readonly ResourceType<V1LimitRange> LimitRanges = new("", "v1", "limitranges", "LimitRange");

    /// <summary>Returns within 2 s. A kind that cannot be read is logged and counts as empty.</summary>
    public async Task<NamespaceFacts> ReadAsync(string @namespace, CancellationToken cancellationToken)
    {
        var quotas = ListAsync(Quotas, @namespace, cancellationToken);
        var ranges = ListAsync(LimitRanges, @namespace, cancellationToken);
        var endpoints = ListAsync(ResourceTypes.PicoEndpoints, @namespace, cancellationToken);
        return new([.. await quotas], [.. (await ranges).SelectMany(r => r.Spec?.Limits ?? [])], [.. await endpoints]);
    }

    private async Task<IList<T>> ListAsync<T>(ResourceType<T> type, string @namespace, CancellationToken cancellationToken)
        where T : IKubernetesObject<V1ObjectMeta>
    {
        using var timeout = new CancellationTokenSource(ReadTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            return (await client.ListAsync(type, new ListQuery(@namespace), MaxObjects, "", either.Token)).Items;
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            LogUnread(type.Plural, @namespace, e.Message);
            return [];
        }
    }

    [LoggerMessage(6314, LogLevel.Warning, "Cannot list {Kind} in namespace {Namespace}, so sidecar injection does not take them into account: {Reason}")]
    private partial void LogUnread(string kind, string @namespace, string reason);
}
