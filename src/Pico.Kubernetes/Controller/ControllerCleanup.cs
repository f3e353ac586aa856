using System.Text.Json.Nodes;
using k8s;
using k8s.Models;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Customers;
using Pico.Kubernetes.Endpoints;
using Pico.Kubernetes.Endpoints.Sidecars;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Settings;
using Pico.Kubernetes.WorkloadClusters;

namespace Pico.Kubernetes.Controller;

/// <summary>
/// What an uninstallation leaves to do. (1) If the controllers' Deployment is named, it is scaled to none, and waited for: a controller would make everything anew. (2) What
/// this release has made in the namespaces of users is removed, (3) and what it has made in its own.
/// Pico's custom resources stay, and say that they are not ready. The access rules that running sidecars enforce stay too.
/// A removal that is refused holds up no other.
/// </summary>
public sealed partial class ControllerCleanup : IDisposable
{
    /// <summary>A controller ends within 10 s. The pod of one on a dead node stays for ever.</summary>
    private static readonly TimeSpan StopTime = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>A leader renews its Lease every 2 s by default.</summary>
    private static readonly TimeSpan RenewTime = TimeSpan.FromSeconds(5);

    private readonly ControllerOptions _options;
    private readonly string _deployment;
    private readonly KubeClient _client;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly List<string> _failures = [];

    /// <summary>Reads how the API server is reached. Throws <see cref="IOException"/> when there is no usable configuration.</summary>
    /// <param name="options">Where the controllers worked, and the names of their Lease and Secret.</param>
    /// <param name="deployment">Their Deployment, in their own namespace; empty: none runs any more.</param>
    /// <param name="loggers">Where logs go. It stays the caller's.</param>
    /// <param name="time">The clock.</param>
    public ControllerCleanup(ControllerOptions options, string deployment, ILoggerFactory loggers, TimeProvider time)
    {
        ArgumentNullException.ThrowIfNull(options);
        var configuration = KubeConnection.Configure(options.KubeConfigFile);
        if (options.Namespace.Length == 0)
            options.Namespace = configuration.Namespace;
        (_options, _deployment, _time) = (options, deployment, time);
        _logger = loggers.CreateLogger("Pico.Kubernetes");
        _client = KubeConnection.Connect(configuration, time, _logger);
    }

    internal ControllerCleanup(ControllerOptions options, string deployment, KubeClient client, TimeProvider time, ILogger logger) =>
        (_options, _deployment, _client, _time, _logger) = (options, deployment, client, time, logger);

    private Verdict Uninstalled =>
        new(false, Release.Uninstalled, $"The Pico release {Release.NameOf(_options)}, which managed this resource, was uninstalled.");

    private IReadOnlyList<string?> Scopes => _options.WatchNamespaces.Count > 0 ? _options.WatchNamespaces : (IReadOnlyList<string?>)[null];

