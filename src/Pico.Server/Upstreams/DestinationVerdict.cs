using Pico.Tunnel.Protocol;

namespace Pico.Server.Upstreams;

/// <summary>
/// What the agents have said of one client's destination. Their lists can differ, and a client does not retry what is forbidden.
/// So a destination counts as forbidden only if every agent that was tried has said so.
/// </summary>
internal struct DestinationVerdict
{
    private StreamError _error;
    private Dictionary<ulong, Exception>? _withoutVerdict; // by the agents that could not judge the destination

    /// <summary>If one agent has forbidden the destination, why another could not judge it; else null.</summary>
    public readonly Exception? Obstacle => IsForbidden ? _withoutVerdict?.Values.FirstOrDefault() : null;

    private readonly bool IsForbidden => _error == StreamError.DestinationForbidden;

    /// <summary>The open at <paramref name="agent"/> has failed. The agent is 0 if a node has answered for several.</summary>
    public void Record(ulong agent, StreamError error, Exception failure)
    {
        if (!StreamErrors.IsOfDestination(error))
        {
            (_withoutVerdict ??= [])[agent] = failure;
            return;
        }

        // An agent that has tried to connect knows more than one that forbids it.
        if (_error is StreamError.None or StreamError.DestinationForbidden)
            _error = error;
        if (agent != 0)
            _withoutVerdict?.Remove(agent);
    }

    /// <summary>What to tell the client of its destination; <see cref="StreamError.None"/> if there is no verdict.</summary>
    /// <param name="isTimedOut">True if some agent may not have answered.</param>
    public readonly StreamError Conclude(bool isTimedOut) => IsForbidden && (isTimedOut || Obstacle is not null) ? StreamError.None : _error;
}
