using Microsoft.Extensions.Logging;
using Pico.Core.Tasks;
using Pico.Gossip;
using Pico.Server.Cluster.Balancing;
using Pico.Server.Cluster.Discovery;
using Pico.Server.Node;

namespace Pico.Server.Cluster;

/// <summary>Makes the node ready when it has joined the cluster, or has found nobody for long enough; asks for its end if the cluster holds its life to be over.</summary>
internal sealed partial class Joining(
    ClusterOptions options, NodeLifecycle lifecycle, Rebalancer rebalancer, DiscoveryUsers discovery, TimeProvider time, ILogger<Joining> logger) : IDisposable
{
    private static readonly TimeSpan AskInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan TimerSlack = TimeSpan.FromMilliseconds(20); // timers can fire a little early

    /// <summary>How long clients wait while no join target answers: names and discovery can be slow.</summary>
    private static readonly TimeSpan HoldAlone = TimeSpan.FromSeconds(3);

    private readonly CancellationTokenSource _over = new();

    /// <summary>Begins to wait.</summary>
    public void Watch(GossipNode gossip)
    {
        discovery.Start(gossip);
        ProcessLoop.Start("joining the cluster", () => WatchJoiningAsync(gossip), time, _over.Token);
        ProcessLoop.Start("watching this server's membership", () => WatchLifeAsync(gossip), time, _over.Token);
    }

    /// <inheritdoc cref="MissingServers.Find"/>
    public IReadOnlyList<MissingServer> FindMissing() => discovery.FindMissing();

    /// <inheritdoc/>
    public void Dispose()
    {
        _over.Cancel();
        _over.Dispose();
    }

    private async Task WatchJoiningAsync(GossipNode gossip)
    {
        try
        {
            if (!await JoinAsync(gossip, _over.Token))
                LogAlone(string.Join(", ", options.Join.Concat(options.Discovery is null ? [] : ["the Kubernetes API"])), options.JoinTimeout.TotalSeconds);
            else if (options.ExpectsOthers)
                LogJoined(gossip.Members.Count(m => m.IsUp));
        }
        catch (OperationCanceledException)
        {
            return;
        }

        if (options.ExpectsOthers) // a first node decides that itself
            lifecycle.EndJoining();
        rebalancer.Start();
    }

    // False if nobody is there to join. Only this node's own TCP connections to its join targets decide that, since anybody can send packets.
    private async Task<bool> JoinAsync(GossipNode gossip, CancellationToken over)
    {
        var began = time.GetTimestamp();
        var answered = began;
        JoinObstacle? logged = null;
        for (var pause = options.JoinTimeout < AskInterval ? options.JoinTimeout : AskInterval; ; pause = AskInterval)
        {
            await gossip.Joined.WaitAsync(pause, time, over).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var found = await gossip.FindUnjoinedAsync(over);
            over.ThrowIfCancellationRequested();
            if (gossip.Joined.IsCompleted)
                return gossip.Joined.IsCompletedSuccessfully ? true : throw new OperationCanceledException();

            if (found is null)
            {
                // From the last answer on, since a target may only be restarting.
                if (time.GetElapsedTime(answered) + TimerSlack >= options.JoinTimeout)
                    return false;
                if (time.GetElapsedTime(began) >= HoldAlone)
                    lifecycle.TakeClients();
                continue;
            }

            answered = time.GetTimestamp();
            if (found.Obstacle == JoinObstacle.None && time.GetElapsedTime(began) < options.JoinTimeout)
                continue;

            lifecycle.TakeClients();
            lifecycle.JoinProblem = Explain(found);
            if (found.Obstacle != logged)
                LogCannotJoin(lifecycle.JoinProblem);
            logged = found.Obstacle;
        }
    }

    private string Explain(UnjoinedNode other) => $"The server cannot join the cluster: {other.Address} " + other.Obstacle switch
    {
        JoinObstacle.OtherKey =>
            $"{(options.HasKey ? "has a different gossip key" : "has a gossip key, but this server has none")}. "
            + "Give all servers the same key (cluster.key-files or cluster.key).",
        JoinObstacle.NoKey => "has no gossip key, but this server has one. Give all servers the same key (cluster.key-files or cluster.key).",
        _ => "responds over TCP, but not over UDP. Open the gossip port for both protocols, and check cluster.advertise-addr.",
    };

    // An expelled node no longer gossips. It must restart to join as a new instance.
    private async Task WatchLifeAsync(GossipNode gossip)
    {
        try
        {
            var reason = await gossip.Expelled.WaitAsync(_over.Token);
            LogExpelled(reason);
            lifecycle.Fail(reason == MemberDownReason.Replaced
                ? $"the cluster has a newer instance of server '{gossip.Self.Life.NodeId}'. Give each server a unique node-id, and check this host's clock"
                : $"the cluster has declared server '{gossip.Self.Life.NodeId}' dead. It can rejoin after a restart");
        }
        catch (OperationCanceledException)
        {
            // The node ends by itself.
        }
    }

    [LoggerMessage(2691, LogLevel.Information, "Joined the cluster, which has {Nodes} other running server(s).")]
    private partial void LogJoined(int nodes);

    [LoggerMessage(2692, LogLevel.Warning, "No other server was found at {Targets} within {Seconds:0.#} s. Running standalone and continuing to look.")]
    private partial void LogAlone(string targets, double seconds);

    [LoggerMessage(2693, LogLevel.Error, "The cluster has declared this server dead ({Reason}); draining and exiting.")]
    private partial void LogExpelled(MemberDownReason reason);

    [LoggerMessage(2690, LogLevel.Error, "{Problem} This server is not ready; will keep trying.")]
    private partial void LogCannotJoin(string problem);
}
