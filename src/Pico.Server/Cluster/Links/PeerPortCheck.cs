using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Pico.Core.Tasks;
using Pico.Gossip;
using Pico.Server.Cluster.Members;

namespace Pico.Server.Cluster.Links;

/// <summary>
/// Finds the servers that gossip over UDP, but accept no TCP connection on the same port.
/// A stateful firewall causes that, because it takes their packets for answers.
/// A link is dialled only when a client needs it, so each server's port is probed when it comes up, and again when a dial has failed.
/// </summary>
internal sealed partial class PeerPortCheck(PeerDirectory peers, TimeProvider time, ILogger<PeerPortCheck> logger)
{
    /// <summary>How long a port must fail before that is reported. The gossip gives up a crashed server much sooner.</summary>
    private static readonly TimeSpan ReportAfter = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);

    // The servers that are being probed, each with the problem that was reported, if any.
    private readonly ConcurrentDictionary<PeerNode, string?> _probed = new();

    /// <summary>Checks the servers that are up, and those that come later.</summary>
    public void Start(GossipNode gossip)
    {
        peers.Came += Watch;
        foreach (var peer in peers.All)
            Watch(peer);

        void Watch(PeerNode peer)
        {
            peer.Link.DialFailed += () => Begin(peer, gossip);
            Begin(peer, gossip);
        }
    }

    /// <summary>Explains why this server cannot relay to <paramref name="peer"/>. Returns null unless its port has been failing for some time.</summary>
    public string? FindProblem(PeerNode peer) => _probed.GetValueOrDefault(peer);

    private static bool IsStaying(PeerNode peer, GossipNode gossip) =>
        !peer.IsDraining && gossip.Members.Any(member => member.Life == peer.Life && member.State == MemberState.Alive);

    private static string Explain(PeerNode peer, string cause) =>
        $"Server {peer.Life.NodeId} gossips over UDP, but TCP connections to {peer.Member.Address} fail ({cause}), "
        + $"so no traffic can be relayed to its agents. Open TCP port {peer.Member.Address.Port} between the servers.";

    private void Begin(PeerNode peer, GossipNode gossip)
    {
        if (_probed.TryAdd(peer, null))
            BackgroundTask.Watch(CheckAsync(peer, gossip), "checking another server's gossip port");
    }

    private async Task CheckAsync(PeerNode peer, GossipNode gossip)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding); // the caller may be the gossip's thread
        var began = time.GetTimestamp();
        try
        {
            while (peer.Link.Current is not { IsOpen: true } && await ProbeAsync(peer.Member.Address, peer.Link.Left) is { } cause)
            {
                peer.TcpProbe = TcpProbeResult.Failed;
                if (FindProblem(peer) is null && time.GetElapsedTime(began) >= ReportAfter && IsStaying(peer, gossip))
                {
                    var problem = Explain(peer, cause);
                    LogClosed(problem);
                    _probed[peer] = problem;
                }

                await Task.Delay(Pause, time, peer.Link.Left);
            }

            peer.TcpProbe = TcpProbeResult.Connected;
            if (FindProblem(peer) is not null)
                LogOpen(peer.Life.NodeId, peer.Member.Address);
        }
        finally
        {
            _probed.TryRemove(peer, out _);
        }
    }

    /// <summary>Connects, and sends nothing. Returns the cause of a failure, or null.</summary>
    private async Task<string?> ProbeAsync(IPEndPoint address, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(ConnectTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            await using var connection = await LinkConnection.ConnectAsync(address, either.Token);
            return null;
        }
        catch (SocketException exception)
        {
            return exception.Message;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return "no response";
        }
    }

    [LoggerMessage(2605, LogLevel.Warning, "{Problem}")]
    private partial void LogClosed(string problem);

    [LoggerMessage(2606, LogLevel.Information, "Server {Node} now accepts TCP connections at {Address}.")]
    private partial void LogOpen(string node, IPEndPoint address);
}
