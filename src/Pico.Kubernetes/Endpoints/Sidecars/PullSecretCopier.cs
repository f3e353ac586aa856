using k8s.Models;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Settings;

namespace Pico.Kubernetes.Endpoints.Sidecars;

/// <summary>Keeps copies of the agents' pull secrets in a namespace while it has pods with agents. A Secret of somebody else is never changed.</summary>
internal sealed partial class PullSecretCopier(KubeClient client, ClusterView view, ControllerOptions options, ILogger logger)
{
    /// <summary>Secrets are not watched, so a rotated credential arrives after this time.</summary>
    private static readonly TimeSpan Refresh = TimeSpan.FromMinutes(1);

    /// <summary>Makes it so; gives when to look again.</summary>
    public async Task<TimeSpan?> ReconcileAsync(string @namespace, CancellationToken stop)
    {
        if (options.CopiedPullSecrets.Count == 0 || @namespace == options.Namespace)
            return null;
        var injects = view.Releases.Serves(@namespace) && view.Releases.WhyNotSelected(@namespace) is null;
        var isNeeded = Array.Exists(view.Pods.In(@namespace), p => p.HasSidecar
            ? injects
            : options.ServiceRefs && Array.Exists(view.Endpoints.In(@namespace), e => p.Serves(e) && view.IsOurs(e)));
        foreach (var name in options.CopiedPullSecrets)
        {
            var copy = await client.GetAsync(ResourceTypes.Secrets, @namespace, name, stop);
            if (copy is not null && Release.MarkOf(copy.Metadata) != view.Releases.Own)
                continue;
            if (isNeeded)
                await CopyAsync(new(@namespace, name), stop);
            else if (copy is not null)
                await client.DeleteAsync(ResourceTypes.Secrets, new(@namespace, name), copy.Metadata.Uid, stop);
        }

        return isNeeded ? Refresh : null;
    }

    private async Task CopyAsync(ObjectKey key, CancellationToken stop)
    {
        // A mistyped name must not spread a Secret of another kind.
        if (await client.GetAsync(ResourceTypes.Secrets, options.Namespace, key.Name, stop) is not { Type: "kubernetes.io/dockerconfigjson" or "kubernetes.io/dockercfg" } source)
        {
            LogNoSource(options.Namespace, key.Name);
            return;
        }

        var copy = new V1Secret
        {
            ApiVersion = ResourceTypes.Secrets.ApiVersion,
            Kind = ResourceTypes.Secrets.Kind,
            Metadata = new V1ObjectMeta { Name = key.Name, NamespaceProperty = key.Namespace, Labels = PicoNames.MadeBy(view.Releases.Own) },
            Type = source.Type,
            Data = source.Data,
        };
        await client.ApplyAsync(ResourceTypes.Secrets, copy, stop);
    }

    [LoggerMessage(6571, LogLevel.Warning, "The namespace {Namespace} has no pull secret {Name} to copy: create it with kubectl create secret docker-registry")]
    private partial void LogNoSource(string @namespace, string name);
}
