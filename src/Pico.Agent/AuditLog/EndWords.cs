using Pico.Agent.Sockets;
using Pico.Core;
using Pico.Tunnel.Ends;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Sessions;

namespace Pico.Agent.AuditLog;

/// <summary>Formats a verdict of <see cref="EndTable"/> for the agent's connection log and for <c>forward</c>.</summary>
internal static class EndWords
{
    /// <summary>Why an agent closes its tunnels. The connection log keeps its released words for this, because customers' scripts match them.</summary>
    public const string ShuttingDown = "the agent is shutting down";

    private const string OutOfMemory = "it stalled while the process was near its memory limit";

    /// <summary>Returns the result and reason for the agent's connection log.</summary>
    /// <param name="verdict">How the connection has ended.</param>
    /// <param name="end">The outcome of the splice.</param>
    public static Outcome ForAgent(EndVerdict verdict, in SpliceOutcome end) =>
        verdict.Kind == EndKind.InOrder ? new(ConnectionResult.Closed) : new(ConnectionResult.Reset, verdict.Reason switch
        {
            _ when end is { Facts: { IsSession: true, Code: StreamError.TunnelLost }, PeerReason: { } history } =>
                history.Replace(ShuttingDown, "the agent stops", StringComparison.Ordinal),
            EndReason.ServiceReset when end.Failure is { } failure => Cause.Of(failure),
            EndReason.Aborted => "the agent broke it off",
            EndReason.NodeLost => "the tunnel has ended",
            EndReason.NodeStopped => "the server stops",
            var reason => FindShared(reason) ?? "the caller or the server broke it off",
        });

    /// <summary>The reason that <c>forward</c> logs and serves by HTTP. Null after an orderly close, or a reset by the client or the forwarder.</summary>
    /// <param name="verdict">How the connection has ended.</param>
    /// <param name="end">The outcome of the splice.</param>
    public static string? ForForwarder(EndVerdict verdict, in SpliceOutcome end) => verdict.Reason switch
    {
        EndReason.Closed or EndReason.Moved or EndReason.ClientReset or EndReason.Aborted => null,
        _ when end is { Facts.IsSession: true, PeerReason: { } history } => history,
        EndReason.ServiceReset => "the service reset the connection, or the server lost its route to the service. See the server's log",
        EndReason.NodeStopped => "the server is shutting down",
        EndReason.NodeLost when end.Facts.Code == StreamError.PathLost => SessionRules.Of(StreamError.PathLost).Reason,
        var reason => FindShared(reason) ?? end.PeerReason ?? SessionRules.Of(end.Facts.Code).Reason,
    };

    private static string? FindShared(EndReason reason) => reason switch
    {
        EndReason.AccessWithdrawn => SessionRules.Of(StreamError.AccessWithdrawn).Reason,
        EndReason.CustomerSuspended => SessionRules.Of(StreamError.CustomerSuspended).Reason,
        EndReason.IdleTimeout => SessionRules.Of(StreamError.IdleTimeout).Reason,
        EndReason.OutOfMemory => OutOfMemory,
        _ => null,
    };
}
