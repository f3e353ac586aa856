using k8s.Models;
using Pico.Core.Net;
using Pico.Kubernetes.AgentPods;

namespace Pico.Kubernetes.Cache;

/// <summary>A sidecar's settings for reaching its servers. They are fixed at pod creation, so a later change to the Helm release can make them stale.</summary>
/// <param name="Layout">Which sidecar it is.</param>
/// <param name="Servers">The server URLs, separated by commas.</param>
/// <param name="Ca">The object with the sidecar's CA certificates (<see cref="ServerAuthorities"/>); empty if it has none.</param>
internal sealed record SidecarLink(SidecarLayout Layout, string Servers, string Ca)
{
    private const string Anew = "A pod keeps the settings it was created with, so recreate it, for example with kubectl rollout restart";

    /// <summary>Reads the settings from the pod; null if it has no such sidecar.</summary>
    public static SidecarLink? Of(V1Pod pod, SidecarLayout layout)
    {
        if (layout.Find(pod.Spec) is not { } container)
            return null;
        var ca = ServerAuthorities.SourceOf(pod.Spec.Volumes?.FirstOrDefault(v => v.Name == layout.CaVolume));
        return new(layout, container.Env?.FirstOrDefault(e => e.Name == AgentOptionRules.Variable("server"))?.Value ?? "", ca);
    }

    /// <summary>Returns a warning if the release has switched TLS on or off since the pod was created; otherwise null.</summary>
    /// <param name="servers">The URLs that new sidecars of this kind get.</param>
    /// <param name="isAnnotated">True if the pod's annotation has chosen its server.</param>
    public string? FindMismatch(string servers, bool isAnnotated)
    {
        var ours = Urls(Servers).SelectMany(had => Urls(servers).Where(now => IsSamePort(had, now)).Select(now => (Had: had, Now: now))).ToList();
        if (ours.Count == 0 || ours.Exists(pair => HasTls(pair.Had) == HasTls(pair.Now)))
            return null;
        var (url, wanted) = ours[0];
        var change = HasTls(wanted) ? "without TLS, but the servers now require TLS" : "with TLS, but the servers no longer use TLS";
        var remedy = isAnnotated ? $"Set the pod's pico.dev/server annotation to {wanted.OriginalString}, or remove the annotation" : Anew;
        return $"The container {Layout.Container} connects to {url.OriginalString} {change} on that port. {remedy}.";
    }

    /// <summary>Describes the sidecar's <paramref name="failure"/> to connect, and adds a remedy.</summary>
    /// <param name="failure">What the sidecar reports.</param>
    /// <param name="namespace">Its pod's namespace.</param>
    /// <param name="caOfNewPods">The object from which new pods get their CA certificates; empty if there is none.</param>
    /// <param name="isAnnotated">True if the pod's annotation has chosen its server.</param>
    public string Explain(ConnectFailure failure, string @namespace, string caOfNewPods, bool isAnnotated)
    {
        var text = $"The container {Layout.Container} cannot connect to a server: {failure.Detail}.";
        var isAboutCa = failure.Code is ConnectFailure.TlsFile or ConnectFailure.UntrustedCertificate;
        if (isAboutCa && Ca.Length > 0)
            return $"{text} The container reads its CA from the key {ServerAuthorities.Key} of {Ca} in the namespace {@namespace}: "
                + "create or correct that object. No restart is needed.";
        if (isAboutCa && caOfNewPods.Length > 0)
            return $"{text} New pods get the CA from {caOfNewPods}. {Anew}.";
        if (AgentAdvice.ForServer(failure.Code, isSidecar: true, isAnnotated) is not { } remedy)
            return text;
        var namesSetting = failure.Code is not (ConnectFailure.TokenTime or ConnectFailure.TokenRejected or ConnectFailure.ClientCertificate);
        return namesSetting ? $"{text} {remedy}. Recreate the pod to apply a changed setting." : $"{text} {remedy}.";
    }

    private static IEnumerable<Uri> Urls(string servers) => servers.Split(',', StringSplitOptions.TrimEntries)
        .Select(server => HostName.TryParseUrl(server, out var url) && url.Host.Length > 0 ? url : null).OfType<Uri>();

    private static bool IsSamePort(Uri one, Uri other) => one.IdnHost == other.IdnHost && one.Port == other.Port;

    private static bool HasTls(Uri url) => ServerAuthorities.AreFor(url.OriginalString);
}