    /// <summary>Does it; gives how many objects were removed. Throws <see cref="IOException"/> at the end if the API server refused a step.</summary>
    public async Task<int> RunAsync(CancellationToken cancellationToken)
    {
        _failures.Clear();
        if (_deployment.Length > 0)
            await TryAsync($"stop the Deployment {_deployment}", () => StopControllersAsync(new ObjectKey(_options.Namespace, _deployment), cancellationToken)); // 1.
        await TryAsync("read the Lease", () => UntilNobodyLeadsAsync(cancellationToken));
        if (_failures.Count > 0)
            throw new IOException(
                $"nothing was removed from the cluster at {_client.Address}, because a controller may still be running: {string.Join("; ", _failures)}");
        var own = Release.NameOf(_options);
        var others = new List<Release?>();
        var hasListedOthers = false;
        await TryAsync("look for other releases", FindOthersAsync, isOptional: true);
        var knowsOthers = _failures.Count == 0;
        var remaining = others.OfType<Release>().Where(release => release.Name != own).ToList();
        var hasOthers = remaining.Count > 0;
        var isLast = hasListedOthers && !hasOthers;
        var marker = new NamespaceMarker(_client, own, remaining, _logger);
        foreach (var @namespace in hasOthers ? Scopes : [])
            await TryAsync("label the namespaces with sidecars", () => marker.MarkAsync(@namespace, cancellationToken), isOptional: true);
        var removed = new List<ObjectKey>();
        foreach (var @namespace in Scopes)
        {
            // 2. Another release may take an unmarked endpoint over as soon as its Deployment is gone, so the ServiceAccount goes first.
            var managed = new ListQuery(@namespace, LabelSelector: PicoNames.ManagedSelector);
            await TryAsync($"list deployments in {@namespace ?? "all namespaces"}", () => FindMakersAsync(managed));
            await RemoveAsync(ResourceTypes.ServiceAccounts, managed, IsOurs);
            await RemoveAsync(ResourceTypes.Deployments, managed, IsOurs);
            await TryAsync($"remove configmaps in {@namespace ?? "all namespaces"}", () => RemoveEndpointsAsync(@namespace));
            foreach (var name in _options.CopiedPullSecrets)
                await RemoveAsync(ResourceTypes.Secrets, ListQuery.ForName(@namespace, name), IsOurs);
            await TryAsync("write the status of PicoEndpoints", () => MarkUnservedAsync(@namespace, [.. removed], isLast, cancellationToken), isOptional: true);
        }

        await TryAsync("write the status of PicoCustomers", () => MarkCustomersUnservedAsync(cancellationToken), isOptional: true);
        await RemoveAsync(ResourceTypes.Leases, ListQuery.ForName(_options.Namespace, _options.Leadership.LeaseName), static _ => true); // 3.
        foreach (var name in new[] { _options.Webhook.SecretName, _options.GossipKeySecret }.Where(n => n.Length > 0))
            await RemoveAsync(ResourceTypes.Secrets, ListQuery.ForName(_options.Namespace, name), static _ => true);
        // An installation without remote endpoints may lack these permissions.
        var ofRemotes = new ListQuery(_options.Namespace, LabelSelector: PicoNames.ManagedSelector);
        await RemoveAsync(ResourceTypes.Services, ofRemotes, s => RemoteObjects.OwnerOf(s) is not null && IsOurs(s), isOptional: true);
        await RemoveAsync(ResourceTypes.NetworkPolicies, ofRemotes, p => RemoteObjects.IsManagedPolicy(p) && IsOurs(p), isOptional: true);
        await TryAsync("write the status of PicoWorkloadClusters", () => MarkWorkloadClustersUnservedAsync(cancellationToken), isOptional: true);
        return _failures.Count == 0 ? removed.Count
            : throw new IOException(
                $"{removed.Count} objects removed from the cluster at {_client.Address}, but some steps failed: {string.Join("; ", _failures)}");

        async Task FindOthersAsync()
        {
            others.AddRange((await _client.ListAllAsync(ResourceTypes.MutatingWebhooks, ReleaseDirectory.Query, cancellationToken)).Select(Release.Of));
            others.AddRange((await _client.ListAllAsync(ResourceTypes.ClusterRoles, ReleaseDirectory.Query, cancellationToken)).Select(Release.Of));
            hasListedOthers = true;
        }

        async Task FindMakersAsync(ListQuery managed) => others.AddRange((await _client.ListAllAsync(ResourceTypes.Deployments, managed, cancellationToken))
            .Where(d => Release.MarkOf(d.Metadata).Length == 0).Select(d => Release.Behind(d) is { Length: > 0 } name ? new Release(name, default, [d.Metadata.NamespaceProperty], null) : null));

        async Task RemoveEndpointsAsync(string? @namespace)
        {
            foreach (var map in await ListOwnAsync(ResourceTypes.ConfigMaps, ListQuery.ForName(@namespace, PicoNames.ConfigMap), IsOurs, cancellationToken))
            {
                var key = ObjectKey.Of(map.Metadata);
                if (AgentConfigWriter.RestrictionsIn(NamespaceReconciler.ContentOf(map)) is [_, ..] restrictions)
                    await TryAsync($"remove the endpoints from {key}", () => KeepOnlyAsync(key, restrictions, isLast, cancellationToken), isOptional: true);
                else
                    await DeleteAsync(ResourceTypes.ConfigMaps, map, removed, cancellationToken);
            }
        }

        // A stored object without a mark may belong to any release.
        bool IsOurs(V1ObjectMeta item)
        {
            if (!knowsOthers && Release.MarkOf(item).Length == 0)
                return false;
            var owner = Release.MarkOf(item) is { Length: > 0 } mark ? mark : others.Find(r => r is not null && r.Name != own && r.Watches(item.NamespaceProperty))?.Name ?? own;
            if (owner != own)
                LogLeft(item.NamespaceProperty, item.Name, owner);
            return owner == own;
        }

        Task RemoveAsync<T>(ResourceType<T> type, ListQuery query, Func<V1ObjectMeta, bool> isOurs, bool isOptional = false)
            where T : IKubernetesObject<V1ObjectMeta>
        {
            return TryAsync($"remove {type.Plural} in {query.Namespace ?? "all namespaces"}", DeleteAllAsync, isOptional);

            async Task DeleteAllAsync()
            {
                foreach (var item in await ListOwnAsync(type, query, isOurs, cancellationToken))
                    await DeleteAsync(type, item, removed, cancellationToken);
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _client.Dispose();

    private async Task StopControllersAsync(ObjectKey key, CancellationToken cancellationToken)
    {
        var deployment = await _client.GetAsync(ResourceTypes.Deployments, key.Namespace, key.Name, cancellationToken);
        if (deployment?.Spec.Selector.MatchLabels is not { Count: > 0 } labels)
        {
            LogNoDeployment($"{key}");
            return;
        }

        await _client.MergeAsync(ResourceTypes.Deployments, key, "scale", new JsonObject { ["spec"] = new JsonObject { ["replicas"] = 0 } }, cancellationToken);
        var pods = new ListQuery(key.Namespace, LabelSelector: string.Join(',', labels.OrderBy(l => l.Key, StringComparer.Ordinal).Select(l => $"{l.Key}={l.Value}")));
        var start = _time.GetTimestamp();
        while ((await _client.ListAsync(ResourceTypes.Pods, pods, 1, "", cancellationToken)).Items.Count > 0)
        {
            if (_time.GetElapsedTime(start) >= StopTime)
            {
                LogNotStopped(key, StopTime.TotalSeconds);
                return;
            }

            await Task.Delay(Pause, _time, cancellationToken);
        }

        LogStopped($"{key}");
    }

    // A cleanup that starts late may find the release installed again. A controller that has lost its permissions cannot give its Lease up, so renewals count.
    private async Task UntilNobodyLeadsAsync(CancellationToken cancellationToken)
    {
        var query = ListQuery.ForName(_options.Namespace, _options.Leadership.LeaseName);
        var (start, seen) = (_time.GetTimestamp(), "");
        while (await _client.ListAllAsync(ResourceTypes.Leases, query, cancellationToken) is [{ Spec.HolderIdentity.Length: > 0 } lease] && lease.Metadata.ResourceVersion != seen)
        {
            if (_time.GetElapsedTime(start) >= StopTime)
                throw new IOException(
                    $"the controller {lease.Spec.HolderIdentity} is still running, so nothing was removed; stop it first, or specify --controller-deployment");
            seen = lease.Metadata.ResourceVersion;
            await Task.Delay(RenewTime, _time, cancellationToken);
        }
    }

    private async Task TryAsync(string what, Func<Task> step, bool isOptional = false)
    {
        try
        {
            await step();
        }
        catch (KubeApiException e) when (isOptional && (e.IsForbidden || e.IsNotFound))
        {
            LogSkipped(what, e.Message);
        }
        catch (Exception e) when (e is KubeApiException or InvalidDataException)
        {
            _failures.Add($"cannot {what}: {e.Message}");
        }
    }

    // Where a name is asked for, it may be somebody else's.
    private async Task<List<T>> ListOwnAsync<T>(ResourceType<T> type, ListQuery query, Func<V1ObjectMeta, bool> isOurs, CancellationToken cancellationToken)
        where T : IKubernetesObject<V1ObjectMeta> =>
        (await _client.ListAllAsync(type, query, cancellationToken))
            .FindAll(item => item.GetLabel(PicoNames.ManagedBy) == PicoNames.Controller && isOurs(item.Metadata));

    private async Task DeleteAsync<T>(ResourceType<T> type, T item, List<ObjectKey> removed, CancellationToken cancellationToken)
        where T : IKubernetesObject<V1ObjectMeta>
    {
        var key = ObjectKey.Of(item.Metadata);
        if (!await _client.DeleteAsync(type, key, item.Metadata.Uid, cancellationToken))
            return;
        removed.Add(key);
        LogRemoved(type.Kind, $"{key}");
    }

    // Annotated pods go on serving, and would do so for everybody. After the last release, the mark goes, so that one of any name takes the ConfigMap over.
    private async Task KeepOnlyAsync(ObjectKey key, string[] restrictions, bool isLast, CancellationToken cancellationToken)
    {
        var patch = new JsonObject { ["data"] = new JsonObject { [PicoNames.ConfigMapKey] = AgentConfigWriter.Write([], restrictions) } };
        if (isLast)
            patch["metadata"] = new JsonObject { ["labels"] = new JsonObject { [PicoNames.Release] = null } };
        await _client.MergeAsync(ResourceTypes.ConfigMaps, key, subresource: null, patch, cancellationToken);
        LogKept(key);
    }

    private async Task MarkUnservedAsync(string? @namespace, HashSet<ObjectKey> removed, bool isLast, CancellationToken cancellationToken)
    {
        foreach (var endpoint in await _client.ListAllAsync(ResourceTypes.PicoEndpoints, new(@namespace), cancellationToken))
        {
            var agents = endpoint.Key with { Name = endpoint.IsForService ? GatewayNames.NameFor(endpoint.Key.Name) : PicoNames.ConfigMap };
            var wasServed = endpoint.Status?.Release == Release.NameOf(_options) || (!endpoint.IsRemote && removed.Contains(agents));
            if (!wasServed)
                continue;
            endpoint.Status?.Conditions = null; // so that they get the time of the uninstallation
            // The mark keeps the remaining releases from publishing the endpoint. After the last one, a release of any name may begin anew.
            var keepsMark = !endpoint.IsRemote && !isLast;
            var (_, reason, message) = Uninstalled;
            if (keepsMark)
                message += $" To assign it to another release, run: kubectl label namespace {endpoint.Key.Namespace} {PicoNames.Release}=RELEASE --overwrite";
            var verdict = new Verdict(false, reason, message);
            var status = StatusWriter.Write(
                endpoint, verdict, new Programming(false, reason, message), new EndpointReadiness(reason, message, 0, 0), "", _client.ServerTime);
            status.Release = keepsMark ? Release.NameOf(_options) : null;
            await _client.MergeAsync(ResourceTypes.PicoEndpoints, endpoint.Key, "status", StatusWriter.Patch(status), cancellationToken);
        }
    }

    private async Task MarkCustomersUnservedAsync(CancellationToken cancellationToken)
    {
        var customers = await _client.ListAllAsync(ResourceTypes.PicoCustomers, new(_options.Namespace), cancellationToken);
        foreach (var customer in customers.Where(c => c.Status?.Release == Release.NameOf(_options)))
            await CustomerReconciler.WriteAsync(_client, customer, CustomerFindings.Unserved(customer, Uninstalled, _time.GetUtcNow()), cancellationToken);
    }

    private async Task MarkWorkloadClustersUnservedAsync(CancellationToken cancellationToken)
    {
        var clusters = await _client.ListAllAsync(ResourceTypes.PicoWorkloadClusters, new(_options.Namespace), cancellationToken);
        foreach (var cluster in clusters.Where(c => c.Status?.Release == Release.NameOf(_options)))
        {
            var status = new WorkloadClusterConditions(cluster, _time.GetUtcNow()).Unserved(Uninstalled);
            await WorkloadClusterReconciler.WriteAsync(_client, cluster, status, cancellationToken);
        }
    }

    [LoggerMessage(6541, LogLevel.Information, "Removed {Kind} {Key}")]
    private partial void LogRemoved(string kind, string key);

    [LoggerMessage(6549, LogLevel.Information, "Kept the access rules in the ConfigMap {Key}, because running sidecars enforce them")]
    private partial void LogKept(ObjectKey key);

    [LoggerMessage(6542, LogLevel.Information, "Scaled the Deployment {Deployment} to zero; its pods are gone")]
    private partial void LogStopped(string deployment);

    [LoggerMessage(6543, LogLevel.Information, "There is no Deployment {Deployment} to stop")]
    private partial void LogNoDeployment(string deployment);

    [LoggerMessage(6544, LogLevel.Warning,
        "The Deployment {Deployment} still has pods after {Seconds} s, possibly on an unreachable node; continuing the cleanup")]
    private partial void LogNotStopped(ObjectKey deployment, double seconds);

    [LoggerMessage(6545, LogLevel.Information, "Skipped {Namespace}/{Name}, which belongs to the release {Release}")]
    private partial void LogLeft(string @namespace, string name, string release);

    [LoggerMessage(6546, LogLevel.Information, "Cannot {What}; continuing the cleanup: {Reason}")]
    private partial void LogSkipped(string what, string reason);
}
