using k8s.Models;

namespace Pico.Kubernetes.Resources;

/// <summary>A customer's status. Only the controller writes it, and only on a change. It holds no secret.</summary>
internal sealed class PicoCustomerStatus
{
    /// <summary>The generation that this status describes.</summary>
    public long? ObservedGeneration { get; set; }

    /// <summary>The Helm release that serves the customer. Other releases ignore the resource.</summary>
    public string? Release { get; set; }

    /// <summary>The conditions Accepted, Connected and Ready, plus Warning while a warning applies.</summary>
    public IList<V1Condition>? Conditions { get; set; }

    /// <summary>Mirrors the Ready condition, because field selectors cannot read conditions.</summary>
    public bool? Ready { get; set; }

    /// <summary>Mirrors the Connected condition.</summary>
    public bool? Connected { get; set; }

    /// <summary>
    /// The endpoint IDs reserved for this customer. No workload's PicoEndpoint had them when the controller saw their entries, and none can claim them now.
    /// </summary>
    public IList<string>? HeldIds { get; set; }

    /// <summary>The counts of ready and total endpoints, such as <c>1/2</c>.</summary>
    public string? ReadyEndpoints { get; set; }

    /// <summary>The state of each entry.</summary>
    public IList<EntryStatus>? Endpoints { get; set; }

    /// <summary>The connected agents.</summary>
    public IList<AgentStatus>? Agents { get; set; }

    /// <summary>The last agent's departure, set only while no agent is connected. It survives server restarts.</summary>
    public Incident? LastSeen { get; set; }

    /// <summary>The last tunnel or registration that a server refused. The status keeps it after that server has exited.</summary>
    public Incident? LastRefusal { get; set; }
}

/// <summary>One entry of a record.</summary>
/// <param name="Id">Its endpoint ID.</param>
/// <param name="State"><c>Ready</c>, or the reason why it is not.</param>
/// <param name="Message">The problem and its remedy; null if the entry is ready, or if its state only repeats why the whole customer is offline.</param>
/// <param name="Address">The name and port of its Service, if it has one.</param>
internal sealed record EntryStatus(string Id, string State, string? Message = null, string? Address = null);

/// <summary>A connected agent. The connection time is omitted, because every server rollout would change it.</summary>
/// <param name="Name">Its name, by default its machine's.</param>
/// <param name="Version">Its software and version.</param>
/// <param name="Address">The IP address that it connects from.</param>
/// <param name="Credential">The fingerprint of its secret.</param>
internal sealed record AgentStatus(string Name, string Version, string Address, string Credential);

/// <summary>An agent's departure or refusal.</summary>
/// <param name="At">When, in whole seconds.</param>
/// <param name="Reason">Why, as a sentence.</param>
/// <param name="Address">The IP address that the agent came from.</param>
internal sealed record Incident(DateTimeOffset At, string Reason, string Address);
