using Pico.Kubernetes.AgentPods;
using Pico.Kubernetes.Settings;

namespace Pico.Kubernetes;

/// <summary>What options of a controller have to do with each other. Gives the option's name, and what is wrong with it, in words for people.</summary>
public static class ControllerOptionsRules
{
    /// <summary>Everything that is wrong; empty if nothing is.</summary>
    public static IEnumerable<(string Name, string Problem)> Check(ControllerOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        var (webhook, leadership, agent) = (options.Webhook, options.Leadership, options.Agent);
        if (options.UrlTemplate.Length > 0 && !options.UrlTemplate.Contains("{endpoint}", StringComparison.Ordinal))
            yield return ("url-template", "must contain {endpoint}, as in https://{endpoint}.example.com");
        if (options.ClusterName.Length > 0 && options.HasLocalServers)
            yield return ("cluster-name", "is only for a workload cluster; remove it, or set local-servers to false");
        if (webhook.CertificateFile.Length > 0 != webhook.KeyFile.Length > 0)
            yield return (webhook.KeyFile.Length > 0 ? "webhook.certificate-file" : "webhook.key-file", "missing; specify both the certificate and its key");
        if (webhook.BindAddress.Length > 0 && webhook.BindAddress == options.BindAddress && !webhook.BindAddress.EndsWith(":0", StringComparison.Ordinal))
            yield return ("webhook.bind-addr", "must differ from bind-addr");
        if (leadership.RenewDeadline >= leadership.LeaseDuration)
            yield return ("leadership.renew-deadline", "must be less than leadership.lease-duration");
        if (leadership.RetryPeriod >= leadership.RenewDeadline)
            yield return ("leadership.retry-period", "must be less than leadership.renew-deadline");
        if (agent.ServerCa.Length > 0 && !ServerAuthorities.AreFor(agent.Server))
            yield return ("agent.server-ca", "requires TLS; remove it, or use a wss:// URL in agent.server");
        if (agent.ServerName.Length > 0 && !ServerAuthorities.AreFor(agent.Server))
            yield return ("agent.server-name", "requires TLS; remove it, or use a wss:// URL in agent.server");
        if (agent.ProxyCa.Length > 0 && !ServerAuthorities.AreFor(agent.ProxyUrl))
            yield return ("agent.proxy-ca", "requires TLS; remove it, or use a wss:// URL in agent.proxy-url");
        if (agent.ProxyName.Length > 0 && !ServerAuthorities.AreFor(agent.ProxyUrl))
            yield return ("agent.proxy-name", "requires TLS; remove it, or use a wss:// URL in agent.proxy-url");
        if (agent.ClientAudience == agent.TokenAudience)
            yield return ("agent.client-audience", "must differ from agent.token-audience; otherwise, a client could register endpoints");
        if (Quantity.IsMore(agent.CpuRequest, agent.CpuLimit))
            yield return ("agent.cpu-request", "must not exceed agent.cpu-limit");
        if (Quantity.IsMore(agent.MemoryRequest, agent.MemoryLimit))
            yield return ("agent.memory-request", "must not exceed agent.memory-limit");
        foreach (var problem in agent.NodeSelector.Select(label => AgentPlacement.CheckLabel(label.Key, label.Value)).OfType<string>())
            yield return ("agent.node-selector", problem);
        foreach (var problem in agent.PodLabels.Select(label => AgentPlacement.CheckPodLabel(label.Key, label.Value)).OfType<string>())
            yield return ("agent.pod-labels", problem);
        foreach (var problem in agent.PodAnnotations.Keys.Select(AgentPlacement.CheckPodAnnotation).OfType<string>())
            yield return ("agent.pod-annotations", problem);
    }
}
