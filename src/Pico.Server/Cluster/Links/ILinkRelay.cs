using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;

namespace Pico.Server.Cluster.Links;

/// <summary>The relay operations that peer links use.</summary>
internal interface ILinkRelay
{
    /// <summary>Answers another node's stream to an endpoint, and relays it until it is over. The caller disposes of <paramref name="asked"/>.</summary>
    Task RelayAsync(TunnelStream asked, StreamOpen open);

    /// <summary>Counts connections that another node has cut when it stopped.</summary>
    void RecordCuts(CutNotice cuts);
}
