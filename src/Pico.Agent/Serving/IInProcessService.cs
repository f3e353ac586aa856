using Pico.Tunnel;

namespace Pico.Agent.Serving;

/// <summary>A service in the agent's own process. It takes each stream as a connection, so no socket lies between.</summary>
internal interface IInProcessService
{
    /// <summary>Serves an accepted stream, and completes when it needs the stream no more. It is called on the thread pool.</summary>
    /// <param name="stream">The stream. The caller disposes of it.</param>
    /// <param name="statistics">Where the service counts the stream's bytes.</param>
    Task ServeAsync(TunnelStream stream, ForwardingStatistics statistics);
}
