namespace Pico.Kubernetes.Resources;

/// <summary>What stands for a PicoEndpoint in the cluster so far: whether its agents have been told, and if not, why.</summary>
internal sealed record Programming(bool IsDone, string Reason, string Message)
{
    /// <summary>The reason when somebody else's object has the name.</summary>
    public const string NameTaken = "NameTaken";

    /// <summary>The reason when the API server does not admit what the controller writes.</summary>
    public const string Refused = "AdmissionRefused";

    /// <summary>The reason when the condition Accepted is false.</summary>
    public const string NotAccepted = "NotAccepted";

    /// <summary>The reason when the range for Services is used up.</summary>
    public const string NoFreePort = "NoFreePort";

    /// <summary>The reason while the controller is at work on it.</summary>
    public const string Pending = "Pending";

    /// <summary>The controller runs no agents for Services.</summary>
    public static readonly Programming Disabled = new(false, "ServiceRefDisabled", "This installation does not run agents for Services: "
        + "use spec.selector, or set the chart value controller.serviceRefs to true.");

    /// <summary>The agents of a Service stay as they are (<see cref="Verdict.KeepsAgents"/>).</summary>
    public static readonly Programming Kept = new(
        true, "AgentsDeployed", "The agents' Deployment is left unchanged until the chart value clusterName is corrected.");

    /// <summary>Nothing is done for a resource that is not accepted. The message repeats why, so that each condition names the cause.</summary>
    public static Programming Of(Verdict refusal) => new(false, NotAccepted, refusal.Message);
}
