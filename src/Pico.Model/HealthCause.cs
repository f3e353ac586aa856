namespace Pico.Model;

/// <summary>Why something is unhealthy. The status page, commands, metrics and controller each map this closed list to their own wording.</summary>
/// <remarks>
/// The reason in a PicoCustomer's status is the cause's name, with these exceptions.
/// <c>StillConnected</c> is <c>Suspended</c>, <c>Registering</c> is <c>Pending</c>, and
/// <c>InvalidRecord</c> is <c>Invalid</c>. <c>RecordChanged</c>, <c>Departed</c>, <c>NeverSeen</c> and <c>Unresponsive</c> are <c>NotConnected</c>.
/// <c>RequestsFail</c> has none.
/// </remarks>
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

    /// <summary>A node cannot fully apply a list, such as the customers file. This cause and those below concern the whole cluster.</summary>
    ListBroken,

    /// <summary>Nodes have had different versions of a list, such as the revoked tokens, for over a minute.</summary>
    ListDiffers,

    /// <summary>A certificate expires within 14 days.</summary>
    CertificateEnding,

    /// <summary>A certificate has expired.</summary>
    CertificateEnded,

    /// <summary>A port asks for no credential, because the option with its keys was given empty.</summary>
    EmptyKey,
}

/// <summary>Groups of <see cref="HealthCause"/>.</summary>
public static class HealthCauses
{
    /// <summary>The causes that apply to a customer or its endpoints.</summary>
    public static IReadOnlyList<HealthCause> OfCustomers { get; } =
        [.. Enum.GetValues<HealthCause>().Where(static cause => cause is > HealthCause.None and <= HealthCause.OldAgent)];
}

/// <summary>One cause, with its explanation.</summary>
/// <param name="Cause">What is wrong.</param>
/// <param name="Reason">A human-readable explanation, in whole sentences.</param>
public sealed record HealthFinding(HealthCause Cause, string Reason)
{
    /// <summary>When the problem began; null if unknown.</summary>
    public DateTimeOffset? Since { get; init; }
}
