using System.Net;
using System.Net.NetworkInformation;
using Microsoft.Extensions.Logging;
using Pico.Server.Cluster.Members;
using Pico.Server.Node;

namespace Pico.Server.Cluster;

/// <summary>
/// Who may join. A node that was started without a gossip key and without nodes to join may never have been meant for a cluster: only machines of networks that the internet does not reach can join it,
/// and if it asks anybody for credentials, or serves its own machine alone, only nodes of this machine. Its log says so.
/// </summary>
internal sealed partial class JoinGuard
{
    /// <summary>Networks that are no part of the internet (RFC 6890: not globally reachable).</summary>
    private static readonly IPNetwork[] Private =
    [
        .. new[] { "127.0.0.0/8", "10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "169.254.0.0/16", "100.64.0.0/10", "198.18.0.0/15", "::1/128", "fc00::/7", "fe80::/10" }.Select(n => IPNetwork.Parse(n)),
    ];

    /// <summary>Refusals are told this often at the most, and the machine's addresses read.</summary>
    private static readonly TimeSpan Quiet = TimeSpan.FromMinutes(1);

    private readonly PeerDirectory _peers;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly Func<IEnumerable<IPAddress>> _readOwn;
    private OwnAddresses? _own;
    private long _toldAt;
    private int _joins;

    /// <param name="scope">Who may join.</param>
    /// <param name="peers">Who has joined.</param>
    /// <param name="time">The clock.</param>
    /// <param name="logger">Where refusals and the first join are told.</param>
    /// <param name="readOwn">Gives the machine's addresses; null: as the system has them.</param>
    public JoinGuard(JoinScope scope, PeerDirectory peers, TimeProvider time, ILogger<JoinGuard> logger, Func<IEnumerable<IPAddress>>? readOwn = null)
    {
        (Scope, _peers, _time, _logger, _readOwn) = (scope, peers, time, logger, readOwn ?? ReadOwnAddresses);
        if (Scope != JoinScope.Everybody)
            peers.Came += OnJoined;
    }

    /// <summary>Who may join, by address.</summary>
    public JoinScope Scope { get; }

    /// <summary>True if what comes from <paramref name="address"/> is looked at. Any thread.</summary>
    public bool Admits(IPAddress address)
    {
        if (Scope == JoinScope.Everybody)
            return true;
        var plain = PlainAddress.Of(address);
        // A machine can have several addresses, so also admit each member's advertised address.
        if (IPAddress.IsLoopback(plain) || (Scope == JoinScope.PrivateNetworks && IsPrivate(plain)) || IsOwn(plain) || _peers.All.Any(p => p.Member.Address.Address.Equals(plain)))
            return true;
        var told = Volatile.Read(ref _toldAt);
        var now = _time.GetTimestamp();
        if ((told == 0 || _time.GetElapsedTime(told, now) >= Quiet) && Interlocked.CompareExchange(ref _toldAt, now, told) == told)
        {
            LogRefused(
                plain, Scope == JoinScope.ThisMachine
                    ? "only servers on this host can join, because this server requires credentials or serves only localhost"
                    : "only loopback and private networks can join this server");
        }

        return false;
    }

    /// <summary>True if <paramref name="address"/> is loopback, or of a network that the internet does not reach.</summary>
    private static bool IsPrivate(IPAddress address) => Array.Exists(Private, network => network.Contains(address));

    private static IEnumerable<IPAddress> ReadOwnAddresses()
    {
        try
        {
            return NetworkInterface.GetAllNetworkInterfaces().SelectMany(i => i.GetIPProperties().UnicastAddresses).Select(a => a.Address);
        }
        catch (NetworkInformationException)
        {
            return []; // the system does not tell
        }
    }

    // Strangers decide how often this is asked, but not how often the addresses are read.
    private bool IsOwn(IPAddress address)
    {
        var own = Volatile.Read(ref _own);
        if (own is null || _time.GetElapsedTime(own.ReadAt) >= Quiet)
            Volatile.Write(ref _own, own = new OwnAddresses([.. _readOwn()], _time.GetTimestamp()));
        return own.All.Contains(address);
    }

    // Warn about the missing key only once. The gossip already logs every member.
    private void OnJoined(PeerNode peer)
    {
        if (Interlocked.Increment(ref _joins) == 1)
            LogJoined(peer.Life.NodeId, peer.Member.Address);
    }

    private sealed record OwnAddresses(HashSet<IPAddress> All, long ReadAt);

    [LoggerMessage(2694, LogLevel.Warning,
        "Server {Node} at {Address} has joined without a gossip key. "
        + "Anyone in your private networks who can reach this port can join and intercept traffic. "
        + "To prevent that, create a key: openssl rand -base64 32 > gossip.key; then start every server with it: pico server --cluster.key-files gossip.key")]
    private partial void LogJoined(string node, IPEndPoint address);

    [LoggerMessage(2695, LogLevel.Warning,
        "Rejected {Address} on the gossip port: without a gossip key, {Rule}. If the rejected server is yours, create a key: "
        + "openssl rand -base64 32 > gossip.key; then start every server with it: pico server --cluster.key-files gossip.key")]
    private partial void LogRefused(IPAddress address, string rule);
}
