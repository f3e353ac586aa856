using Pico.Server.Errors;
using Pico.Tunnel.Ends;

namespace Pico.Server.Relays;

/// <summary>Maps between the reasons of <see cref="EndTable"/> and the access log's error codes.</summary>
internal static class LoggedEnds
{
    /// <summary>The <see cref="EndFacts.Decision"/> of a node that has ended a connection for <paramref name="cause"/>.</summary>
    public static EndReason? DecisionOf(EndCause cause) => cause switch
    {
        EndCause.None => null,
        EndCause.TokenRevoked or EndCause.TokenCutOff or EndCause.AccessWithdrawn or EndCause.EndpointPrivate => EndReason.AccessWithdrawn,
        EndCause.CustomerSuspended => EndReason.CustomerSuspended,
        EndCause.NodeStopped => EndReason.NodeStopped,
        EndCause.NodeLost => EndReason.NodeLost,
        EndCause.UpstreamReset => EndReason.ServiceReset,
        EndCause.Moved => EndReason.Moved,
        _ => EndReason.Fault,
    };

    /// <summary>Returns the error and cause for access log and trace.</summary>
    /// <param name="reason">Why the connection has ended.</param>
    /// <param name="decided">This node's own cause, if it has one. For a withdrawal, it also tells whether a token was revoked.</param>
    public static (ProxyError Error, EndCause Cause) Of(EndReason reason, EndCause decided) => reason switch
    {
        EndReason.Closed => default,
        EndReason.Moved => (ProxyError.None, EndCause.Moved),
        EndReason.ClientReset => (ProxyError.ClientGone, EndCause.None),
        EndReason.IdleTimeout => (ProxyError.UpstreamTimeout, EndCause.None),
        EndReason.ServiceReset or EndReason.AgentLost => (ProxyError.UpstreamUnreachable, EndCause.UpstreamReset),
        EndReason.NodeLost => (ProxyError.UpstreamUnreachable, EndCause.NodeLost),
        EndReason.NodeStopped => (ProxyError.UpstreamUnreachable, EndCause.NodeStopped),
        _ => (ProxyError.UpstreamUnreachable, decided),
    };
}
