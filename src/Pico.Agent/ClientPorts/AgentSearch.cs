using Pico.Agent.Dialing;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Sessions;

namespace Pico.Agent.ClientPorts;

/// <summary>
/// State shared by the sessions that try to resume at one agent: their retry turns, and how long only another agent has served their endpoint. Thread-safe.
/// </summary>
internal sealed class AgentSearch(TimeProvider time)
{
    private readonly Lock _lock = new();
    private long? _otherAgentSince; // under _lock

    /// <summary>The sessions take turns, because an attempt that fails for one would fail for all.</summary>
    public DialTurns Turns { get; } = new(DialRule.Default, Random.Shared.NextDouble, time);

    /// <summary>True once the agent has stayed away for <see cref="SessionWait.BesideOtherAgent"/> while another has served.</summary>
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
            else if (answer != StreamError.TooManyStreams) // an overloaded node has not looked for the agent
                _otherAgentSince = null;
        }
    }
}
