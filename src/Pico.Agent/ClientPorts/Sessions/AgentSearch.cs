using Pico.Agent.Dialing;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Sessions;

namespace Pico.Agent.ClientPorts.Sessions;

/// <summary>
/// State shared by the sessions that try to resume at one agent. Thread-safe.
/// It holds their back-off, and tracks how long nodes have reported that only a different agent serves their endpoint.
/// </summary>
internal sealed class AgentSearch(TimeProvider time)
{
    private readonly Lock _lock = new();
    private long? _otherAgentSince; // under _lock

    /// <summary>The shared back-off. The sessions take turns retrying, because an attempt that fails for one session would fail for all.</summary>
    public DialTurns Turns { get; } = new(DialRule.Default, Random.Shared.NextDouble, time);

    /// <summary>
    /// True once nodes have reported for <see cref="SessionWait.BesideOtherAgent"/> that the sessions' agent is absent and a different agent serves.
    /// </summary>
    public bool IsAgentReplaced
    {
        get
        {
            lock (_lock)
                return _otherAgentSince is { } since && time.GetElapsedTime(since) >= SessionWait.BesideOtherAgent;
        }
    }

    /// <summary>Records a node's answer to a resume attempt. <see cref="StreamError.None"/> means that the agent accepted it.</summary>
    public void Record(StreamError answer)
    {
        lock (_lock)
        {
            if (answer == StreamError.OtherAgent)
                _otherAgentSince ??= time.GetTimestamp();
            else if (answer != StreamError.TooManyStreams) // an overloaded node has not looked for the agent, so its answer proves nothing
                _otherAgentSince = null;
        }
    }
}
