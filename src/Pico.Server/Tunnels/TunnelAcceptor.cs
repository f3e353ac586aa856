using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;
using Pico.Server.Auth;
using Pico.Server.Node;
using Pico.Server.Tunnels.Http;
using Pico.Server.Upstreams;
using Pico.Tunnel;
using Pico.Tunnel.Connections;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Tunnels;

/// <summary>
/// Accepts agents on the upstream port:
/// <code>
///   GET /pico/v1/tunnel ─1▶ token ─2▶ upgrade to WebSocket ─3▶ the request ends ─4▶ HELLO: admitted? ─5▶ registrations, streams ─6▶ end
/// </code>
/// The request lasts until the upgrade, and <see cref="AgentSockets"/> then has the connection (<see cref="HttpPhase"/>).
/// </summary>
internal sealed partial class TunnelAcceptor(
    Func<AgentTunnelHandler> newHandler, AgentTunnels tunnels, TunnelAdmission admission, AgentAuthenticator authenticator, NodeLifecycle lifecycle,
    TimeProvider time, ILoggerFactory loggers)
{
    /// <summary>So many tunnels wait with a receive buffer, which saves each message a read. The others hold none while they are idle.</summary>
    private const int MaxWithBuffer = 16;

    private readonly ILogger _logger = loggers.CreateLogger<TunnelAcceptor>();
    private int _withBuffer;

    /// <summary>This node's ID.</summary>
    public string NodeId => admission.Node.Id;

    /// <summary>Answers the request that a tunnel begins with.</summary>
    public async Task AcceptAsync(HttpContext context)
    {
        var token = await authenticator.AuthenticateAsync(context); // 1
        if (token is null || await TunnelUpgrade.TryAcceptAsync(context, token) is null) // 2
            return;
        var offer = new TunnelOffer(token, TunnelUpgrade.AddressOf(context))
        {
            Host = TunnelUpgrade.HostOf(context),
            ServerName = TunnelUpgrade.ServerNameOf(context),
        };
        context.Features.GetRequiredFeature<HttpPhase>().Become(offer); // 3
    }

    /// <summary>Why a HELLO must be refused although <paramref name="token"/> was accepted at the upgrade; otherwise null.</summary>
    public TunnelEnd? FindLateRefusal(VerifiedToken token) => authenticator.FindLateRefusal(token) is { } refusal ? AgentAuthenticator.EndFor(refusal) : null;

    /// <summary>Counts and logs an agent that was refused for its version, and shows the refusal in its site's status.</summary>
    public void ReportUnsupported(TunnelOffer offer, string reason)
    {
        admission.CountRefusal(TunnelError.VersionMismatch);
        var (token, address) = (offer.Token, IPEndPoint.TryParse(offer.RemoteAddress, out var peer) ? $"{peer.Address}" : "");
        if (admission.TellRefused(address, $"Refused an agent: {reason}.", token.Endpoints.Items, token, address) is { } untold)
            LogUnsupported(address, untold, reason);
    }

    /// <summary>Answers an agent's HELLO, and starts its tunnel. Throws <see cref="TunnelException"/> if it is not admitted.</summary>
    /// <param name="transport">The agent's connection.</param>
    /// <param name="options">The tunnel's bounds.</param>
    /// <param name="agent">Its HELLO.</param>
    /// <param name="offer">What it may do, and what it has dialled.</param>
    /// <param name="notResumed">Why its former tunnel does not go on, if it has asked for that. The agent hears this, also in place of a refusal.</param>
    public async Task AdmitAsync(TunnelTransport transport, TunnelOptions options, TunnelHello agent, TunnelOffer offer, TunnelEnd? notResumed = null) // 4
    {
        var token = offer.Token;
        var isAlone = admission.IsAloneFor(agent);
        if (admission.Judge(isAlone ? agent with { AcceptsDuplicate = true } : agent, token) is { } refusal)
            await new Handshake(transport, options, time).RefuseAsync(notResumed ?? refusal, CancellationToken.None);

        var hasBuffer = TryTakeBuffer();
        try
        {
            var handshake = new Handshake(transport, hasBuffer ? options with { KeepsReceiveBuffer = true } : options, time);
            var handler = newHandler();
            var hello = admission.Node.Hello() with { IsAlone = isAlone, NotResumed = notResumed, TakesRenewals = admission.TakesRenewals(agent) };
            var tunnel = await TunnelConnection.AdmitAsync(handshake, agent, hello, handler, _logger, CancellationToken.None);
            tunnel.Own(RunAsync(tunnel, offer, handler, hasBuffer), "serving an agent's tunnel"); // 5
            if (isAlone)
                tunnel.Own(AnnounceJoinedAsync(tunnel), "telling an agent of other servers");
        }
        catch
        {
            Leave(agent, token, hasBuffer);
            throw;
        }
    }

    private async Task AnnounceJoinedAsync(TunnelConnection tunnel)
    {
        if (await Task.WhenAny(tunnel.Completion, admission.WhenJoined) != tunnel.Completion)
            tunnel.AnnounceJoined();
    }

    // An idle tunnel holds this method's state, so it calls no other asynchronous one while it waits.
    private async Task RunAsync(TunnelConnection connection, TunnelOffer offer, AgentTunnelHandler handler, bool hasBuffer)
    {
        var token = offer.Token;
        var tunnel = new TunnelRecord(connection, token, time.GetTimestamp(), handler.End, TokenShare.Of(token, time))
        {
            ConnectedAt = time.GetUtcNow(),
            Host = offer.Host,
            ServerName = offer.ServerName,
        };
        var site = token switch
        {
            { Customer.Length: > 0 } => token.Customer,
            { IsOfWorkloadCluster: true } => token.Issuer,
            _ => "none",
        };
        try
        {
            LogConnected(connection.Remote.Name, connection.Remote.Id, connection.Remote.Software, site, connection.RemoteAddress, offer.Host);
            connection.Credential = token.Identity;
            using var access = new TunnelAccess(tunnel, authenticator, admission, tunnels, lifecycle.GracePeriod, time, _logger);
            handler.Attach(tunnel, access);
            if (!connection.Remote.IsDry) // a check is no agent
            {
                admission.Sites.Add(tunnel);
                tunnels.Add(tunnel);
            }

            connection.Start();
            access.Start();
            if (admission.IsDraining) // since it was admitted
                connection.GoAway(TunnelError.Draining, admission.Draining);
            var end = await connection.Completion; // 6
            var reason = TunnelRecord.NameReason(end);
            LogEnded(connection.Remote.Name, connection.Remote.Id, site, connection.RemoteAddress, reason, end.Message);
        }
        catch (Exception exception)
        {
            LogFault(exception, connection.Remote.Name, connection.Remote.Id);
        }

        await EndAsync(tunnel, handler, hasBuffer);
    }

    private async Task EndAsync(TunnelRecord tunnel, AgentTunnelHandler handler, bool hasBuffer)
    {
        try
        {
            await using (tunnel.Connection)
            {
                handler.End();
                tunnels.Remove(tunnel);
            }
        }
        catch (Exception exception)
        {
            LogFault(exception, tunnel.Connection.Remote.Name, tunnel.Connection.Remote.Id);
        }

        admission.EndWait(tunnel);
        admission.Sites.Remove(tunnel);
        Leave(tunnel.Connection.Remote, tunnel.Token, hasBuffer);
    }

    private void Leave(TunnelHello agent, VerifiedToken token, bool hasBuffer)
    {
        if (hasBuffer)
            Interlocked.Decrement(ref _withBuffer);
        admission.Leave(agent, token);
    }

    private bool TryTakeBuffer()
    {
        if (Interlocked.Increment(ref _withBuffer) <= MaxWithBuffer)
            return true;
        Interlocked.Decrement(ref _withBuffer);
        return false;
    }

    /// <summary>
    /// Tells the agents to go elsewhere, at the <see cref="DrainPace"/>, and completes when the last has been told. Each tunnel serves until its agent leaves.
    /// </summary>
    /// <param name="gracePeriod">What is left of the grace period; zero to tell all at once. The pod's deadline can shorten it at any time.</param>
    /// <param name="cancellationToken">Makes it tell the rest at once.</param>
    public async Task GoAwayAsync(TimeSpan gracePeriod, CancellationToken cancellationToken)
    {
        // In no order: an agent's tunnels have about the same age, and should not be told together by nodes that drain together.
        var all = tunnels.All.ToArray();
        var start = time.GetTimestamp();
        var told = 0;
        while (true)
        {
            var elapsed = time.GetElapsedTime(start);
            var untilDeadline = elapsed + lifecycle.Deadline.Left;
            var available = untilDeadline < gracePeriod ? untilDeadline : gracePeriod;
            // No client reaches the agents of a node that the cluster or the platform has dropped.
            var isDropped = lifecycle.Failure is not null || lifecycle.Removed.IsCompleted;
            var due = isDropped || cancellationToken.IsCancellationRequested ? all.Length : DrainPace.CountDue(all.Length, elapsed, available);
            for (; told < due; told++)
                all[told].Connection.GoAway(TunnelError.Draining, admission.Draining);
            if (told == all.Length)
                return;
            await Task.Delay(DrainPace.Interval, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Closes each tunnel when its last stream has ended, idle ones at once.</summary>
    public Task CloseAsync(CancellationToken patience) =>
        Task.WhenAll(tunnels.All.Select(tunnel => tunnel.FinishAsync(TunnelError.Draining, admission.Draining, patience)));

    [LoggerMessage(2311, LogLevel.Information, "Agent {Agent} ({AgentId}, {Software}, site: {Site}) connected from {Address} to {Host}.")]
    private partial void LogConnected(string agent, string agentId, string software, string site, string address, string host);

    [LoggerMessage(2312, LogLevel.Information, "The tunnel of agent {Agent} ({AgentId}, site: {Site}) from {Address} ended ({Reason}): {Message}")]
    private partial void LogEnded(string agent, string agentId, string site, string address, string reason, string message);

    [LoggerMessage(2386, LogLevel.Warning, "An agent at {Address} was refused ({Untold} earlier refusals were not logged): {Reason}")]
    private partial void LogUnsupported(string address, int untold, string reason);

    [LoggerMessage(2381, LogLevel.Error, "Internal error in the tunnel of agent {Agent} ({AgentId}).")]
    private partial void LogFault(Exception exception, string agent, string agentId);
}
