using System.Collections.Immutable;
using System.Net;
using System.Text;
using Microsoft.Extensions.Logging;
using Pico.Core.Tasks;
using Pico.Gossip.Network;
using Pico.Gossip.Sealing;
using Pico.Gossip.Wire;

namespace Pico.Gossip;

/// <summary>
/// This node's part in the gossip: who is a member, and what each member says of itself. Safe from any thread.
/// <code>
/// var node = new GossipNode(options, observer, TimeProvider.System, loggers);
/// await node.StartAsync(cancellation);          // the UDP port is open, joining has begun
/// node.Set("orders", [1]);                      // everybody hears of it within a second
/// …
/// await node.LeaveAsync(cancellation);          // told; the last thing before the end
/// await node.DisposeAsync();
/// </code>
/// The owner listens on the same port for TCP and gives connections that are no peer links to <see cref="AcceptAsync"/>.
/// </summary>
public sealed class GossipNode : IAsyncDisposable
{
    /// <summary>What a key may have, in bytes of UTF-8; at least one.</summary>
    public const int MaxKeyBytes = 255;

    /// <summary>What a value may have, in bytes; none is a value too.</summary>
    public const int MaxValueBytes = 768;

    /// <summary>How many keys a member may have.</summary>
    public const int MaxKeys = 200_000;

    private const int MaxAsked = 16;

    private static readonly TimeSpan LeaveTimeout = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _stopping = new();
    private readonly GossipOptions _options;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly CoreShell _shell;
    private readonly Synchronizer _synchronizer;
    private readonly JoinResolver _resolver;
    private volatile KeyRing _ring;
    private UdpPort? _port;
    private Task _running = Task.CompletedTask;
    private int _disposed;

