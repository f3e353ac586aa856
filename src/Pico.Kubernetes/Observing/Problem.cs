namespace Pico.Kubernetes.Observing;

/// <summary>What the controller can find wrong in a cluster. Each is a condition of its Deployment, the reason of an Event, and a label of a metric.</summary>
internal enum ProblemKind
{
    /// <summary>The newest pods that ask for an agent were made without one.</summary>
    WebhookNotCalled,

    /// <summary>The API server refuses pods that have an agent.</summary>
    AdmissionRefused,

    /// <summary>A node cannot pull the agent's image.</summary>
    ImageNotPulled,

    /// <summary>Pods of several namespaces serve one endpoint ID.</summary>
    EndpointShared,

    /// <summary>Another release looks after a namespace that this one watches too.</summary>
    OtherRelease,

    /// <summary>Sidecars were made before TLS was switched on or off at the servers.</summary>
    SidecarOutdated,

    /// <summary>The servers refuse annotated pods, because their endpoint ID belongs to another namespace.</summary>
    EndpointTaken,

    /// <summary>The leader has not read the cluster yet, and reconciles nothing. Every start is like this for a while, so only the metric shows it.</summary>
    CacheNotSynced,
}

/// <summary>One case, in words for the people who run Pico.</summary>
internal sealed record Problem(ProblemKind Kind, string Text);
