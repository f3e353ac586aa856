using System.Net;
using Microsoft.Extensions.Logging;
using Pico.Gossip;
using Pico.Server.Auth;
using Pico.Server.Cluster.Members;
using Pico.Server.Node;

namespace Pico.Server.Cluster;

/// <summary>
/// Decides who may use the gossip port of a server without a gossip key: this host, the addresses of <c>cluster.join</c>, discovered pods and members.
/// A server that asks for no credentials also admits private networks. Thread-safe.
/// </summary>
internal sealed partial class JoinGuard
{
    /// <summary>How long an address may be refused unreported, since a new server's DNS record or pod appears a moment after its first packet.</summary>
    public static readonly TimeSpan ListingDelay = TimeSpan.FromSeconds(10);

    /// <summary>Refused packets cause at most one look-up of the names in <c>cluster.join</c> in this time.</summary>
    public static readonly TimeSpan LookUpInterval = TimeSpan.FromSeconds(1);

    private const int MaxStrangers = 64;

    private readonly PeerDirectory _peers;
    private readonly LocalNetworks _local;
    private readonly RecentRefusals _refusals;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly Lock _lock = new();
    private readonly Dictionary<IPAddress, long> _refusedSince = []; // under _lock
    private long? _lookedUpAt; // under _lock
    private volatile IJoinTargets? _targets;
    private int _joins;

    /// <param name="scope">Who may join without being listed.</param>
    /// <param name="peers">Who has joined.</param>
    /// <param name="local">Recognizes this host.</param>
    /// <param name="refusals">Where refusals are reported.</param>
    /// <param name="time">The clock.</param>
    /// <param name="logger">Where the first join is logged.</param>
    public JoinGuard(JoinScope scope, PeerDirectory peers, LocalNetworks local, RecentRefusals refusals, TimeProvider time, ILogger<JoinGuard> logger)
    {
        (Scope, _peers, _local, _refusals, _time, _logger) = (scope, peers, local, refusals, time, logger);
        if (Scope != JoinScope.Everybody)
            peers.Came += OnJoined;
    }

    /// <summary>Who may join without being listed.</summary>
    public JoinScope Scope { get; }

    /// <summary>Admits the addresses of <paramref name="targets"/> from now on.</summary>
    public void Follow(IJoinTargets targets) => _targets = targets;

    /// <summary>True if packets and connections from <paramref name="address"/> are read.</summary>
    public bool Admits(IPAddress address)
    {
        if (Scope == JoinScope.Everybody)
            return true;
        var plain = PlainAddress.Of(address);
        if (Scope == JoinScope.PrivateNetworks && LocalNetworks.IsPrivate(plain))
            return true;
        if (_targets?.Contains(plain) == true || _local.IsThisHost(plain) || IsMember(plain))
            return true;
        Refuse(plain);
        return false;
    }

    // A server that one member lists is introduced to the others, and a member stays one when its DNS record goes.
    private bool IsMember(IPAddress address) => _peers.All.Any(peer => peer.Member.Address.Address.Equals(address));

    private void Refuse(IPAddress address)
    {
        var now = _time.GetTimestamp();
        long since;
        lock (_lock)
        {
            if (_lookedUpAt is { } last && _time.GetElapsedTime(last, now) < LookUpInterval)
                return;
            _lookedUpAt = now;
            if (_refusedSince.Count == MaxStrangers)
                _refusedSince.Clear();
            _refusedSince.TryAdd(address, now);
            since = _refusedSince[address];
        }

        _targets?.Refresh();
        if (_targets is not null && _time.GetElapsedTime(since, now) < ListingDelay)
            return;
        var others = Scope == JoinScope.ThisMachine ? "this host" : "private networks";
        _refusals.Record(
            "cluster.join",
            $"Rejected {address} on the gossip port: without a gossip key, only {others} and the addresses in --cluster.join can join. "
            + "If that server is yours, add it there, or create a key: openssl rand -base64 32 > gossip.key; "
            + "then start every server with it: pico server --cluster.key-files gossip.key");
    }

    // Warn about the missing key only once. The gossip already logs every member, and a server that lists others has warned at its start.
    private void OnJoined(PeerNode peer)
    {
        if (_targets is null && Interlocked.Increment(ref _joins) == 1)
            LogJoined(peer.Life.NodeId, peer.Member.Address);
    }

    [LoggerMessage(2694, LogLevel.Warning,
        "Server {Node} at {Address} has joined without a gossip key. "
        + "Anyone in your private networks who can reach this port can join and intercept traffic. "
        + "To prevent that, create a key: openssl rand -base64 32 > gossip.key; then start every server with it: pico server --cluster.key-files gossip.key")]
    private partial void LogJoined(string node, IPEndPoint address);
}
