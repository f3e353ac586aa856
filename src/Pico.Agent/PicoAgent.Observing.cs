using Microsoft.Extensions.Logging;
using Pico.Agent.Local;
using Pico.Agent.Tunnels;

namespace Pico.Agent;

internal sealed partial class PicoAgent
{
    /// <summary>The tunnels, for an application that reports the agent's state itself.</summary>
    internal TunnelSet Tunnels => _tunnels;

    /// <summary>Makes a reader of the metrics, for an application that publishes them itself.</summary>
    internal AgentMetrics CreateMetrics() => new(_options, _table, _tunnels, _traffic, () => _readiness.IsReady, _time);

    // Unlike LogDraining, this mentions no second signal, because the host application handles signals.
    [LoggerMessage(3400, LogLevel.Information, DrainingMessage)]
    private partial void LogApplicationDraining(double seconds, double aloneSeconds);
}
