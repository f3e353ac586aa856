using k8s.Models;

namespace Pico.Kubernetes.Customers;

/// <summary>How a customer is: written by the controller alone, and only when it changed. It holds no secret.</summary>
internal sealed class PicoCustomerStatus
{
    /// <summary>The generation that the rest is about.</summary>
    public long? ObservedGeneration { get; set; }

    /// <summary>The release that serves it. Other releases leave the resource alone.</summary>
    public string? Release { get; set; }

    /// <summary>Accepted, Connected, Ready, and Warning while there is one.</summary>
    public IList<V1Condition>? Conditions { get; set; }

    /// <summary>True while the condition Ready is. A field selector cannot look into conditions.</summary>
    public bool? Ready { get; set; }

    /// <summary>The same for the condition Connected.</summary>
    public bool? Connected { get; set; }

    /// <summary>The IDs that no workload's PicoEndpoint had when the controller saw their entries. None can get them any more.</summary>
    public IList<string>? HeldIds { get; set; }

    /// <summary>Ready and all endpoints, such as <c>1/2</c>.</summary>
    public string? ReadyEndpoints { get; set; }

    /// <summary>The state of each entry.</summary>
    public IList<EntryStatus>? Endpoints { get; set; }

    /// <summary>The connected agents.</summary>
    public IList<AgentStatus>? Agents { get; set; }

    /// <summary>While no agent is connected: how the last one went. It outlasts the servers that saw it.</summary>
    public Incident? LastSeen { get; set; }

    /// <summary>The last tunnel or registration that a server refused. It outlasts that server.</summary>
    public Incident? LastRefusal { get; set; }
}

/// <summary>One entry of a record.</summary>
/// <param name="Id">Its endpoint ID.</param>
/// <param name="State"><c>Ready</c>, or the reason why it is not.</param>
/// <param name="Message">What is wrong, and what to do; null if it is ready.</param>
/// <param name="Address">The name and port of its Service, if it has one.</param>
internal sealed record EntryStatus(string Id, string State, string? Message = null, string? Address = null);

/// <summary>A connected agent. It has no time of its own, which each roll of the servers would change.</summary>
/// <param name="Name">Its name, by default its machine's.</param>
/// <param name="Version">Its software and version.</param>
/// <param name="Address">The IP address that it connects from.</param>
/// <param name="Credential">The fingerprint of its secret.</param>
internal sealed record AgentStatus(string Name, string Version, string Address, string Credential);

/// <summary>Something that happened to an agent.</summary>
/// <param name="At">When, in whole seconds.</param>
/// <param name="Reason">Why, as a sentence.</param>
/// <param name="Address">The IP address that the agent came from.</param>
internal sealed record Incident(DateTimeOffset At, string Reason, string Address);
