using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Pico.Core.Tasks;
using Pico.Gossip;
using Pico.Server.Cluster.Asking;
using Pico.Server.Cluster.Members;
using Pico.Server.Errors;
using Pico.Server.Node;
using Pico.Server.Tunnels;

namespace Pico.Server.Cluster;

/// <summary>
/// A node that is told of no others: alone until one joins it. Most servers stay so, and it costs them a socket:
/// <code>
///   start ─1▶ GossipDoor ─2▶ a greeting of who may join ─3▶ ClusterNode, on the same port
///     │           └──────────────── 4 it did not start ◀──┘
///     └─ the port cannot be had: alone for good
/// </code>
/// </summary>
/// <remarks>
/// Without <c>cluster.join</c>, a restarted node can be ready before it knows the routes: if it has no key, or if it was down for over a minute, so that
/// nobody calls it any more. If the first node that knocks has another key, both serve alone, and both are ready.
/// </remarks>
internal sealed partial class FirstNode(
    ClusterOptions options, GossipKeys keys, JoinGuard guard, NodeLifecycle lifecycle, Lazy<(ClusterNode Node, ITunnelPlacement Placement)> cluster, TimeProvider time, ILogger<FirstNode> logger) : ICluster, ITunnelPlacement
{
    /// <summary>After a failure the door opens again. Strangers can bring one about, so not at once.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(10);

    /// <summary>Within this time a cluster sends a packet to a node that it has or misses, and tells its routes to a node that it has met.</summary>
    private static readonly TimeSpan GossipRound = TimeSpan.FromMilliseconds(750);

    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _joined = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _waiting = Task.CompletedTask;
    private IPEndPoint? _address;
    private volatile ClusterNode? _node; // once somebody has knocked
    private GreetingReader? _greetings; // the waiting's own
    private long _keysReadAt;
    private volatile bool _hasHeard;
    private int _isDisposed;

    /// <inheritdoc/>
    public IPEndPoint? Address => _address;

    /// <inheritdoc/>
    public GossipNode? Gossip => _node?.Gossip;

    /// <inheritdoc/>
    public IEnumerable<NodeView> Others => _node?.Others ?? [];

    /// <inheritdoc/>
    public bool HasRoom => _node is null || cluster.Value.Placement.HasRoom;

    /// <inheritdoc/>
    public Task WhenJoined => _joined.Task;

    /// <inheritdoc/>
    public Task StartAsync(CancellationToken cancellationToken)
    {
        try
        {
            _greetings = new GreetingReader(keys.Read()); // if keys that are wanted are missing, nobody is to join without them
            var door = GossipDoor.Open(GossipStarter.Wanted(options)); // 1
            _address = door.Address;
            LogOpen(
                _address, guard.Scope == JoinScope.ThisMachine
                    ? "from this host only, or from any host if all servers share a gossip key (cluster.key-files)"
                    : "start them with --cluster.join and this host's name or address");
            _waiting = BackgroundTask.TryAwaitAsync(WaitAsync(door, _address), "waiting for other servers");
        }
        catch (SocketException exception)
        {
            LogClosed(GossipStarter.Refused(options, exception).Message);
        }
        catch (ServerStartException exception)
        {
            LogClosed(exception.Message);
        }

        if (options.HasKey && _address is not null)
            BackgroundTask.Own(WaitForFormerClusterAsync(_stop.Token), "waiting for the former cluster", lifecycle, static server => server.EndJoining());
        else
            lifecycle.EndJoining();
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public Task<PeerAnswer> AskAsync(string nodeId, string question, CancellationToken cancellationToken) =>
        _node?.AskAsync(nodeId, question, cancellationToken) ?? Task.FromException<PeerAnswer>(QuestionException.Unknown(nodeId));

    /// <inheritdoc/>
    public void BeginDraining()
    {
        _stop.Cancel(); // nobody joins a node that ends
        _node?.BeginDraining();
    }

    /// <inheritdoc/>
    public Task WhenReplacedAsync(CancellationToken patience) => _node?.WhenReplacedAsync(patience) ?? Task.CompletedTask;

    /// <inheritdoc/>
    public async Task LeaveAsync(CancellationToken patience)
    {
        await _waiting.WaitAsync(patience);
        if (_node is { } node)
            await node.LeaveAsync(patience);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) != 0)
            return;
        await _stop.CancelAsync();
        await _waiting;
        _greetings?.Dispose();
        if (_node is { } node)
            await node.DisposeAsync();
        _stop.Dispose();
    }

    // A node with a key is meant for a cluster. If it has restarted, the others still send to its port, and it does not know their routes yet.
    private async Task WaitForFormerClusterAsync(CancellationToken stop)
    {
        var began = time.GetTimestamp();
        bool hadMet;
        do
        {
            hadMet = Others.Any(static other => other.Peer is { IsUsable: true });
            await Task.Delay(GossipRound, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        while (_hasHeard && !hadMet && !stop.IsCancellationRequested && time.GetElapsedTime(began) < options.JoinTimeout);

        lifecycle.EndJoining();
    }

    private async Task WaitAsync(GossipDoor first, IPEndPoint address)
    {
        var door = first;
        while (true)
        {
            try
            {
                using (door)
                {
                    await door.WaitForKnockAsync(IsKnock, _stop.Token); // 2
                    _ = cluster.Value; // made while the port is still held
                }

                var node = cluster.Value.Node;
                await node.StartAsync(address, _stop.Token); // 3
                _node = node;
                _joined.SetResult();
                if (lifecycle.IsDraining)
                    node.BeginDraining(); // which has begun meanwhile
                return;
            }
            catch (OperationCanceledException)
            {
                return; // the node ends, and nobody has come
            }
            catch (Exception exception)
            {
                LogNotJoined(exception.Message, Pause.TotalSeconds);
            }

            if (await ReopenAsync(address) is not { } again) // 4
                return;
            door = again;
        }
    }

    // Others may greet this address because of a node that was here before, or will be: it is another cluster's if its keys are.
    private bool IsKnock(IPAddress from, byte[] packet, int length)
    {
        if (!guard.Admits(from))
            return false;
        _hasHeard = true;
        var now = time.GetTimestamp();
        if (_greetings!.IsGreeting((long)time.GetElapsedTime(0, now).TotalMilliseconds, packet.AsSpan(0, length)))
            return true;
        if (!options.HasKey || time.GetElapsedTime(_keysReadAt, now) < Pause)
            return false;
        _keysReadAt = now; // they may have been exchanged since
        _greetings.Dispose();
        _greetings = new GreetingReader(keys.Read());
        return _greetings.IsGreeting((long)time.GetElapsedTime(0, now).TotalMilliseconds, packet.AsSpan(0, length));
    }

    private async Task<GossipDoor?> ReopenAsync(IPEndPoint address)
    {
        while (true)
        {
            try
            {
                await Task.Delay(Pause, time, _stop.Token);
                return GossipDoor.Open(address);
            }
            catch (OperationCanceledException)
            {
                return null;
            }
            catch (SocketException)
            {
                // Whoever has taken the port may give it back.
            }
        }
    }

    [LoggerMessage(2697, LogLevel.Information, "Other servers can join this one at {Address}: {How}.")]
    private partial void LogOpen(IPEndPoint address, string how);

    [LoggerMessage(2696, LogLevel.Warning, "No other server can join this one, so it is running standalone: {Reason}")]
    private partial void LogClosed(string reason);

    [LoggerMessage(2698, LogLevel.Warning, "Another server could not join this one; accepting joins again in {Seconds:0} s: {Reason}")]
    private partial void LogNotJoined(string reason, double seconds);
}
