using System.Text.Json.Nodes;
using k8s.Models;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.AgentPods;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;

namespace Pico.Kubernetes.Controller;

/// <summary>
/// Labels the namespaces whose sidecars an uninstalled release has injected. A remaining release would otherwise inject their next pods,
/// and publish them to its own clients.
/// </summary>
/// <param name="client">The API server.</param>
/// <param name="release">The uninstalled release.</param>
/// <param name="remaining">The other releases. A namespace that none of them watches needs no label, which would keep it from a successor.</param>
/// <param name="logger">Where logs go.</param>
internal sealed partial class NamespaceMarker(KubeClient client, string release, IReadOnlyList<Release> remaining, ILogger logger)
{
    private const int PageSize = 200;

    /// <summary>Labels those in <paramref name="scope"/>, or all if it is null. One that another release serves too is left, since that would end.</summary>
    public async Task MarkAsync(string? scope, CancellationToken cancellationToken)
    {
        var users = await FindSidecarsAsync(scope, cancellationToken);
        foreach (var endpoint in await client.ListAllAsync(ResourceTypes.PicoEndpoints, new(scope), cancellationToken))
        {
            if (endpoint.Status?.Release is { } other && other != release)
                users.Add((endpoint.Key.Namespace, other));
        }

        var shared = users.Where(user => user.Release != release).Select(static user => user.Namespace);
        foreach (var name in users.Select(static user => user.Namespace).Except(shared))
        {
            if (remaining.Any(other => other.Watches(name)))
                await LabelAsync(name, cancellationToken);
        }
    }

    // A sidecar of 0.15.0 has no mark, but its server shows a release that has servers.
    private static string ReleaseOf(V1Pod pod)
    {
        if (Release.MarkOf(pod.Metadata) is { Length: > 0 } mark)
            return mark;
        var variable = AgentOptionRules.Variable("server");
        return Release.Behind(SidecarLayout.Agent.Find(pod.Spec)?.Env?.FirstOrDefault(e => e.Name == variable)?.Value);
    }

    private async Task<HashSet<(string Namespace, string Release)>> FindSidecarsAsync(string? scope, CancellationToken cancellationToken)
    {
        var query = new ListQuery(scope, LabelSelector: $"{PicoNames.Agent}={PicoNames.Sidecar}");
        var found = new HashSet<(string Namespace, string Release)>();
        var next = "";
        do
        {
            var page = await client.ReadPageAsync(ResourceTypes.Pods, query, PageSize, next, Add, cancellationToken);
            next = page.ContinueProperty ?? "";
        }
        while (next.Length > 0);
        return found;

        void Add(V1Pod pod)
        {
            if (ReleaseOf(pod) is { Length: > 0 } name)
                found.Add((pod.Metadata.NamespaceProperty, name));
        }
    }

    private async Task LabelAsync(string name, CancellationToken cancellationToken)
    {
        var present = await client.GetAsync(ResourceTypes.Namespaces, null, name, cancellationToken);
        if (present is null || Release.MarkOf(present.Metadata).Length > 0)
            return;
        var patch = new JsonObject { ["metadata"] = new JsonObject { ["labels"] = new JsonObject { [PicoNames.Release] = release } } };
        await client.MergeAsync(ResourceTypes.Namespaces, new("", name), subresource: null, patch, cancellationToken);
        LogLabeled(name, PicoNames.Release, release);
    }

    [LoggerMessage(6547, LogLevel.Information, "Labeled the namespace {Namespace} with {Label}={Release}, so that no other release publishes its pods")]
    private partial void LogLabeled(string @namespace, string label, string release);
}
