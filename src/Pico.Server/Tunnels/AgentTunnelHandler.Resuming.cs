using Microsoft.Extensions.Logging;
using Pico.Tunnel;

namespace Pico.Server.Tunnels;

/// <summary>A tunnel without a connection keeps its registrations. They count as silent, so all nodes prefer other upstreams.</summary>
internal sealed partial class AgentTunnelHandler
{
    /// <inheritdoc/>
    public void OnConnectionLost(TunnelConnection tunnel, string reason, TimeSpan patience)
    {
        admission.BeginWait(_tunnel!);
        tunnel.Own(_tunnel!.Moves.RecordLossAsync(tunnel, time), "waiting for a tunnel to resume");
        PublishSilence();
        LogConnectionLost(tunnel.Remote.Name, tunnel.Remote.Id, reason, Math.Round(patience.TotalSeconds, 1));
    }

    /// <inheritdoc/>
    public void OnResumed(TunnelConnection tunnel)
    {
        admission.EndWait(_tunnel!);
        _tunnel!.ConnectedSince = time.GetTimestamp();
        PublishSilence();
        LogResumed(tunnel.Remote.Name, tunnel.Remote.Id, tunnel.RemoteAddress);
    }

    private void PublishSilence()
    {
        _tunnel!.LongSilence.Record(_tunnel.Connection.IsSilent, time, _tunnel.Connection.Silence);
        foreach (var (_, upstream) in _tunnel.Upstreams)
            routes.NoteSilenceChanged(upstream);
    }

    [LoggerMessage(2382, LogLevel.Information,
        "The tunnel of agent {Agent} ({AgentId}) lost its connection; keeping its streams for {Seconds} s, or longer if many tunnels are affected: "
        + "{Reason}")]
    private partial void LogConnectionLost(string agent, string agentId, string reason, double seconds);

    [LoggerMessage(2383, LogLevel.Information, "The tunnel of agent {Agent} ({AgentId}) resumed from {Address}.")]
    private partial void LogResumed(string agent, string agentId, string address);
}
