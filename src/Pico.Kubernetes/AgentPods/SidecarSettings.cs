using Pico.Kubernetes.Settings;

namespace Pico.Kubernetes.AgentPods;

/// <summary>The settings of one pod's agent: the template with the pod's annotations applied.</summary>
internal sealed record SidecarSettings
{
    public required string Image { get; init; }

    public required string ImagePullPolicy { get; init; }

    public required int Port { get; init; }

    public required int RunAsUser { get; init; }

    public required string CpuRequest { get; init; }

    public required string CpuLimit { get; init; }

    public required string MemoryRequest { get; init; }

    public required string MemoryLimit { get; init; }

    /// <summary>A Secret with the credential under <see cref="Resources.PicoNames.TokenKey"/>; empty: the ServiceAccount's token.</summary>
    public string TokenSecret { get; init; } = "";

    /// <summary>For whom the ServiceAccount's token is (<see cref="AgentPods.TokenAudience"/>).</summary>
    public required string TokenAudience { get; init; }

    /// <summary>How long the ServiceAccount's token is valid (<see cref="AgentPods.TokenLifetime"/>).</summary>
    public required TimeSpan TokenLifetime { get; init; }

    /// <summary>False if its container is to name no seccomp profile.</summary>
    public bool NamesSeccomp { get; init; } = true;

    /// <summary>Whom it trusts for its server (<see cref="ServerAuthorities"/>); empty: the system's authorities.</summary>
    public string ServerCa { get; init; } = "";

    /// <summary>The name that it expects in its server's certificate, unless <see cref="Options"/> has one; empty: the URL's host.</summary>
    public string ServerName { get; init; } = "";

    /// <summary>True if the application's containers wait at their end until the agent has drained.</summary>
    public bool HoldsStop { get; init; } = true;

    /// <summary>True if the agent registers only while the pod's other containers are ready.</summary>
    public bool FollowsReadiness { get; init; } = true;

    /// <summary>True if it runs beside the pod's init containers too, which the pod's resources must then cover.</summary>
    public bool StartsFirst { get; init; }

    /// <summary>The agent's options by name.</summary>
    public required IReadOnlyDictionary<string, string> Options { get; init; }

    /// <summary>The template's settings, without annotations.</summary>
    public static SidecarSettings Of(AgentTemplate template) => new()
    {
        Image = template.Image,
        ImagePullPolicy = template.ImagePullPolicy,
        Port = template.Port,
        RunAsUser = template.RunAsUser,
        CpuRequest = template.CpuRequest,
        CpuLimit = template.CpuLimit,
        MemoryRequest = template.MemoryRequest,
        MemoryLimit = template.MemoryLimit,
        TokenAudience = template.TokenAudience,
        TokenLifetime = template.TokenLifetime,
        ServerCa = template.ServerCa,
        ServerName = template.ServerName,
        Options = new Dictionary<string, string>(StringComparer.Ordinal) { ["server"] = template.Server },
    };
}
