namespace Pico.Kubernetes.Observing;

/// <summary>Why a pod that asks for an agent cannot have one.</summary>
internal enum SkipReason
{
    /// <summary>What it asks for is neither yes nor no.</summary>
    UnclearWish,

    /// <summary>It uses the host's network.</summary>
    HostNetwork,

    /// <summary>The kubelet makes it without asking.</summary>
    MirrorPod,

    /// <summary>Nothing is injected in its namespace.</summary>
    ExcludedNamespace,

    /// <summary>It runs on Windows, and the agent's image is for Linux.</summary>
    Windows,

    /// <summary>It has a volume with the name of one of the agent's.</summary>
    NameTaken,

    /// <summary>A ResourceQuota or LimitRange admits it only without an agent.</summary>
    NoRoom,

    /// <summary>It asks for a forward sidecar, and the release has no servers.</summary>
    NoServers,
}

/// <summary>The same in words for people.</summary>
internal sealed record Obstacle(SkipReason Reason, string Text);
