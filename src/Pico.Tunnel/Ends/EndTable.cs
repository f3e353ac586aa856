using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;

namespace Pico.Tunnel.Ends;

/// <summary>
/// Classifies how a connection ended, for <c>forward</c>, node and agent. It is pure, and does not affect how sockets are closed.
/// <code>
///   facts ─1▶ the reason ─2▶ its kind, and its cause in the metrics ─3▶ whether this program is the one that counts it
/// </code>
/// </summary>
public static class EndTable
{
    /// <summary>The verdict on a connection that had reached its service.</summary>
    public static EndVerdict Evaluate(in EndFacts facts)
    {
        var reason = FindReason(facts); // 1
        var verdict = VerdictOf(reason); // 2
        return IsCountedHere(facts, reason) ? verdict : verdict with { CountsAs = null }; // 3
    }

    /// <summary>The verdict on a connection whose OPEN was refused with <paramref name="code"/>.</summary>
    public static EndVerdict EvaluateRefusal(StreamError code) => VerdictOf(code switch
    {
        StreamError.UnknownEndpoint or StreamError.AccessWithdrawn or StreamError.CustomerSuspended => EndReason.NotServed,
        StreamError.DestinationForbidden => EndReason.Forbidden,
        StreamError.TooManyStreams => EndReason.Overloaded,
        StreamError.Draining or StreamError.TunnelLost => EndReason.NoServer,
        _ => EndReason.Unreachable,
    });

    /// <summary>The <see cref="EndFacts.Decision"/> of a forwarder that gives a session up. Null if the loss of its last leg is the cause.</summary>
    /// <param name="refusal">The error of the last resume attempt.</param>
    /// <param name="dial">Why that attempt got no tunnel; null if it had one.</param>
    /// <param name="hasOtherSubject">The forwarder's token has another subject than the one that opened the session.</param>
    public static EndReason? EvaluateLastResume(StreamError refusal, TunnelError? dial, bool hasOtherSubject) => refusal switch
    {
        StreamError.AccessWithdrawn => EndReason.AccessWithdrawn,
        StreamError.CustomerSuspended => EndReason.CustomerSuspended,
        StreamError.UnknownSession when hasOtherSubject => EndReason.OtherSubject,
        _ when dial == TunnelError.TokenExpired => EndReason.TokenExpired,
        _ when dial?.IsRejection() == true => EndReason.AccessWithdrawn,
        _ => null,
    };

    /// <summary>Returns null for an unmapped reason. A test ensures that none exists.</summary>
    internal static EndVerdict? Find(EndReason reason) => reason switch
    {
        EndReason.Closed or EndReason.Moved => new(EndKind.InOrder, reason, null),
        EndReason.ClientReset or EndReason.ServiceReset => new(EndKind.Reset, reason, null),
        EndReason.NotServed or EndReason.Unreachable or EndReason.Forbidden or EndReason.Overloaded or EndReason.NoServer => new(EndKind.Refused, reason, null),
        EndReason.AccessWithdrawn or EndReason.CustomerSuspended => new(EndKind.Withdrawn, reason, CutCause.Withdrawn),
        EndReason.AgentLost => new(EndKind.Cut, reason, CutCause.AgentLost),
        EndReason.NodeLost => new(EndKind.Cut, reason, CutCause.NodeLost),
        // These count as a lost node, not as withdrawn access. The session lost its node, and the token only prevented the resume.
        EndReason.OtherSubject or EndReason.TokenExpired => new(EndKind.Cut, reason, CutCause.NodeLost),
        EndReason.NodeStopped => new(EndKind.Cut, reason, CutCause.NodeStopped),
        EndReason.IdleTimeout or EndReason.OutOfMemory or EndReason.Aborted or EndReason.Fault => new(EndKind.Cut, reason, null),
        _ => null,
    };

