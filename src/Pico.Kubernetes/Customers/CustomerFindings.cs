using System.Globalization;
using k8s.Models;
using Pico.Kubernetes.Cache.Servers;
using Pico.Kubernetes.Endpoints;
using Pico.Kubernetes.RemoteEndpoints;
using Pico.Kubernetes.Resources;
using Pico.Model;
using Pico.Model.Customers;

namespace Pico.Kubernetes.Customers;

/// <summary>The observed state of one entry in a record's endpoint list.</summary>
/// <param name="Entry">The entry.</param>
/// <param name="Obstacle">Why the entry cannot get its ID or PicoEndpoint; null if it can.</param>
/// <param name="Resource">The remote PicoEndpoint that has its ID, if any.</param>
/// <param name="Facts">What the servers say about that resource.</param>
internal sealed record EntryFindings(CustomerEndpoint Entry, Programming? Obstacle, PicoEndpoint? Resource, RemoteFacts Facts);

/// <summary>Turns a customer's observed state, and the model's health verdict, into a PicoCustomer status. It uses no clock or API server.</summary>
/// <param name="Customer">The resource, with its last status.</param>
/// <param name="Problems">What is wrong in its record.</param>
/// <param name="Entries">Its valid entries.</param>
/// <param name="Servers">The state common to all servers.</param>
/// <param name="Presence">The servers' reports on the customer's agents.</param>
internal sealed record CustomerFindings(
    PicoCustomer Customer, IReadOnlyList<string> Problems, IReadOnlyList<EntryFindings> Entries, ServersState Servers, CustomerPresence Presence)
{
    /// <summary>The type of the condition that exists only while the health verdict has warnings. Its reason names the most urgent warning.</summary>
    public const string Warning = "Warning";

    /// <summary>The state of an entry that will be ready in a moment.</summary>
    public static readonly string Pending = ReasonOf(HealthCause.Registering);

    /// <summary>The condition reason while no agent is connected, and a server has refused an agent since the last connection.</summary>
    public static readonly string Refused = ReasonOf(HealthCause.Refused);

    /// <summary>The reason while no agent is connected, or none answers.</summary>
    public static readonly string NotConnected = ReasonOf(HealthCause.Unresponsive);

    private const string Ready = StatusWriter.Ready;

    private static readonly string NotRegistered = ReasonOf(HealthCause.NotRegistered);

    // True if the connection state is unknown, because the customer's tunnels may be at a server that does not answer.
    private bool IsUnknown => !Servers.IsReachable
        || (Presence is { Agents.Count: 0, TokenAgents: null } && Servers.Range is null && Entries.Any(entry => entry.Facts.Agents > 0));

    /// <summary>Returns the status of a resource that this Helm release does not serve. <paramref name="verdict"/> says why.</summary>
    public static PicoCustomerStatus Unserved(PicoCustomer customer, Verdict verdict, DateTimeOffset now) => new()
    {
        ObservedGeneration = customer.Metadata.Generation,
        Conditions = [.. new[] { StatusWriter.Accepted, Ready }.Select(type => Condition(customer, type, ("False", verdict.Reason, verdict.Message), now))],
        Ready = false,
        Connected = false,
        HeldIds = customer.Status?.HeldIds,
        LastSeen = customer.Status?.LastSeen,
        LastRefusal = customer.Status?.LastRefusal,
    };

    /// <summary>The status that the resource should have.</summary>
    public PicoCustomerStatus Write(DateTimeOffset now)
    {
        // While the servers cannot be queried, keep the last known agents instead of reporting them as gone.
        var before = Customer.Status;
        var agents = IsUnknown ? before?.Agents ?? [] : [.. Presence.Agents.Select(Describe).OrderBy(agent => agent.ToString(), StringComparer.Ordinal)];
        var lastSeen = agents.Count > 0 ? null : LastSeen(now);
        var lastRefusal = LastRefusal(lastSeen);
        var accepted = Problems.Count == 0
            ? ("True", "Accepted", "The spec is valid.")
            : ("False", ReasonOf(HealthCause.InvalidRecord), string.Join("; ", Problems) + ".");
        var health = Assess(lastSeen, lastRefusal, now);
        var connected = Connection(health, lastSeen, lastRefusal);
        var admitted = Admission(health, connected);
        // If an agent is connected and admitted, each entry reports its own reason instead of the customer's.
        var whyOffline = admitted.Status == "True" || admitted.Reason == Pending || admitted.Reason == NotRegistered ? null : admitted.Reason;
        var entries = Entries.Zip(health.Endpoints, (entry, verdict) => Describe(entry, verdict, whyOffline)).ToList();
        var ready = Readiness(accepted, admitted, entries);
        return new()
        {
            ObservedGeneration = Customer.Metadata.Generation,
            Conditions =
            [
                Condition(Customer, StatusWriter.Accepted, accepted, now),
                Condition(Customer, RemoteStatus.Connected, connected, now),
                Condition(Customer, Ready, ready, now),
                .. Warnings(health, now),
            ],
            Ready = ready.Status == "True",
            Connected = connected.Status == "True",
            ReadyEndpoints = $"{entries.Count(entry => entry.State == Ready)}/{Customer.Entries.Length}",
            Endpoints = entries,
            Agents = agents,
            LastSeen = lastSeen,
            LastRefusal = lastRefusal,
        };
    }

    private static string ReasonOf(HealthCause cause) => FindingTable.Of(cause).ConditionReason;

    private static V1Condition Condition(PicoCustomer customer, string type, (string Status, string Reason, string Message) state, DateTimeOffset now) =>
        StatusWriter.Condition(customer.Metadata, customer.Status?.Conditions, type, state, now);

    private static AgentStatus Describe(PresentAgent agent) => new(agent.Name, agent.Software, agent.Address, agent.Credential);

    private static Incident Incident(DateTimeOffset at, string reason, string address) =>
        new(DateTimeOffset.FromUnixTimeSeconds(at.ToUnixTimeSeconds()), reason, address);

    private static Incident? Later(Incident? known, Incident? reported) => reported is null || known?.At >= reported.At ? known : reported;

    private static (string Status, string Reason, string Message) Readiness(
        (string Status, string Reason, string Message) accepted, (string Status, string Reason, string Message) admitted, List<EntryStatus> entries)
    {
        if (accepted.Status != "True")
            return accepted;
        // Problems that the operator must fix take priority over those that the customer must fix.
        var trouble = entries.Find(entry => entry.State != Pending && entry.Message is not null);
        if (trouble is null && admitted.Status != "True")
            return admitted;
        return (trouble ?? entries.Find(entry => entry.State != Ready)) is { } first
            ? ("False", first.State, $"{first.Id}: {first.Message}")
            : ("True", Ready, "Every endpoint is ready.");
    }

    // A server that dies cannot report its agents' departure, so the controller then records the departure itself.
    private Incident? LastSeen(DateTimeOffset now)
    {
        var reported = Presence.LastSeen is { } departure ? Incident(departure.At, departure.Reason, departure.Address) : null;
        if (Customer.Status?.Agents is not [var agent, ..])
            return Later(Customer.Status?.LastSeen, reported);
        var since = Customer.Status.Conditions?.FirstOrDefault(c => c is { Type: RemoteStatus.Connected, Status: not "Unknown" })?.LastTransitionTime;
        var isOfEarlierTime = reported is not null && reported.At.UtcDateTime < since;
        return reported is null || isOfEarlierTime ? Incident(now, "The agent is no longer reported by any server.", agent.Address) : reported;
    }

    // Returns the refusal to show in the status.
    // A retrying agent is refused by one server after another, so a repeated reason counts as new only if the agent was connected in between.
    private Incident? LastRefusal(Incident? lastSeen)
    {
        var known = Customer.Status?.LastRefusal;
        var reported = Presence.LastRefusal is { } refusal ? Incident(refusal.At, refusal.Reason, refusal.Address) : null;
        return known is not null && known.Reason == reported?.Reason && !(lastSeen?.At > known.At) ? known : Later(known, reported);
    }

    // Use the last departure and refusal from the status, which keeps them longer than the servers do.
    private CustomerHealth Assess(Incident? lastSeen, Incident? lastRefusal, DateTimeOffset now)
    {
        var isOutdated = Presence.LastRefusal is { IsOutdated: true } reported && reported.At >= lastRefusal?.At;
        var presence = Presence with
        {
            LastSeen = lastSeen is null ? null : new(lastSeen.At, lastSeen.Reason, "", "", lastSeen.Address),
            LastRefusal = lastRefusal is null ? null : new(lastRefusal.At, lastRefusal.Reason, lastRefusal.Address) { IsOutdated = isOutdated },
        };
        var endpoints = Entries.Select(found => new EndpointFacts(found.Entry.Id, Presence.Serves(found.Entry.Id))).ToList();
        return new CustomerFacts(Customer.Record, presence, endpoints) { Problems = Problems, NodeWithoutRecords = Servers.WithoutRecords }.Assess(now);
    }

    // A server that cannot watch PicoCustomers misses a suspension and keeps the customer's tunnels. Report that case as Suspended, with a hint.
    private static (string Status, string Reason, string Message) Admission(CustomerHealth health, (string Status, string Reason, string Message) connected) =>
        health.Cause == HealthCause.StillConnected && connected.Status == "True"
            ? ("False", ReasonOf(health.Cause), "spec.suspended is true, but an agent is still connected. "
                + "If this persists, one of the servers cannot watch PicoCustomers: check the server logs.")
            : connected;

    private (string Status, string Reason, string Message) Connection(CustomerHealth health, Incident? lastSeen, Incident? lastRefusal)
    {
        if (IsUnknown)
            return ("Unknown", "ServersUnreachable", Servers.Obstacle);
        if (health.State != CustomerState.Suspended && Presence.IsUnresponsive())
            return ("False", NotConnected, RemoteStatus.NoAnswer);
        var agents = Presence.Agents.Count + (Presence.TokenAgents?.Count ?? 0);
        if (health.IsServed || health.Cause == HealthCause.StillConnected)
            return ("True", "AgentsConnected", $"{agents} {(agents == 1 ? "agent is" : "agents are")} connected.");
        var cause = health.Cause switch
        {
            HealthCause.Registering when Entries.Any(found => WasMissing(found.Entry.Id)) => HealthCause.NotRegistered,
            HealthCause.InvalidRecord => HealthCause.NeverSeen, // the condition Accepted has the mistake
            var other => other,
        };
        var message = cause switch
        {
            HealthCause.Suspended => "The servers reject this customer's agents while spec.suspended is true.",
            HealthCause.Registering => "The customer's agent has just connected.",
            HealthCause.NotRegistered => "An agent is connected, but has registered none of this customer's endpoints.",
            HealthCause.RecordsNotRead =>
                $"The server {Servers.WithoutRecords} has not read the PicoCustomers, so it rejects their agents: check the server's permissions.",
            HealthCause.NoCredential => "spec.credentials has no currently valid secret: add one with 'pico invite'.",
            HealthCause.Refused => $"A server refused the agent from {lastRefusal!.Address}: {lastRefusal.Reason}",
            HealthCause.Departed =>
                string.Create(CultureInfo.InvariantCulture, $"The last agent disconnected at {lastSeen!.At.UtcDateTime:s}Z: {lastSeen.Reason}"),
            HealthCause.NeverSeen =>
                "No agent has connected with this customer's secret. Run 'pico-agent check' on the customer's machine to find the cause.",
            _ => health.Reason!,
        };
        return ("False", ReasonOf(cause), message);
    }

    private IEnumerable<V1Condition> Warnings(CustomerHealth health, DateTimeOffset now)
    {
        if (IsUnknown)
            return Customer.Status?.Conditions?.Where(condition => condition.Type == Warning) ?? [];
        var message = string.Join(' ', health.Warnings.Select(warning => warning.Reason));
        return health.Warnings is [var first, ..] ? [Condition(Customer, Warning, ("True", first.Kind.ConditionReason, message), now)] : [];
    }

    // An endpoint that is already NotRegistered gets no new grace period, so a crash-looping agent cannot keep resetting it to Pending.
    private bool WasMissing(string id) => Customer.Status?.Endpoints?.Any(known => known.Id == id && known.State == NotRegistered) == true;

    // whyOffline is a reason that applies to the whole customer. Its message is in the customer's conditions, so the entry omits it.
    private EntryStatus Describe(EntryFindings found, EndpointHealth health, string? whyOffline)
    {
        var (id, resource) = (found.Entry.Id, found.Resource);
        var conditions = resource?.Status?.ObservedGeneration == resource?.Metadata.Generation ? resource?.Status?.Conditions ?? [] : [];
        var status = new EntryStatus(id, Ready, Address: resource?.Status?.Address);
        if (found.Obstacle is { } obstacle)
            return Not(obstacle.Reason, obstacle.Message);
        if (conditions.FirstOrDefault(c => c is { Type: StatusWriter.Programmed, Status: "False" }) is { } unprogrammed)
            return Not(unprogrammed.Reason, unprogrammed.Message);
        if (whyOffline is not null)
            return Not(whyOffline, null);
        if (health.Cause == HealthCause.Registering && !WasMissing(id))
            return Not(Pending, "The customer's agent has just connected.");
        if (health.State == EndpointState.Offline)
            return Not(NotRegistered, "No agent has registered this endpoint. Check the agent's config file, the health check, and status.lastRefusal.");
        if (health.Cause == HealthCause.Unresponsive)
            return Not(NotConnected, RemoteStatus.NoAnswer);
        if (found.Facts.Error.Length > 0)
            return Not("PortNotOpen", found.Facts.Error);
        if (health.Cause == HealthCause.ServiceUnreachable)
            return Not(ReasonOf(health.Cause), RemoteStatus.DescribeService(health.Reason!));
        var needsResource = resource is not null || found.Entry.Port is not null;
        var ready = conditions.FirstOrDefault(c => c.Type == Ready);
        return needsResource && ready?.Status != "True" ? Not(Pending, $"Its PicoEndpoint is not ready yet ({ready?.Reason ?? "new"}).") : status;

        EntryStatus Not(string state, string? message) => status with { State = state, Message = message };
    }
}
