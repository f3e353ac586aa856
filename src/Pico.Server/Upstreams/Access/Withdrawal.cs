using Pico.Server.Errors;

namespace Pico.Server.Upstreams.Access;

/// <summary>Why an open stream must end.</summary>
/// <param name="Cause">For the access log.</param>
/// <param name="Reason">For the server's log.</param>
internal sealed record Withdrawal(EndCause Cause, string Reason)
{
    /// <summary>The client's token is on the revoked list.</summary>
    public static readonly Withdrawal Revoked = new(EndCause.TokenRevoked, "the client's token was revoked");

    /// <summary>The client's token ends its streams when it expires.</summary>
    public static readonly Withdrawal CutOff = new(EndCause.TokenCutOff, "the client's token expired, and has the claim pico.cutOff");

    /// <summary>The endpoint's customer is suspended.</summary>
    public static readonly Withdrawal Suspended = new(EndCause.CustomerSuspended, "its customer is suspended");

    /// <summary>The endpoint's entry has a mistake.</summary>
    public static readonly Withdrawal WrongEntry = new(EndCause.AccessWithdrawn, "its PicoCustomer entry is invalid");

    /// <summary>The endpoint's entry is gone, or has another protocol.</summary>
    public static readonly Withdrawal NoEntry = new(EndCause.AccessWithdrawn, "the PicoCustomer no longer permits it");

    /// <summary>The workload cluster whose item it is, is suspended.</summary>
    public static readonly Withdrawal ClusterSuspended = new(EndCause.AccessWithdrawn, "its workload cluster is suspended");

    /// <summary>The endpoint's item has a mistake, or its resource is not in effect.</summary>
    public static readonly Withdrawal ClosedItem = new(EndCause.AccessWithdrawn, "its PicoWorkloadCluster or its item in spec.endpoints is not accepted");

    /// <summary>The rule for the agent's namespace has narrowed, or its item is gone.</summary>
    public static readonly Withdrawal NoRule = new(EndCause.AccessWithdrawn, "the PicoWorkloadCluster no longer permits it");

    /// <summary>The client is a ServiceAccount, and the stream's agent is not one of the resource that lists it.</summary>
    public static readonly Withdrawal OtherAgent = new(
        EndCause.AccessWithdrawn, "a ServiceAccount can reach only the agents of the namespace, customer or workload cluster that owns the endpoint");

    /// <summary>The stream's own agent has narrowed its <c>access</c>.</summary>
    public static readonly Withdrawal ByAgent = new(EndCause.AccessWithdrawn, "its agent's access rule does not allow the client");

    /// <summary>The access rule narrowed, and the client's node did not answer the request to enforce it. A session can resume through another node.</summary>
    public static readonly Withdrawal Unjudged = new(EndCause.NodeLost, "its access rule was tightened, and the client's server is not responding");

    private static readonly Withdrawal Unlisted = new(
        EndCause.AccessWithdrawn, "no PicoEndpoint, PicoCustomer or PicoWorkloadCluster lists the client's ServiceAccount");

    private static readonly Withdrawal Private = new(EndCause.AccessWithdrawn, "the endpoint is private");
    private static readonly Withdrawal NoToken = new(EndCause.AccessWithdrawn, "its access rule requires a token");
    private static readonly Withdrawal Address = new(EndCause.AccessWithdrawn, "its access rule does not allow the client's address");
    private static readonly Withdrawal ByRule = new(EndCause.AccessWithdrawn, "its access rule does not allow the client");

    /// <summary>Returns the withdrawal for <paramref name="refusal"/>; null if the client is not refused.</summary>
    public static Withdrawal? Of(AccessRefusal? refusal) => refusal switch
    {
        null or AccessRefusal.None => null,
        AccessRefusal.Unlisted => Unlisted,
        AccessRefusal.Private => Private,
        AccessRefusal.Token => NoToken,
        AccessRefusal.Address => Address,
        _ => ByRule,
    };
}