    /// <summary>Maps an error code to its reason. Returns null for an unmapped code, which a test rules out.</summary>
    internal static EndReason? FindByCode(in EndFacts facts) => (facts.Code, facts.Source) switch
    {
        (StreamError.None, _) => EndReason.Closed,
        (StreamError.Moved, _) when facts.IsSession => EndReason.Moved,
        // A leg gets this code from the tunnel of a forwarder or an agent only if this node has closed that tunnel.
        (StreamError.PathLost, EndSource.Client or EndSource.Agent) when facts.IsSession => EndReason.NodeStopped,
        // Any code from a client counts as a client reset, so that clients cannot fake other causes.
        (_, EndSource.Client) => EndReason.ClientReset,

        (StreamError.Cancelled, _) when facts.EndsByCancel => EndReason.Closed,
        (StreamError.Cancelled or StreamError.ServiceReset, EndSource.Witness) => EndReason.Aborted,
        // Outside sessions, a node signals withdrawn access with this code.
        (StreamError.Cancelled, _) when facts.Witness == EndWitness.Forwarder => EndReason.AccessWithdrawn,
        (StreamError.Cancelled, _) => EndReason.ClientReset,
        (StreamError.ServiceReset or StreamError.EndLost, EndSource.NodeTowardClient) => EndReason.ClientReset,
        (StreamError.ServiceReset, _) => facts.IsAgentGone ? EndReason.AgentLost : EndReason.ServiceReset,

        (StreamError.AccessWithdrawn, _) => EndReason.AccessWithdrawn,
        (StreamError.CustomerSuspended, _) => EndReason.CustomerSuspended,
        // The close of an unauthorized tunnel can overtake the resets of its streams.
        (StreamError.TunnelLost, _) when facts.TunnelEnd == TunnelError.Unauthorized => EndReason.AccessWithdrawn,

        (StreamError.TunnelLost, EndSource.Witness) => EndReason.Aborted,
        (StreamError.TunnelLost, EndSource.Agent) => EndReason.AgentLost,
        (StreamError.TunnelLost, EndSource.NodeTowardService) when facts.LastLeg == StreamError.EndLost => EndReason.AgentLost,
        (StreamError.TunnelLost, EndSource.NodeTowardClient) when facts.LastLeg == StreamError.EndLost => EndReason.ClientReset,
        (StreamError.TunnelLost or StreamError.PathLost or StreamError.PathSilent, _) => EndReason.NodeLost,
        (StreamError.EndLost or StreamError.UnknownSession or StreamError.OtherAgent, _) => EndReason.AgentLost,
        (StreamError.Draining, _) => EndReason.NodeStopped,
        (StreamError.IdleTimeout, _) => EndReason.IdleTimeout,

        (StreamError.ProtocolError or StreamError.FlowControl or StreamError.Internal or StreamError.Moved, _) => EndReason.Fault,
        // These codes refuse an OPEN. No correct peer resets an open stream with them.
        (StreamError.UnknownEndpoint or StreamError.TooManyStreams or StreamError.SessionBehind, _) => EndReason.Fault,
        (StreamError.ServiceUnreachable or StreamError.ServiceTimeout, _) => EndReason.Fault,
        ( >= StreamError.DestinationForbidden and <= StreamError.DestinationTimeout, _) => EndReason.Fault,
        _ => null,
    };

    private static EndVerdict VerdictOf(EndReason reason) => Find(reason) ?? new(EndKind.Cut, reason, null);

    private static EndReason FindReason(in EndFacts facts)
    {
        // This comes first, because a reset under memory pressure discards bytes in the kernel even if the stream was complete.
        if (facts.Decision == EndReason.OutOfMemory)
            return EndReason.OutOfMemory;
        if (facts.IsComplete || facts.Code == StreamError.None)
            return EndReason.Closed;
        if (facts.Decision is { } decision)
            return decision;
        return facts is { IsFarewell: true, IsAgentGone: false, Code: StreamError.ServiceReset } ? EndReason.Closed : FindByCode(facts) ?? EndReason.Fault;
    }

    /// <summary>True if this program counts the connection's end in the metrics. Up to four programs see that end, and only one may count it.</summary>
    private static bool IsCountedHere(in EndFacts facts, EndReason reason) => (facts.Witness, facts.IsSession, reason) switch
    {
        (EndWitness.ClientsNode, _, EndReason.AccessWithdrawn or EndReason.CustomerSuspended) => true,

        // A session may outlive its leg, and only its forwarder learns that no new leg was found. So the forwarder counts the cut, unless a node made it.
        (EndWitness.ClientsNode, true, EndReason.AgentLost) => facts.IsAgentGone,
        (EndWitness.Forwarder, true, EndReason.AgentLost or EndReason.NodeLost) => facts.Code == StreamError.TunnelLost,
        (EndWitness.Forwarder, true, EndReason.OtherSubject or EndReason.TokenExpired) => true,
        (_, true, _) or (EndWitness.Forwarder or EndWitness.Agent, _, _) => false,

        // The tunnel's node cut the stream because this node applied a new access rule too late.
        // The cut is counted here, because only this node knows whether it already counted the stream as withdrawn.
        (EndWitness.ClientsNode, _, EndReason.NodeLost) when facts is { Code: StreamError.PathLost, Source: EndSource.NodeTowardService } => true,
        // Otherwise the cut is counted by the node that stops, or that sees the tunnel or link end. Any other node on the path sees only a reset.
        (_, _, EndReason.AgentLost or EndReason.NodeLost) => facts.Code == StreamError.TunnelLost,
        _ => reason == EndReason.NodeStopped,
    };
}
