using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;
using Pico.Server.Auth;
using Pico.Server.Auth.Revocation;
using Pico.Server.Errors;
using Pico.Server.Node;
using Pico.Server.Upstreams;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Tunnels;

/// <summary>Checks an agent's credential when its tunnel begins or renews it, and ends the tunnel when that credential is withdrawn.</summary>
internal sealed partial class AgentAuthenticator(AuthGates gates, TunnelAdmission admission, ILogger<AgentAuthenticator> logger)
{
    /// <summary>How long a handshake waits for keys. An agent whose handshake times out would blame its network, so it is told to retry first.</summary>
    public static readonly TimeSpan KeyWait = TimeSpan.FromSeconds(2);

    /// <summary>Returns the request's verified token, or null after writing a refusal to the response.</summary>
    public async ValueTask<VerifiedToken?> AuthenticateAsync(HttpContext context)
    {
        if (await IdentifyAsync(context) is not { } token)
            return null;
        if (gates.Catalog.ExplainUnread() is not { } unread)
            return token;

        // An unread resource may protect the agent's endpoints, or have suspended the agent.
        await Problem.WriteAsync(context, StatusCodes.Status503ServiceUnavailable, "not_ready", unread);
        return null;
    }

    /// <summary>Verifies a renewed credential, and reports a refusal, as for a new tunnel.</summary>
    public async ValueTask<TokenResult> VerifyAsync(TunnelRecord tunnel, string token, CancellationToken cancellationToken)
    {
        var authorization = $"Bearer {token}";
        if (!gates.Upstream.Judges(authorization))
            return TokenResult.Valid(VerifiedToken.Anonymous);
        var result = await gates.Upstream.VerifyAsync(authorization, cancellationToken);
        if (!result.IsValid)
            Report(result, IPEndPoint.TryParse(tunnel.Connection.RemoteAddress, out var peer) ? peer.Address : null);
        return result;
    }

    /// <inheritdoc cref="TokenGate.FindWithdrawal"/>
    public TokenResult? FindWithdrawal(VerifiedToken token) => gates.Upstream.FindWithdrawal(token);

    /// <summary>Why a workload cluster's token that was verified a moment ago may no longer begin, resume or renew a tunnel; otherwise null.</summary>
    public TokenResult? FindLateRefusal(VerifiedToken token) => token.IsOfWorkloadCluster ? FindWithdrawal(token) ?? token.Grant?.FindMissingKey() : null;

    /// <summary>What an agent is told when <paramref name="withdrawal"/> ends its tunnel or its handshake.</summary>
    public static TunnelEnd EndFor(TokenResult withdrawal) => new(
        withdrawal.Failure == TokenFailure.Expired ? TunnelError.TokenExpired : TunnelError.Unauthorized,
        $"{char.ToUpperInvariant(withdrawal.Reason[0])}{withdrawal.Reason[1..]}.");

    /// <summary>Returns a watch that dismisses <paramref name="tunnel"/> when the credential that it follows is withdrawn; null if none can be.</summary>
    public TokenWatch? Watch(TunnelRecord tunnel, Action? reviewed) => gates.Upstream.Watch(withdrawal => Dismiss(tunnel, withdrawal), reviewed);

    /// <summary>Ends <paramref name="tunnel"/> and its streams now.</summary>
    public void Dismiss(TunnelRecord tunnel, TokenResult withdrawal)
    {
        var agent = tunnel.Connection.Remote;
        LogWithdrawn(agent.Name, agent.Id, withdrawal.Reason);
        var isSuspendedCustomer = withdrawal.Failure == TokenFailure.Suspended && tunnel.Token.Customer.Length > 0;
        tunnel.Connection.BreaksStreamsWith = isSuspendedCustomer ? StreamError.CustomerSuspended : StreamError.AccessWithdrawn;
        var end = EndFor(withdrawal);
        tunnel.End(end.Error, end.Message);
    }

    private async ValueTask<VerifiedToken?> IdentifyAsync(HttpContext context)
    {
        string? authorization = context.Request.Headers.Authorization;
        if (!gates.Upstream.Judges(authorization))
        {
            const string Remedy = "run 'pico token key --name agents' and set --upstream.auth.public-key-files agents.pub";
            var origin = context.Features.GetRequiredFeature<ClientOrigin>();
            return await gates.TryRefuseAsync(context, origin, gates.AnonymousAgents, Remedy) ? null : VerifiedToken.Anonymous;
        }

        var result = await gates.Upstream.VerifyAsync(authorization, KeyWait, context.RequestAborted);
        if (result.IsValid)
            return result.Token;

        Report(result, context.Connection.RemoteIpAddress);
        await AuthProblems.WriteAsync(context, result);
        return null;
    }

    private void Report(TokenResult result, IPAddress? address)
    {
        var holder = result.Holder;
        var subject = holder is { Subject.Length: > 0 } ? holder.Subject : null;
        var reason = holder is { Customer.Length: 0 } ? $"{result.Reason}; it has {Describe(holder)}" : result.Reason;
        var why = $"Refused the token of an agent{(subject is null ? "" : $" at {address}")}: {reason}";
        if (admission.TellRefused(subject ?? $"{address}", why, holder?.Endpoints.Items, holder, $"{address}") is { } untold)
            LogUnauthorized(address, result.Failure, reason, untold);
    }

    private static string Describe(VerifiedToken holder)
    {
        var named = holder.Subject.Length == 0 ? "no subject" : $"the subject {holder.Subject}";
        // A ServiceAccount's token names no endpoints: the resources of its namespace do.
        return holder.Namespace.Length == 0 ? $"{named} and permits {holder.Endpoints}" : named;
    }

    [LoggerMessage(2314, LogLevel.Warning, "An agent at {Address} was refused ({Failure}; {Untold} earlier refusals were not logged): {Reason}")]
    private partial void LogUnauthorized(IPAddress? address, TokenFailure failure, string reason, int untold);

    [LoggerMessage(2765, LogLevel.Warning, "Disconnecting agent {Agent} ({AgentId}): {Reason}")]
    private partial void LogWithdrawn(string agent, string agentId, string reason);
}
