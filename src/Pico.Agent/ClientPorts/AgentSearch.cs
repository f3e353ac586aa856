using Pico.Agent.Dialing;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Sessions;

namespace Pico.Agent.ClientPorts;

/// <summary>What the sessions that look for one agent share: their turns, and for how long only another agent has served their endpoint. Any thread.</summary>
internal sealed class AgentSearch(TimeProvider time)
{
    private readonly Lock _lock = new();
    private long? _otherAgentSince; // under _lock

    /// <summary>A try that fails for one of them would fail for all.</summary>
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

    /// <summary>Records how a node has answered a try; <see cref="StreamError.None"/> if the agent has accepted it.</summary>
    public void Record(StreamError answer)
    {
        lock (_lock)
        {
            if (answer == StreamError.OtherAgent)
                _otherAgentSince ??= time.GetTimestamp();
            else if (answer != StreamError.TooManyStreams) // that node has asked nobody
                _otherAgentSince = null;
        }
    }
}
