using k8s.Models;
using Microsoft.Extensions.Logging;
using Pico.Core.Tasks;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Settings;
using Pico.Kubernetes.Watching;

namespace Pico.Kubernetes.Cache;

/// <summary>
/// Decides which release looks after something, by a rule that gives every controller the same answer: (1) the release that the namespace's label names;
/// (2) the release that has marked the object, even if it is gone or has stopped watching, since another would publish it to other clients;
/// (3) the oldest release whose webhook selects the namespace; (4) the oldest that watches it. From any thread.
/// </summary>
internal sealed partial class ReleaseDirectory
{
    /// <summary>Finds the webhook configurations and ClusterRoles of all releases.</summary>
    public static readonly ListQuery Query = new(LabelSelector: $"{PicoNames.Component}=controller");

    private readonly Lock _lock = new();
    private readonly List<IInformer> _informers = [];
    private readonly ObjectStore<Release> _webhooks = new();
    private readonly ObjectStore<Release> _roles = new();
    private readonly ObjectStore<Dictionary<string, string>> _labels = new();
    private readonly Release _own;
    private readonly Func<CancellationToken, Task> _readDeployment = static _ => Task.CompletedTask;
    private volatile Release[] _oldestFirst; // written under _lock
    private volatile V1ObjectMeta? _deployment; // the own one; read only if the release has only Roles

    public ReleaseDirectory(KubeClient client, ControllerOptions options, TimeProvider time, ILogger logger)
    {
        _own = new(Release.NameOf(options), DateTime.MaxValue, options.WatchNamespaces, null) { Home = options.Namespace };
        _oldestFirst = [_own];
        // Without its name a controller could take its own webhook for another's. One that has only Roles may not read the cluster.
        var hasOnlyRoles = options.WatchNamespaces.Count > 0 && options.Webhook.BindAddress.Length == 0;
        if (hasOnlyRoles && options.Deployment.Length > 0)
            _readDeployment = stop => ProcessLoop.RunAsync("reading the controller's Deployment", () => ReadDeploymentAsync(stop), time, stop);
        if (options.Release.Length == 0 || hasOnlyRoles)
            return;
        _webhooks.Changed += (_, _, _) => Sort();
        _roles.Changed += (_, _, _) => Sort();
        _labels.Changed += (key, _, _) => Changed?.Invoke(key.Name);
        _informers.Add(new Informer<V1MutatingWebhookConfiguration, Release>(client, ResourceTypes.MutatingWebhooks, Query, Release.Of, _webhooks, time, logger) { IsOptional = true });
        _informers.Add(new Informer<V1ClusterRole, Release>(client, ResourceTypes.ClusterRoles, Query, Release.Of, _roles, time, logger) { IsOptional = true });
        _informers.Add(new Informer<V1Namespace, Dictionary<string, string>>(client, ResourceTypes.Namespaces, new(), LabelsOf, _labels, time, logger) { IsOptional = true });

        async Task ReadDeploymentAsync(CancellationToken stop)
        {
            var deployment = await KubeRetries.Asking.Pipeline(time, (e, _) => LogUnread(logger, options.Deployment, e.Message)).ExecuteAsync(
                async token => await client.GetAsync(ResourceTypes.Deployments, options.Namespace, options.Deployment, token), stop);
            _deployment = deployment?.Metadata;
            Changed?.Invoke(null);
        }
    }

    /// <summary>The answer may have changed for a namespace; null: for all.</summary>
    public event Action<string?>? Changed;

    /// <summary>The name of the controller's own release.</summary>
    public string Own => _own.Name;

    /// <summary>When the own release was installed; null if that is not known.</summary>
    public DateTime? Installed => Find(Own)!.Created is var created && created != DateTime.MaxValue ? created : null;

    /// <summary>True once the webhook configurations have been read. One role permits reading them and the namespaces, which always exist.</summary>
    public bool SeesWebhooks => _labels.Count > 0 && Synced.IsCompleted;

    /// <summary>Completes when everything that may be read is known for the first time.</summary>
    public Task Synced => Task.WhenAll(_informers.Select(i => i.Synced));

    /// <summary>When the webhook configuration of that name was made; null if none is known.</summary>
    public DateTime? CreationOfWebhook(string name) => _webhooks.Get(new("", name))?.Created;

    /// <summary>Follows the cluster until <paramref name="stop"/>.</summary>
    public Task RunAsync(CancellationToken stop) => Task.WhenAll(_informers.Select(i => i.RunAsync(stop)).Append(_readDeployment(stop)));

