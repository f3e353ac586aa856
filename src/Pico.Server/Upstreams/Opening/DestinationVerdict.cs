using Pico.Tunnel.Protocol;

namespace Pico.Server.Upstreams.Opening;

/// <summary>
/// Combines the agents' answers about one client's destination. Their allow lists can differ, and a client does not retry a forbidden destination.
/// So a destination counts as forbidden only if every agent that was tried has said so.
/// </summary>
internal struct DestinationVerdict
{
    private StreamError _error;
    private Dictionary<ulong, Exception>? _withoutVerdict; // the failures of agents that could not check the destination

    /// <summary>The failure that kept an agent from checking a destination that another agent forbade; otherwise null.</summary>
    public readonly Exception? Obstacle => IsForbidden ? _withoutVerdict?.Values.FirstOrDefault() : null;

    private readonly bool IsForbidden => _error == StreamError.DestinationForbidden;

    /// <summary>Records a failed open at <paramref name="agent"/>, which is 0 if a node answered for several agents.</summary>
    public void Record(ulong agent, StreamError error, Exception failure)
    {
        if (!StreamErrors.IsOfDestination(error))
        {
            (_withoutVerdict ??= [])[agent] = failure;
            return;
        }

        // A failed connect is more informative than "forbidden", so it takes precedence.
        if (_error is StreamError.None or StreamError.DestinationForbidden)
            _error = error;
        if (agent != 0)
            _withoutVerdict?.Remove(agent);
    }

    /// <summary>What to tell the client of its destination; <see cref="StreamError.None"/> if there is no verdict.</summary>
    /// <param name="isTimedOut">True if some agent may not have answered.</param>
    public readonly StreamError Conclude(bool isTimedOut) => IsForbidden && (isTimedOut || Obstacle is not null) ? StreamError.None : _error;
}
