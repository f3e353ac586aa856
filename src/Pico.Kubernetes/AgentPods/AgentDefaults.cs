using Pico.Core;
using Pico.Kubernetes.Settings;

namespace Pico.Kubernetes.AgentPods;

/// <summary>Decides which options of <see cref="AgentTemplate.Config"/> apply to an agent.</summary>
internal static class AgentDefaults
{
    /// <summary>Adds the defaults that suit the agent's server. Options that <paramref name="settings"/> already has take precedence.</summary>
    public static SidecarSettings Apply(SidecarSettings settings, AgentTemplate template)
    {
        var options = new Dictionary<string, string>(settings.Options, StringComparer.Ordinal);
        foreach (var (name, value) in template.Config.Where(option => Applies(option.Key, settings, template)))
            options.TryAdd(name, value);
        return settings with { Options = options };
    }

    /// <summary>The default grace period; null if there is none. <see cref="Apply"/> leaves it out, because it must fit the agent's pod.</summary>
    public static long? GraceSeconds(AgentTemplate template) =>
        Duration.TryParse(template.Config.GetValueOrDefault("grace-period"), out var grace) ? (long)grace.TotalSeconds : null;

    private static bool Applies(string name, SidecarSettings settings, AgentTemplate template)
    {
        var servers = settings.Options["server"];
        if (name == "http-proxy")
            return !SidecarContainer.AreServicesOfARelease(servers);
        if (!name.StartsWith("server-tls.", StringComparison.Ordinal))
            return name != "grace-period";
        // A pod with pico.dev/server-ca trusts only that CA.
        var hasOwnCa = settings.ServerCa.Length > 0 && settings.ServerCa != template.ServerCa;
        if (name is "server-tls.ca" or "server-tls.insecure" && hasOwnCa)
            return false;
        return ServerAuthorities.AreFor(servers) && TokenAudience.FindOtherServer(servers, template) is null;
    }
}
