using Pico.Options;
using Pico.Server.Auth;
using Pico.Server.Upstreams;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Tunnels;

/// <summary>
/// Closes a tunnel when its token expires. An agent is notified so that it can replace the tunnel; new requests then stop and running ones can
/// finish. A forward client is told to open no more streams, and its open streams continue.
/// </summary>
internal static class TunnelExpiry
{
    /// <summary>How long the agent has for putting another tunnel in the place of this one before it gets no new requests.</summary>
    public static readonly TimeSpan TimeToReplace = TimeSpan.FromSeconds(10);

    /// <summary>Returns when the tunnel was told to go and is closed, or at <paramref name="stop"/>.</summary>
    public static async Task WatchAsync(TunnelRecord tunnel, TimeSpan grace, TimeProvider time, CancellationToken stop)
    {
        var message = Message(tunnel.Token);
        try
        {
            if (!await TellAsync(tunnel.Connection, tunnel.Token, time, stop))
                return;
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
            // The tunnel ended before its token did.
        }
    }

    /// <summary>Sends GO_AWAY when <paramref name="token"/> has expired. False, and at once, if it never does, or if the tunnel was over before that (<paramref name="stop"/>).</summary>
    public static async Task<bool> TellAsync(TunnelConnection tunnel, VerifiedToken token, TimeProvider time, CancellationToken stop)
    {
        if (token.Expires is not { } expires)
            return false;
        // The port has accepted a token within its clock skew. Dismissed at once, its holder would come back with it again and again.
        if (expires <= time.GetUtcNow())
            expires += token.ClockSkew;
        try
        {
            await WallClock.WaitUntilAsync(expires, time, stop);
        }
        catch (OperationCanceledException)
        {
            return false;
        }

        tunnel.GoAway(TunnelError.TokenExpired, Message(token));
        return true;
    }

    private static string Message(VerifiedToken token) => $"The token expired at {token.Expires:u}.";
}