    /// <summary>Makes a node that is not started. Throws <see cref="ArgumentException"/> if its ID is empty or too long.</summary>
    /// <param name="options">How it takes part.</param>
    /// <param name="observer">Receives changes of members and values.</param>
    /// <param name="time">The clock.</param>
    /// <param name="loggers">Where it logs.</param>
    public GossipNode(GossipOptions options, IGossipObserver observer, TimeProvider time, ILoggerFactory loggers)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(observer);
        ArgumentNullException.ThrowIfNull(time);
        ArgumentNullException.ThrowIfNull(loggers);
        if (Encoding.UTF8.GetByteCount(options.Life.NodeId) is 0 or > NodeLife.MaxNodeIdBytes)
            throw new ArgumentException($"A node ID must be 1 to {NodeLife.MaxNodeIdBytes} bytes.", nameof(options));
        _options = options;
        _time = time;
        _logger = loggers.CreateLogger<GossipNode>();
        _ring = new KeyRing(options.Keys);
        var record = new MemberRecord(options.Life, MemberUpdate.TagOf(options.Life), options.Advertise ?? options.Bind, MemberRecord.OwnVersions);
        _shell = new CoreShell(options, record, _ring, observer, time, _logger);
        _synchronizer = new Synchronizer(_shell, () => _ring, time, _logger);
        _shell.OnSynchronize = _synchronizer.Call;
        _resolver = new JoinResolver(options, UseAddresses, time, _logger);
    }

    /// <summary>This node. Its address is the advertised one, known after <see cref="StartAsync"/>.</summary>
    public Member Self => _shell.Core.Self.Member;

    /// <summary>The other members, including failed ones that are still probed. Each change creates a new array.</summary>
    public ImmutableArray<Member> Members => _shell.Members;

    /// <summary>
    /// Completes when this node has found a member and has all of the state that it had, or at once when there is nobody to join. Never fails, except by cancellation when the
    /// node is disposed of before. Whoever doesn't want to wait for ever gives the wait a time-out.
    /// </summary>
    public Task Joined => _shell.Joined;

    /// <summary>
    /// Completes if a newer instance replaces this one or a member declares it dead. The node then stops gossiping. Cancelled when the node is
    /// disposed of.
    /// </summary>
    public Task<MemberDownReason> Expelled => _shell.Expelled;

    /// <summary>The addresses of <see cref="GossipOptions.Join"/>, or of what has replaced it.</summary>
    public IJoinTargets JoinTargets => _resolver;

    /// <summary>What was counted.</summary>
    public GossipCounters Counters => _shell.Counters;

    internal CoreShell Shell => _shell;

    /// <summary>Opens the UDP port and begins to join. Throws <see cref="System.Net.Sockets.SocketException"/> if the port cannot be had.</summary>
    public async Task StartAsync(CancellationToken cancellation)
    {
        // A node without join targets may never form a cluster, so its owner decides whether to warn.
        if (!_ring.IsSealing && (_options.ExpectsOthers || _options.Join.Count > 0))
            GossipLog.NoKey(_logger);
        var port = _port = new UdpPort(_options.Bind, _logger);
        _resolver.SetDefaultPort(port.Bound.Port);
        var targets = await _resolver.ResolveAsync(cancellation);
        var address = _options.Advertise ?? AdvertisedAddress.Find(port.Bound, targets);
        if (_options.Advertise is null && AdvertisedAddress.IsAny(port.Bound.Address))
            _shell.AddressTracker = new(isGuess: targets.Length == 0, other => AdvertisedAddress.Towards(other, port.Bound), AdvertisedAddress.IsLocal);
        if (address.Port == 0)
            address = new IPEndPoint(address.Address, port.Bound.Port);
        _shell.Change(core => core.Relocate(address), wake: false);
        _shell.Change(core => core.SetJoinAddresses(targets), wake: false);
        _shell.Open(port);
        GossipLog.Started(_logger, port.Bound, address, _options.Life);
        var stop = _stopping.Token;
        _running = Task.WhenAll(
            LoopAsync("running the gossip's timers", () => _shell.TickAsync(stop)),
            LoopAsync("receiving gossip", () => _shell.ReceiveAsync(port, stop)),
            LoopAsync("resolving the addresses to join", () => _resolver.RunAsync(_shell.Joined, stop)));

        Task LoopAsync(string job, Func<Task> run) => Task.Run(() => ProcessLoop.RunAsync(job, run, _time, stop), CancellationToken.None);
    }

    /// <summary>How many values of its own this node has.</summary>
    public int KeyCount
    {
        get
        {
            lock (_shell.Core.Gate)
                return _shell.Core.Self.Log.Count;
        }
    }

    /// <summary>
    /// Sets one of this node's own values; the same value again does nothing. Throws <see cref="ArgumentException"/> beyond <see cref="MaxKeyBytes"/> and
    /// <see cref="MaxValueBytes"/>, <see cref="InvalidOperationException"/> beyond <see cref="MaxKeys"/>.
    /// </summary>
    public void Set(string key, ReadOnlySpan<byte> value)
    {
        if (value.Length > MaxValueBytes)
            throw new ArgumentException($"A value must be at most {MaxValueBytes} bytes, not {value.Length}.", nameof(value));
        var utf8 = KeyOf(key);
        lock (_shell.Core.Gate)
            _shell.Core.Set(utf8, value);
        _shell.Wake();
    }

    /// <summary>As <see cref="Set"/>, but returns false if <paramref name="key"/> is new, and this node has <paramref name="maxKeys"/> keys already.</summary>
    public bool TrySet(string key, ReadOnlySpan<byte> value, int maxKeys)
    {
        lock (_shell.Core.Gate)
        {
            if (KeyCount >= Math.Min(maxKeys, MaxKeys) && !_shell.Core.Self.Log.Contains(KeyOf(key)))
                return false;
        }

        Set(key, value);
        return true;
    }

    /// <summary>Removes one of this node's own values. False if there was none.</summary>
    public bool Remove(string key)
    {
        var utf8 = KeyOf(key);
        return _shell.Change(core => core.Remove(utf8));
    }

    /// <summary>
    /// Announces that this instance is leaving. Returns when some members have acknowledged, or after two seconds. The node then stops gossiping, so
    /// a draining server removes its values first and leaves only when it no longer needs updates.
    /// </summary>
    public async Task LeaveAsync(CancellationToken cancellation)
    {
        await _shell.InputAsync(0, static (shell, _) => shell.Core.Leave(shell.Now), cancellation);
        _shell.Wake();
        try
        {
            await _shell.Ended.WaitAsync(LeaveTimeout, _time, cancellation);
        }
        catch (TimeoutException)
        {
            lock (_shell.Core.Gate)
                _shell.Core.Stop(); // nobody answers: they will find out
        }
    }

    /// <summary>Asks join targets by TCP why this node has not joined them. Gives the most promising of those that answer; null if none does, or once the node has joined.</summary>
    public async Task<UnjoinedNode?> FindUnjoinedAsync(CancellationToken cancellation)
    {
        if (Joined.IsCompleted)
            return null;
        var (targets, self) = _shell.Change(core => (core.JoinAddresses, core.Self.Record), wake: false);
        var asking = Task.WhenAll(targets.Except([self.Address]).Shuffle().Take(MaxAsked).Select(target => KeyCheck.AskAsync(target, _ring, self.Tag, _time, cancellation)));
        return await Task.WhenAny(Joined, asking) == asking ? (await asking).OfType<UnjoinedNode>().MinBy(node => node.Obstacle) : null;
    }

    /// <summary>Declares an instance permanently dead across the cluster. Ignores this node's own instance and instances already known to be dead.</summary>
    public void DeclareDead(NodeLife life) => _shell.Change(core => core.DeclareDead(life));

    /// <summary>Replaces <see cref="GossipOptions.Join"/>.</summary>
    public void SetJoinTargets(IReadOnlyList<string> targets)
    {
        ArgumentNullException.ThrowIfNull(targets);
        _resolver.SetTargets(targets);
    }

    /// <summary>
    /// Replaces <see cref="GossipOptions.Keys"/>. To rotate without a gap: everywhere add the new key behind the old one, then everywhere put it first, then everywhere drop the old.
    /// </summary>
    public void SetKeys(IReadOnlyList<GossipKey> keys)
    {
        ArgumentNullException.ThrowIfNull(keys);
        _ring = new KeyRing(keys);
        _shell.SetKeys(_ring);
    }

    /// <summary>
    /// Serves a connection that came in on the gossip port and is no TLS connection: another node's exchange of state. Returns when it is over, never fails for what the other side
    /// does. The caller closes the connection.
    /// </summary>
    public Task AcceptAsync(Stream connection, EndPoint remote, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(connection);
        ArgumentNullException.ThrowIfNull(remote);
        return _synchronizer.AcceptAsync(connection, remote, cancellation);
    }

    /// <summary>Stops without telling anybody (see <see cref="LeaveAsync"/>) and closes the port.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
            return;
        await _stopping.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _synchronizer.DisposeAsync();
        _shell.Dispose();
        _port?.Dispose();
        _stopping.Dispose();
    }

    private void UseAddresses(IPEndPoint[] addresses) => _shell.Change(core =>
    {
        // A member changes its address only for a node that it has heard from. A route alone does not prove that it is reached.
        if (!core.HasMet)
            _shell.LearnAddress(addresses);
        return core.SetJoinAddresses(addresses);
    });

    private static byte[] KeyOf(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        var utf8 = Encoding.UTF8.GetBytes(key);
        return utf8.Length is 0 or > MaxKeyBytes
            ? throw new ArgumentException($"A key must be 1 to {MaxKeyBytes} bytes of UTF-8, not {utf8.Length}.", nameof(key))
            : utf8;
    }
}
