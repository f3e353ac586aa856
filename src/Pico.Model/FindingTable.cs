using System.Collections.Frozen;
using static Pico.Model.FindingSeverity;
using static Pico.Model.FindingSubject;

namespace Pico.Model;

/// <summary>Every kind of finding. The list of problems, the filters, the status page, the metrics and the conditions all read this table.</summary>
public static class FindingTable
{
    private const string NotConnected = "NotConnected";

    /// <summary>All rows. Of several findings about one subject, that of the earlier row is shown first.</summary>
    public static IReadOnlyList<FindingKind> All { get; } =
    [
        new(HealthCause.Suspended, Site, Notice, "Suspended"),
        new(HealthCause.StillConnected, Site, Warning, "Suspended, but connected") { ConditionReason = "Suspended" },
        new(HealthCause.RecordsNotRead, Site, Error, "PicoCustomers not loaded"),
        new(HealthCause.NoCredential, Site, Error, "No valid secret"),
        new(HealthCause.Refused, Site, Error, "Refused"),
        new(HealthCause.RecordChanged, Site, Error, "Changed since refusal") { ConditionReason = NotConnected },
        new(HealthCause.Registering, Site, Error, "Registering") { ConditionReason = "Pending" },
        new(HealthCause.NotRegistered, Site, Error, "Not registered"),
        new(HealthCause.Departed, Site, Error, "Disconnected") { ConditionReason = NotConnected },
        new(HealthCause.NeverSeen, Site, Error, "Never seen") { ConditionReason = NotConnected },
        new(HealthCause.InvalidRecord, Site, Error, "Invalid resource") { ConditionReason = "Invalid" },
        new(HealthCause.Unresponsive, Site, Error, "Unresponsive") { ConditionReason = NotConnected },
        new(HealthCause.ServiceUnreachable, Site, Error, "Service unreachable"),
        new(HealthCause.RequestsFail, Site, Error, "Requests fail"),

        new(HealthCause.ClientNotAdmitted, Connections, Warning, "Client not allowed"),
        new(HealthCause.ConnectionsCut, Connections, Warning, "Connections dropped"),
        new(HealthCause.NotHttp, Connections, Warning, "Not HTTP"),

        new(HealthCause.CredentialExpiring, Agents, Warning, "Credential expiring"),
        new(HealthCause.ClonedAgent, Agents, Warning, "Cloned agent"),
        new(HealthCause.ServedByToken, Agents, Notice, "Served with a token"),
        new(HealthCause.OldAgent, Agents, Notice, "Old agent"),

        new(HealthCause.AuthenticationOff, WorkloadCluster, Error, "Authentication off") { EscapesSuspension = true },
        new(HealthCause.OverLimit, WorkloadCluster, Error, "Too many clusters") { EscapesSuspension = true },
        new(HealthCause.NameInUse, WorkloadCluster, Error, "Name in use") { EscapesSuspension = true },
        new(HealthCause.KeyInUse, WorkloadCluster, Error, "Key in use") { EscapesSuspension = true },
        new(HealthCause.InvalidSpec, WorkloadCluster, Error, "Invalid spec"),
        new(HealthCause.InvalidKeys, WorkloadCluster, Error, "Invalid keys"),
        new(HealthCause.KeysUnreachable, WorkloadCluster, Error, "Keys unreachable"),
        new(HealthCause.RenewalRefused, WorkloadCluster, Warning, "Renewal refused"),
        new(HealthCause.KeyShared, WorkloadCluster, Warning, "Key shared"),
        new(HealthCause.EndpointsRefused, WorkloadCluster, Warning, "Endpoints refused"),

        new(HealthCause.ListBroken, FindingSubject.File, Error, "Invalid list"),
        new(HealthCause.ListDiffers, FindingSubject.File, Error, "Lists differ") { ProblemState = "differs" },
        new(HealthCause.CertificateEnded, Certificate, Error, "Certificate expired"),
        new(HealthCause.CertificateEnding, Certificate, Warning, "Certificate expiring"),
        new(HealthCause.AccessRefused, Option, Warning, "Access refused"),
        new(HealthCause.BalancerFailed, Balancer, Error, "Load balancer failed"),
        new(HealthCause.ServerNotJoined, FindingSubject.Server, Error, "Server not joined"),
        new(HealthCause.RoutesNotAnnounced, FindingSubject.Server, Error, "Too many routes"),
        new(HealthCause.AccessDiffers, FindingSubject.Endpoint, Warning, "Access rules differ"),
    ];

    /// <summary>The rows that can apply to a customer or its endpoints.</summary>
    public static IReadOnlyList<FindingKind> OfCustomers { get; } = [.. All.Where(static kind => kind.Subject is Site or Connections or Agents)];

    private static FrozenDictionary<HealthCause, int> Positions { get; } =
        All.Index().ToFrozenDictionary(static row => row.Item.Cause, static row => row.Index);

    /// <summary>Returns the row of any cause but <see cref="HealthCause.None"/>.</summary>
    public static FindingKind Of(HealthCause cause) => All[PositionOf(cause)];

    /// <summary>Returns the rows about one subject.</summary>
    public static IEnumerable<FindingKind> About(FindingSubject subject) => All.Where(kind => kind.Subject == subject);

