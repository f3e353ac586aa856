using System.Text.Json.Nodes;
using k8s;
using k8s.Models;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;

namespace Pico.Kubernetes.RemoteEndpoints;

/// <summary>Writes and deletes the objects that a release keeps for remote endpoints, and never those of somebody else.</summary>
internal sealed partial class ObjectWriter(KubeClient client, string release, ILogger logger)
{
    /// <summary>
    /// Creates or patches the object. Returns null on success, or the API server's refusal.
    /// Server-side apply is avoided because it could overwrite an object that is not cached yet.
    /// </summary>
    public async Task<Programming?> WriteAsync<T>(ResourceType<T> type, T? existing, T wanted, Func<T, T, JsonObject?> compare, CancellationToken stop)
        where T : class, IKubernetesObject<V1ObjectMeta>
    {
        var key = ObjectKey.Of(wanted.Metadata);
        try
        {
            if (existing is null)
                await client.CreateAsync(type, wanted, stop);
            else if (compare(existing, wanted) is { } patch)
                await client.MergeAsync(type, key, null, patch, stop);
            else
                return null;
            LogWritten(type.Kind, key);
            return null;
        }
        catch (KubeApiException e) when (e.IsRefusal)
        {
            return new(false, Programming.Refused, $"The API server rejected the {type.Kind} {key.Name}: {e.Message}");
        }
    }

    /// <summary>Deletes the object if this release made it. True if it is gone now.</summary>
    public async Task<bool> DeleteAsync<T>(ResourceType<T> type, T item, CancellationToken stop)
        where T : IKubernetesObject<V1ObjectMeta>
    {
        if (Release.MarkOf(item.Metadata) != release || item.Metadata.DeletionTimestamp is not null)
            return false;
        var key = ObjectKey.Of(item.Metadata);
        if (await client.DeleteAsync(type, key, item.Metadata.Uid, stop))
            LogRemoved(type.Kind, key);
        return true;
    }

    [LoggerMessage(6592, LogLevel.Information, "Applied {Kind} {Key} for a remote endpoint")]
    private partial void LogWritten(string kind, ObjectKey key);

    [LoggerMessage(6593, LogLevel.Information, "Deleted {Kind} {Key} for a remote endpoint")]
    private partial void LogRemoved(string kind, ObjectKey key);
}
