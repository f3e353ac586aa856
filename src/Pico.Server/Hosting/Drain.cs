using Microsoft.Extensions.Logging;
using Pico.Server.Cluster;
using Pico.Server.Node;
using Pico.Server.Tunnels;
using Pico.Tunnel;

namespace Pico.Server.Hosting;

/// <summary>
/// How a node stops, in this order:
/// <code>
///   1 not ready, and the other nodes are told; agents are not admitted; HTTP/1.1 responses end their connections
///   2 for the drain delay, and up to three times that as long as clients still connect or ask on what they kept, new connections are accepted: load balancers need a moment to notice
///   3 the ports of clients close, after what the kernel has queued is accepted; connections end after what they do (HTTP/2: GOAWAY), idle ones in a moment
///   4 agents are told to go elsewhere (GO_AWAY, Draining), a few at a time, and the tunnels of other nodes that were resumed through this one are cut
///   5 what runs finishes: the connections of clients, and with them the streams of tunnels; meanwhile agents register elsewhere, and leave; idle TCP connections are closed one by one
///     the sessions of forwarders are asked to move to other nodes
///   6 the other nodes are told that nothing is left here; each tunnel closes when its last stream has ended, those relayed for other nodes included
///   7 the other nodes are told what was cut and that this one is gone, and the links to them close
/// </code>
/// Steps 4 and 5 overlap, but the time-outs of 5 count from the last agent's turn (<see cref="DrainPace"/>).
/// The admin port answers to the end. A node without others stays longer in 2 and shorter in 5 (<see cref="LoneDrain"/>).
/// A node that lingers stays in 5 and 6 for as long as its sessions are in use (<see cref="Linger"/>).
/// If the pod's deadline leaves less time than the options (<see cref="DrainDeadline"/>), 2 gets half of that time at the most.
/// </summary>
internal sealed partial class Drain(
    NodeLifecycle lifecycle, ClientPorts clientPorts, TunnelAcceptor agents, ICluster cluster, Linger linger, TimeProvider time, ILogger<Drain> logger)
{
    private const int MostDelays = 3;
    private static readonly TimeSpan Quiet = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Haste = TimeSpan.FromSeconds(1);

    /// <summary>Drains until everything is finished. False if <paramref name="patience"/> is over first, or if the node may not linger any more.</summary>
    public async Task<bool> RunAsync(ServerOptions options, CancellationToken patience)
    {
        var (lingers, deadline) = (linger.IsWanted, lifecycle.Deadline);
        var began = time.GetTimestamp();
        LogDraining(clientPorts.Connections);
        lifecycle.BeginDraining(); // 1
        cluster.BeginDraining();
        try
        {
            await WhileStillChosenAsync(options, patience); // 2
            var hasPeers = cluster.Others.Any(static node => node.Peer is not null);
            var isAlone = !lingers && !hasPeers;
            if (isAlone)
                await clientPorts.Lone.ServeOnAsync(deadline.Left - DrainTimes.LongStreamGrace, patience);
            await clientPorts.CloseAsync(patience); // 3
            var agentsTold = agents.GoAwayAsync(hasPeers ? options.GracePeriod - time.GetElapsedTime(began) : TimeSpan.Zero, patience); // 4
            lifecycle.SendAgentsAway();
            var finishing = FinishAsync(isAlone, agentsTold, patience); // 5, 6
            var handingOver = clientPorts.Sessions.HandOverAsync(isAlone, agentsTold);
            if (lingers && !await linger.RunAsync(finishing))
            {
                await LeaveInHasteAsync();
                return false;
            }

            await handingOver;
            if (!isAlone)
                await clientPorts.CloseRawAsync(deadline.Left, finishing);
            await finishing;
            await clientPorts.Sessions.Cuts.FinishAsync(2 * Haste); // 7
            await cluster.LeaveAsync(patience);
            return true;
        }
        catch (OperationCanceledException)
        {
            await LeaveInHasteAsync();
            return false;
        }
    }

    private async Task FinishAsync(bool isAlone, Task agentsTold, CancellationToken patience)
    {
        var clients = clientPorts.FinishAsync(patience);
        await agentsTold;
        await Task.WhenAll(clients, isAlone ? clientPorts.Lone.CutLongAsync(clients) : cluster.WhenReplacedAsync(patience)); // 5
        await agents.CloseAsync(patience); // 6
        if (!isAlone)
            await clientPorts.WhenNoRawAsync(patience);
    }

    // Whoever connects or asks has not noticed yet, or never will.
    private async Task WhileStillChosenAsync(ServerOptions options, CancellationToken patience)
    {
        var most = Max(options.DrainDelay, Min(MostDelays * options.DrainDelay, options.GracePeriod / MostDelays));
        var began = time.GetTimestamp();
        var left = options.DrainDelay;
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(patience, lifecycle.Deadline.HalfOver);
        while (left > TimeSpan.Zero && !waiting.IsCancellationRequested)
        {
            await Task.Delay(left, time, waiting.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            left = Min(Quiet - lifecycle.SinceClient, most - time.GetElapsedTime(began));
        }
    }

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private static TimeSpan Max(TimeSpan one, TimeSpan other) => one > other ? one : other;

    // What still runs is cut; but the other nodes need not find out by themselves.
    private async Task LeaveInHasteAsync()
    {
        clientPorts.Sessions.RecordAbandoned();
        using var moment = new CancellationTokenSource(Haste, time);
        await Task.WhenAll(clientPorts.EndGrpcCallsAsync(Haste / 2), clientPorts.Sessions.Cuts.FinishAsync(Haste / 2));
        try
        {
            await cluster.LeaveAsync(moment.Token);
        }
        catch (OperationCanceledException)
        {
            // They will find out.
        }
    }

    [LoggerMessage(2011, LogLevel.Information, "The server is draining. Open client connections: {Connections}. A second signal stops it immediately.")]
    private partial void LogDraining(int connections);
}