    /// <summary>Returns a cause's code; null for <see cref="HealthCause.None"/>.</summary>
    public static string? CodeOf(HealthCause cause) => cause == HealthCause.None ? null : Of(cause).Code;

    /// <summary>Returns the number of a cause's row, by which findings are sorted.</summary>
    public static int PositionOf(HealthCause cause) => Positions[cause];
}

/// <summary>Why something is unhealthy. Each member but <see cref="None"/> names a row of <see cref="FindingTable"/>. Their order means nothing.</summary>
public enum HealthCause
{
    /// <summary>Nothing is wrong.</summary>
    None,

    /// <summary>The record suspends the customer.</summary>
    Suspended,

    /// <summary>The record suspends the customer, but some node still has its agent.</summary>
    StillConnected,

    /// <summary>A ready node has not read the records.</summary>
    RecordsNotRead,

    /// <summary>The record has no secret that is valid now.</summary>
    NoCredential,

    /// <summary>A node has refused an agent, and no agent has been connected since.</summary>
    Refused,

    /// <summary>A node refused the agent, and the record has changed since.</summary>
    RecordChanged,

    /// <summary>An agent has just connected, and has not registered the endpoint yet.</summary>
    Registering,

    /// <summary>An agent is connected, and does not register the endpoint.</summary>
    NotRegistered,

    /// <summary>The last agent has gone.</summary>
    Departed,

    /// <summary>No running node has seen an agent.</summary>
    NeverSeen,

    /// <summary>The record has a mistake.</summary>
    InvalidRecord,

    /// <summary>All agents of the endpoint have been silent for a long time. The nodes still keep their tunnels.</summary>
    Unresponsive,

    /// <summary>No agent of the endpoint can connect to its service.</summary>
    ServiceUnreachable,

    /// <summary>Requests fail, or tunnels are out of rotation. Only the nodes see this, since the controller gets no traffic statistics.</summary>
    RequestsFail,

    /// <summary>A warning: clients' TCP connections were refused. Only the nodes see this cause and <c>ConnectionsCut</c>.</summary>
    ClientNotAdmitted,

    /// <summary>A warning: open TCP connections to its endpoints were cut.</summary>
    ConnectionsCut,

    /// <summary>A warning: clients of an HTTP endpoint speak another protocol, so its address probably lacks <c>tcp://</c>. Only the nodes see this.</summary>
    NotHttp,

    /// <summary>A warning: an agent uses a secret or a long-lived token that is about to expire.</summary>
    CredentialExpiring,

    /// <summary>A warning: two agents have one secret and one name, at different addresses.</summary>
    ClonedAgent,

    /// <summary>
    /// A warning: an agent serves the customer's endpoints with a token instead of the customer's secret, so editing the record cannot revoke its access.
    /// </summary>
    ServedByToken,

    /// <summary>A warning: an agent is older than the servers.</summary>
    OldAgent,

    /// <summary>A node cannot fully apply a list, such as the customers file.</summary>
    ListBroken,

    /// <summary>Nodes have had different versions of a list, such as the revoked tokens, for over a minute.</summary>
    ListDiffers,

    /// <summary>A certificate expires soon, as <see cref="CertificateWarning"/> defines it.</summary>
    CertificateEnding,

    /// <summary>A certificate has expired.</summary>
    CertificateEnded,

    /// <summary>A warning: a server has lately refused somebody whom an option could admit. See <see cref="RefusedAccess"/>.</summary>
    AccessRefused,

    /// <summary>Most sites have fallen silent at the same time. See <see cref="BalancerOutage"/>.</summary>
    BalancerFailed,

    /// <summary>A server's pod is ready, but has not been a member of the cluster for a minute.</summary>
    ServerNotJoined,

    /// <summary>The upstream port requires no token, so a PicoWorkloadCluster has no effect.</summary>
    AuthenticationOff,

    /// <summary>There are too many PicoWorkloadClusters, and this is one of the newest.</summary>
    OverLimit,

    /// <summary>An issuer in the options has the name of a PicoWorkloadCluster.</summary>
    NameInUse,

    /// <summary>A workload cluster's key belongs to another issuer, which takes precedence.</summary>
    KeyInUse,

    /// <summary>A workload cluster keeps its agents although another issuer has its key.</summary>
    KeyShared,

    /// <summary>A PicoWorkloadCluster has a mistake.</summary>
    InvalidSpec,

    /// <summary>A workload cluster has no usable key, or its keys cannot be parsed.</summary>
    InvalidKeys,

    /// <summary>A workload cluster's keys cannot be fetched.</summary>
    KeysUnreachable,

    /// <summary>A workload cluster's agents are connected, and the servers refuse all of their endpoints.</summary>
    EndpointsRefused,

    /// <summary>The servers refuse the next token of a workload cluster's agent. Its tunnel will close, or has closed, when the present one expires.</summary>
    RenewalRefused,

    /// <summary>A server's gossip has no room for the routes of some of its endpoints.</summary>
    RoutesNotAnnounced,

    /// <summary>One site's access rule holds for an endpoint that other sites serve too.</summary>
    AccessDiffers,
}