    /// <summary>
    /// The release that the endpoint's status names. A release that has only Roles cannot read the label by which it would be given the namespace.
    /// So it ignores a release that was uninstalled before its own installation.
    /// </summary>
    public string? MarkOf(PicoEndpoint endpoint)
    {
        var uninstalled = endpoint.Status?.Conditions?.FirstOrDefault(static c => c.Reason == Release.Uninstalled)?.LastTransitionTime;
        return uninstalled <= _deployment?.CreationTimestamp ? null : endpoint.Status?.Release;
    }

    /// <summary>True if the own release looks after the pods of the namespace.</summary>
    public bool Serves(string @namespace) => _own.Watches(@namespace) && OwnerOfPods(@namespace) == Own;

    /// <summary>The release that looks after the pods of a watched namespace. One with a webhook comes before one without.</summary>
    public string OwnerOfPods(string @namespace) =>
        ChosenBy(@namespace) ?? Array.Find(_oldestFirst, r => r.Selector is not null && r.Watches(@namespace) && Selects(r, @namespace))?.Name ?? OwnerOf(@namespace, null);

    /// <summary>The release that looks after an object of a watched namespace.</summary>
    /// <param name="namespace">Where the object is.</param>
    /// <param name="mark">Its mark; empty if a controller of a version without marks made it; null if it does not exist yet.</param>
    public string OwnerOf(string @namespace, string? mark)
    {
        if (ChosenBy(@namespace) is { } chosen)
            return chosen; // 1.
        if (mark is { Length: > 0 })
            return mark; // 2.
        var watching = Array.FindAll(_oldestFirst, r => r.Watches(@namespace));
        var selecting = mark is "" ? null : Array.Find(watching, r => Selects(r, @namespace)); // 3.
        return (selecting ?? watching.FirstOrDefault() ?? _own).Name; // 4.
    }

    /// <summary>The release that looks after a remote endpoint. Only one that is installed in its namespace can serve it; any other only refuses it.</summary>
    /// <param name="namespace">Where the resource is.</param>
    /// <param name="mark">The release that its status names, if any.</param>
    public string OwnerOfRemote(string @namespace, string? mark)
    {
        var installed = Array.FindAll(_oldestFirst, r => r.Home == @namespace && r.Watches(@namespace));
        return Array.Find(installed, r => r.Name == ChosenBy(@namespace))?.Name ?? mark ?? installed.FirstOrDefault()?.Name ?? OwnerOf(@namespace, null);
    }

    /// <summary>The release that the namespace's label names; null if it names none.</summary>
    public string? ChosenBy(string @namespace) => LabelsOf(@namespace)?.GetValueOrDefault(PicoNames.Release) is { Length: > 0 } name ? name : null;

    /// <summary>True if the namespace is known not to exist. False also if the controller may not list namespaces.</summary>
    public bool IsDeleted(string @namespace) => SeesWebhooks && LabelsOf(@namespace) is null;

    /// <summary>True if a release of that name is known to watch the namespace.</summary>
    public bool IsAtWork(string release, string @namespace) => Find(release)?.Watches(@namespace) == true;

    /// <summary>Why the API server does not call the own webhook for the namespace; null if it does.</summary>
    public string? WhyNotSelected(string @namespace)
    {
        if (Find(Own)!.Selector is not { } selector || LabelsOf(@namespace) is not { } labels || LabelSelectors.Matches(selector, labels))
            return null;
        return $"injector.namespaceSelector of the release {Own} does not select the namespace {@namespace}: change the selector or the namespace's labels, "
            + "then recreate the pod";
    }

    private static Dictionary<string, string> LabelsOf(V1Namespace @namespace) => @namespace.Metadata.Labels is { } labels ? new(labels) : [];

    private Dictionary<string, string>? LabelsOf(string @namespace) => _labels.Get(new("", @namespace));

    private bool Selects(Release release, string @namespace) =>
        release.Selector is null || LabelsOf(@namespace) is not { } labels || LabelSelectors.Matches(release.Selector, labels);

    private Release? Find(string name) => Array.Find(_oldestFirst, r => r.Name == name);

    private void Sort()
    {
        lock (_lock)
        {
            // The options say best what a release watches, then its ClusterRole, then its webhook.
            _oldestFirst = [.. _roles.All().Concat(_webhooks.All()).Prepend(_own).GroupBy(r => r.Name, StringComparer.Ordinal)
                .Select(parts => parts.First() with { Created = parts.Min(r => r.Created), Selector = parts.Last().Selector, Home = parts.First().Home ?? parts.Last().Home })
                .OrderBy(r => r.Created).ThenBy(r => r.Name, StringComparer.Ordinal)];
        }

        Changed?.Invoke(null);
    }

    [LoggerMessage(6548, LogLevel.Warning, "Cannot read the Deployment {Deployment}; will retry: {Reason}")]
    private static partial void LogUnread(ILogger logger, string deployment, string reason);
}
