namespace Pico.Agent.ClientPorts.Targets;

/// <summary>
/// Keeps one endpoint of <c>PORT=*</c> from using all connection capacity, as connection pools would if its service hangs.
/// An endpoint gets three quarters of the capacity that all other endpoints leave. Thread-safe.
/// </summary>
internal sealed class EndpointShares
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, int> _held = new(StringComparer.Ordinal); // under _lock

    /// <summary>Counts a connection until the result is disposed of. Throws <see cref="IOException"/> if its endpoint has had its share.</summary>
    /// <param name="endpointId">The connection's endpoint.</param>
    /// <param name="free">The process's remaining connection capacity.</param>
    public Share Take(string endpointId, Capacity free)
    {
        lock (_lock)
        {
            var held = _held.GetValueOrDefault(endpointId);
            if (held > 3 * free.Connections)
                throw new IOException(
                    $"{endpointId} has {held} connections, and the remaining slots are reserved for other endpoints; close some, or {free.Remedy}");
            _held[endpointId] = held + 1;
            return new Share(this, endpointId);
        }
    }

    private void Return(string endpointId)
    {
        lock (_lock)
        {
            if (--_held[endpointId] == 0)
                _held.Remove(endpointId);
        }
    }

    /// <summary>What is left of the scarcest resource.</summary>
    /// <param name="Connections">How many further connections it allows.</param>
    /// <param name="Remedy">How an operator gets more of it.</param>
    public readonly record struct Capacity(long Connections, string Remedy)
    {
        /// <summary>Chooses the scarcest of the three resources. Each is given as a number of connections.</summary>
        public static Capacity Least(long memory, long permits, long descriptors) =>
            descriptors < Math.Min(memory, permits) ? new(Math.Max(descriptors, 0), "raise the file descriptor limit (ulimit -n)")
            : memory < permits ? new(memory, "add memory")
            : new(permits, "use more forwarders");
    }

    /// <summary>Counts one connection against its endpoint until disposed.</summary>
    public readonly struct Share(EndpointShares shares, string endpointId) : IDisposable
    {
        /// <inheritdoc/>
        public void Dispose() => shares.Return(endpointId);
    }
}
