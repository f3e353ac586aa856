using Pico.Server.Relays.Legs;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Relays.Legs;

/// <summary>What the other side of a leg is told when a tunnel ends under it.</summary>
public sealed class LegLossTests
{
    [Theory]
    [InlineData("Forwarder", TunnelError.TransportLost, false, StreamError.EndLost)]
    [InlineData("Forwarder", TunnelError.TransportLost, true, StreamError.PathLost)]
    [InlineData("Forwarder", TunnelError.PingTimeout, false, StreamError.PathSilent)]
    [InlineData("Forwarder", TunnelError.None, false, StreamError.ServiceReset)]
    [InlineData("Forwarder", TunnelError.Unauthorized, true, StreamError.AccessWithdrawn)]
    [InlineData("Agent", TunnelError.PingTimeout, false, StreamError.EndLost)]
    [InlineData("Agent", TunnelError.None, true, StreamError.ServiceReset)]
    [InlineData("Agent", TunnelError.TokenExpired, false, StreamError.ServiceReset)]
    [InlineData("Agent", TunnelError.Draining, false, StreamError.PathLost)]
    [InlineData("Peer", TunnelError.None, false, StreamError.PathLost)]
    [InlineData("Peer", TunnelError.PingTimeout, false, StreamError.PathSilent)]
    public void Tunnel_ThatEnds_GivesTheCodeForItsSessionsWait(string side, TunnelError end, bool isNodeStopping, StreamError code) =>
        Assert.Equal(code, LegLoss.OfTunnel(Enum.Parse<LegSide>(side), end, silence: default, isNodeStopping).Code);

    [Theory]
    [InlineData(TunnelError.TokenExpired, 0, "its agent's token has expired")]
    [InlineData(TunnelError.PingTimeout, 145, "its agent has not responded for 145 s")]
    public void AgentsTunnel_ThatEndsForGood_SaysWhy(TunnelError end, int silence, string reason) =>
        Assert.Equal((StreamError.ServiceReset, reason), LegLoss.OfTunnel(LegSide.Agent, end, TimeSpan.FromSeconds(silence), isNodeStopping: false));
}
