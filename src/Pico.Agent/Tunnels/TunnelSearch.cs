using Microsoft.Extensions.Logging;
using Pico.Agent.Dialing;
using Pico.Tunnel;

namespace Pico.Agent.Tunnels;

/// <summary>
/// Searches for a better node for a tunnel: (1) at its home (preferred server), if it is connected elsewhere,
/// or (2) a separate node, if it shares its node with another of the agent's tunnels.
/// The first searches come soon and dial several times, since a load balancer may pick the same node again. Later searches dial once a minute.
/// </summary>
/// <param name="set">The agent's tunnels.</param>
/// <param name="placement">Knows the tunnel's preferred server.</param>
/// <param name="logger">The logger.</param>
internal sealed partial class TunnelSearch(TunnelSet set, TunnelPlacement placement, ILogger logger)
{
    private const int EagerLooks = 4;
    private const int DialsOfAnEagerLook = 3;

    private int _looks;
    private bool _hasMissedHome;

    /// <summary>
    /// Resets the search's back-off. Do not call this after a short-lived tunnel, or a faulty preferred server would get a new tunnel every few seconds.
    /// </summary>
    public void Restart() => _looks = 0;

    /// <summary>Returns a better-placed tunnel than <paramref name="session"/>, or null as soon as the current tunnel needs a replacement anyway.</summary>
    public async Task<TunnelSession?> FindAsync(TunnelSession session, CancellationToken stop)
    {
        using var over = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var looking = SearchWhileMisplacedAsync(session, over.Token);
        await Task.WhenAny(looking, session.NeedsReplacement);
        await over.CancelAsync();
        try
        {
            return await looking;
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            return null;
        }
    }

    private async Task<TunnelSession?> SearchWhileMisplacedAsync(TunnelSession session, CancellationToken over)
    {
        var (server, home) = (session.Way.Server, placement.Home);
        var isAway = placement.IsAway(server);
        while (isAway || set.IsDuplicate(session))
        {
            var failures = set.Homes.FailuresAt(home);
            var waitsForPeers = !isAway && !session.WhenNodeHasPeers.IsCompleted;
            if (waitsForPeers)
                await session.WhenNodeHasPeers.WaitAsync(over);
            await set.Dialer.Plan(waitsForPeers ? Setback.NodeJoined : Setback.Misplaced, ++_looks).WaitAsync(over);

            // This tunnel need not return to its home (preferred server) if that server already has its share of the agent's tunnels.
            var isMissed = isAway && set.CountAt(home) < set.Homes.ShareOf(home);
            if (isMissed && failures == set.Homes.FailuresAt(home) && await SearchAsync([home], isForHome: true, over) is { } atHome) // 1
                return atHome;
            var mayFindAnother = set.IsDuplicate(session) && session.WhenNodeHasPeers.IsCompleted;
            if (mayFindAnother && await SearchAsync(placement.ChooseServersForDuplicate(server), isForHome: false, over) is { } distinct) // 2
                return distinct;
        }

        _hasMissedHome = false;
        await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, over);
        return null;
    }

    private async Task<TunnelSession?> SearchAsync(int[] servers, bool isForHome, CancellationToken over)
    {
        for (var dial = 0; dial < (_looks <= EagerLooks ? DialsOfAnEagerLook : 1); dial++)
        {
            DialedTransport? dialed = null;
            try
            {
                var first = (_looks - 1 + dial) % servers.Length;
                dialed = await set.Dialer.SearchAsync([.. servers[first..], .. servers[..first]], over);
                return await set.ConnectAsync(dialed.Value, set.Introduce(), over);
            }
            catch (TunnelException e)
            {
                if (dialed is null && isForHome)
                    RecordMissedHome(e.Message.TrimEnd('.'));
                else
                    LogNotFound(e.Message);
                if (dialed is null)
                    break; // no node has answered, so the next dial would fare no better
            }
        }

        return null;
    }

    private void RecordMissedHome(string reason)
    {
        set.Homes.RecordFailure(placement.Home);
        if (_hasMissedHome)
            LogNotFound(reason);
        else
            LogAway(reason);
        _hasMissedHome = true;
    }

    [LoggerMessage(3317, LogLevel.Debug, "No other server is available yet: {Reason}")]
    private partial void LogNotFound(string reason);

    [LoggerMessage(3319, LogLevel.Warning, "A tunnel is using a fallback server until its preferred server is available again: {Reason}")]
    private partial void LogAway(string reason);
}
