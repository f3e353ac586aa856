using System.Security.Cryptography;
using System.Text;
using k8s.Models;
using Pico.Kubernetes.AgentPods;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Settings;

namespace Pico.Kubernetes.Cache;

/// <summary>An installation of Pico, read from its cluster-scoped objects. Every version of the chart has them, and no tenant can make them.</summary>
/// <param name="Name">Its name, as in the label <see cref="PicoNames.Release"/>.</param>
/// <param name="Created">When it was installed.</param>
/// <param name="Watched">The namespaces that it watches; empty: all.</param>
/// <param name="Selector">The namespace selector of its webhook; null if it has no webhook.</param>
internal sealed record Release(string Name, DateTime Created, IReadOnlyList<string> Watched, V1LabelSelector? Selector)
{
    /// <summary>The label that has a namespace's name.</summary>
    public const string NamespaceLabel = "kubernetes.io/metadata.name";

    /// <summary>The reason in the conditions of a resource whose release was uninstalled.</summary>
    public const string Uninstalled = "Uninstalled";

    private const int MaxLabel = 63;
    private const string OfController = "-controller";
    private const string OfInjector = "-injector";
    private const string OfUpstream = "-upstream";

    /// <summary>Its own namespace; null if that is not known.</summary>
    public string? Home { get; init; }

    /// <summary>The name of a controller's own release. The default is the name that the chart would give.</summary>
    public static string NameOf(ControllerOptions options) =>
        options.Release.Length > 0 ? Fit(options.Release) : NameOf(options.Namespace, Without(options.Leadership.LeaseName, OfController));

    /// <summary>The release whose upstream Service a URL names; empty if it names none.</summary>
    public static string Behind(string? server) =>
        Uri.TryCreate(server, UriKind.Absolute, out var url) && url.Host.Split('.') is [var service, var @namespace, "svc", ..] && service.EndsWith(OfUpstream, StringComparison.Ordinal)
            ? NameOf(@namespace, Without(service, OfUpstream))
            : "";

    /// <summary>The release that the agents of a Deployment connect to; empty if that is not known. It shows who made a Deployment without a mark.</summary>
    public static string Behind(V1Deployment agents) => Behind(agents.Spec?.Template?.Spec);

    /// <summary>The release that the agent of a pod connects to; empty if that is not known.</summary>
    public static string Behind(V1PodSpec? pod) =>
        Behind(pod?.Containers?.FirstOrDefault()?.Env?.FirstOrDefault(e => e.Name == AgentOptionRules.Variable("server"))?.Value);

    /// <summary>The release that an object is marked with; empty if it has no mark.</summary>
    public static string MarkOf(V1ObjectMeta metadata) => metadata.Labels is { } labels && labels.TryGetValue(PicoNames.Release, out var name) ? name : "";

    /// <summary>The release of a webhook configuration.</summary>
    public static Release Of(V1MutatingWebhookConfiguration configuration)
    {
        var selector = configuration.Webhooks?.FirstOrDefault()?.NamespaceSelector ?? new();
        var watched = selector.MatchExpressions?.FirstOrDefault(e => e is { Key: NamespaceLabel, OperatorProperty: "In" })?.Values ?? [];
        return new(Fit(Without(configuration.Metadata.Name, OfInjector)), configuration.Metadata.CreationTimestamp ?? default, [.. watched], selector)
        {
            Home = configuration.Webhooks?.FirstOrDefault()?.ClientConfig?.Service?.NamespaceProperty,
        };
    }

    /// <summary>The release of a ClusterRole; null unless it is the role of a controller that watches all namespaces.</summary>
    public static Release? Of(V1ClusterRole role) => role.Metadata.Name.EndsWith(OfController, StringComparison.Ordinal)
        ? new(Fit(Without(role.Metadata.Name, OfController)), role.Metadata.CreationTimestamp ?? default, [], null)
        : null;

    /// <summary>True if its controller watches the namespace.</summary>
    public bool Watches(string @namespace) => Watched.Count == 0 || Watched.Contains(@namespace);

    private static string NameOf(string @namespace, string name) => Fit(name == @namespace ? name : $"{@namespace}-{name}");

    private static string Without(string name, string suffix) => name.EndsWith(suffix, StringComparison.Ordinal) ? name[..^suffix.Length] : name;

    private static string Fit(string name) =>
        name.Length <= MaxLabel ? name : $"{name[..(MaxLabel - 9)]}-{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)))[..8]}";
}
