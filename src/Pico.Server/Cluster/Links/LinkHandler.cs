using Microsoft.Extensions.Logging;
using Pico.Server.Cluster.Relaying;
using Pico.Tunnel;
using Pico.Tunnel.Connections;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Resuming;

namespace Pico.Server.Cluster.Links;

/// <summary>
/// What other nodes ask on their links. A stream to <see cref="ResumeEndpointId"/> is the connection of an agent that resumes a tunnel of this node.
/// The other node has verified its credential. A stream to <see cref="RuleNotices.EndpointId"/> brings changed access rules. All else is for
/// <paramref name="relay"/>.
/// </summary>
internal sealed partial class LinkHandler(StreamRelay relay, RuleNotices notices, ResumeTable table, TimeProvider time, ILogger<LinkHandler> logger)
    : ITunnelHandler
{
    /// <summary>No endpoint can have this ID.</summary>
    public const string ResumeEndpointId = ".resume";

    /// <inheritdoc/>
    public void OnOpen(TunnelStream stream, StreamOpen open)
    {
        if (open.EndpointId == ResumeEndpointId)
            _ = ResumeAsync(stream, open.ClientAddress?.ToString() ?? stream.Tunnel.RemoteAddress);
        else if (open.EndpointId == RuleNotices.EndpointId)
            _ = notices.ReceiveAsync(stream);
        else
            relay.OnOpen(stream, open);
    }

    /// <inheritdoc/>
    public void OnRegister(TunnelConnection tunnel, Registration registration) => relay.OnRegister(tunnel, registration);

    /// <inheritdoc/>
    public void OnDeregister(TunnelConnection tunnel, uint registrationId) => relay.OnDeregister(tunnel, registrationId);

    /// <inheritdoc/>
    public void OnGoAway(TunnelConnection tunnel, TunnelError reason, string message) => relay.OnGoAway(tunnel, reason, message);

    private async Task ResumeAsync(TunnelStream stream, string address)
    {
        stream.Accept();
        var handshake = new Handshake(new StreamCarrier(stream, address), TunnelOptions.Default, time);
        try
        {
            if ((await handshake.ReceiveAsync(CancellationToken.None)).Resumption is { } asked)
                await table.ResumeAsync(handshake, asked, isRelayed: true, CancellationToken.None);
            else
                await handshake.RefuseAsync(TunnelError.ProtocolError, "This stream only resumes tunnels.", CancellationToken.None);
        }
        catch (TunnelException exception)
        {
            LogNotResumed(address, stream.Tunnel.Remote.Id, exception.Message);
        }
    }

    [LoggerMessage(2384, LogLevel.Debug, "An agent at {Address} did not resume its tunnel through the node {Node}: {Reason}")]
    private partial void LogNotResumed(string address, string node, string reason);
}
