using Pico.Server.Cluster.Members;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Access;
using Pico.Server.Upstreams.Legs;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Cluster.Relaying;

/// <summary>The tunnel's node of a session whose forwarder is another node's client. It also ends all legs through a node that is down.</summary>
internal sealed class LegRelay
{
    private readonly ResumeConnector _connector;
    private readonly CarriedLegs _carried;
    private readonly OpenStreams _streams;
    private readonly ClusterMetrics _metrics;

    /// <summary>Follows <paramref name="peers"/>.</summary>
    public LegRelay(ResumeConnector connector, CarriedLegs carried, OpenStreams streams, PeerDirectory peers, ClusterMetrics metrics)
    {
        (_connector, _carried, _streams, _metrics) = (connector, carried, streams, metrics);
        peers.Went += (peer, _) => carried.LosePeer(peer.Life.NodeId);
    }

    /// <summary>Answers a resume, and runs its leg until that is over.</summary>
    public async Task ResumeAsync(TunnelStream asked, StreamOpen open)
    {
        var client = RelayedClient.Read(open.Session!.FirstToken.Span, open.EndpointId, _streams);
        var asking = new StreamClient(Address: null, open.Destination) { Session = open.Session };
        var (connected, refusal) = await _carried.Places.TryAsync(
            open.Session, asked, () => _connector.ConnectAsync(open.EndpointId, asking, client, others: null, asked.CancelWhenBroken()));
        if (connected.IsConnected)
            await RunAsync(asked, open, connected, client);
        else
            asked.Refuse(refusal, "");
    }

    /// <summary>Runs a leg that the agent has accepted with a ticket, until it is over. <paramref name="client"/> is known only for a resume.</summary>
    public async Task RunAsync(TunnelStream asked, StreamOpen open, ConnectResult connected, AdmittedClient? client = null)
    {
        _metrics.RelayBegan();
        try
        {
            await using var service = connected.Stream!;
            service.Traffic = _metrics.Traffic;
            using var leg = new LegJoin(_carried, asked, open.Session!, connected, isRelayed: true);
            leg.Watch(_streams, client);
            await _carried.RunAsync(leg);
        }
        finally
        {
            _metrics.RelayEnded();
            connected.Upstream!.EndRequest();
        }
    }
}
