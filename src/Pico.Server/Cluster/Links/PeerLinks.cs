using Pico.Core.Tasks;
using Pico.Server.Cluster.Members;
using Pico.Server.Cluster.Routes;

namespace Pico.Server.Cluster.Links;

/// <summary>All links of this node, for their checks and its end.</summary>
internal sealed class PeerLinks(
    ClusterPort port, LinkAcceptor acceptor, LinkDialer dialer, PeerDirectory peers, RemoteRoutes routes, PeerPortCheck portCheck) : IDisposable
{
    /// <inheritdoc cref="PeerPortCheck"/>
    public PeerPortCheck PortCheck => portCheck;

    /// <summary>Nothing is opened or accepted any more; each link closes when its last stream has ended. Idle streams end at once.</summary>
    public async Task CloseAsync(CancellationToken patience)
    {
        port.Dispose();
        Leave();
        await Task.WhenAll(peers.All.Select(peer => peer.Link.Closed.WaitAsync(patience)).Append(acceptor.CloseAsync(patience)));
    }

    /// <summary>Closes everything at once.</summary>
    public void Dispose()
    {
        port.Dispose();
        Leave();
        dialer.AbortAll();
        BackgroundTask.Watch(acceptor.CloseAsync(new CancellationToken(canceled: true)), "closing peer links");
    }

    private void Leave()
    {
        foreach (var peer in peers.All)
        {
            routes.RemoveAll(peer);
            peer.Link.Leave();
        }
    }
}
