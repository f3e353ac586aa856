using Pico.Core;
using Pico.Server.Auth;
using Pico.Server.Upstreams;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Tunnels;

/// <summary>
/// Closes a tunnel when its token expires or loses its key. An agent is notified so that it can replace the tunnel; new requests then stop and
/// running ones can finish. A forward client is told to open no more streams, and its open streams continue.
/// </summary>
internal static class TunnelExpiry
{
    /// <summary>How long the agent has for putting another tunnel in the place of this one before it gets no new requests.</summary>
    public static readonly TimeSpan TimeToReplace = TimeSpan.FromSeconds(10);

    /// <summary>When a tunnel that gets <paramref name="token"/> at <paramref name="now"/> expires; null if it never does.</summary>
    /// <remarks>The port accepts a token within its clock skew. Dismissed at once, its holder would come back with it again and again.</remarks>
    public static DateTimeOffset? EndOf(VerifiedToken token, DateTimeOffset now) => token.Expires <= now ? token.Expires + token.ClockSkew : token.Expires;

    /// <summary>Tells an agent that its token has expired. Returns when its tunnel is closed, or at <paramref name="stop"/>.</summary>
    public static async Task CloseAsync(TunnelRecord tunnel, TimeSpan grace, TimeProvider time, CancellationToken stop)
    {
        var message = Message(tunnel.Token);
        try
        {
            tunnel.Connection.GoAway(TunnelError.TokenExpired, message);
            tunnel.Moves.Leave();
            await Task.Delay(TimeToReplace, time, stop);
            using var patience = new CancellationTokenSource(grace, time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(patience.Token, stop);
            await tunnel.FinishAsync(TunnelError.TokenExpired, message, either.Token);
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            // What still runs has had its time.
            await tunnel.Connection.CloseAsync(TunnelError.TokenExpired, message);
        }
        catch (OperationCanceledException)
        {
            // The tunnel has ended by itself.
        }
    }

    /// <summary>
    /// Sends GO_AWAY to a forward client when <paramref name="token"/> has expired or <paramref name="keyRemoved"/> completes,
    /// unless <paramref name="stop"/> cancels the wait.
    /// </summary>
    public static async Task TellAsync(TunnelConnection tunnel, VerifiedToken token, Task keyRemoved, TimeProvider time, CancellationToken stop)
    {
        var removal = keyRemoved.WaitAsync(stop);
        await Task.WhenAny(removal, EndOf(token, time.GetUtcNow()) is { } expires ? WallClock.WaitUntilAsync(expires, time, stop) : removal);
        if (!stop.IsCancellationRequested)
            tunnel.GoAway(TunnelError.TokenExpired, Message(token));
    }

    private static string Message(VerifiedToken token) =>
        token.HasLostKey ? "The server no longer trusts the key that signed the token." : $"The token expired at {token.Expires:u}.";
}
