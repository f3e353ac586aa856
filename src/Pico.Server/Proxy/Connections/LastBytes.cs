namespace Pico.Server.Proxy.Connections;

/// <summary>
/// Tells a node that stops whether a client's connection carries a transfer that its sender has finished, and whose last bytes are still under way.
/// Such a stream is not cut: it has an end, which a slow reader is to get. Any thread.
/// </summary>
internal sealed class LastBytes
{
    private readonly HashSet<Func<bool>> _streams = []; // under its own lock

    /// <summary>True if one of its streams has such bytes.</summary>
    public bool AreLeft
    {
        get
        {
            lock (_streams)
                return _streams.Any(static hasLastBytes => hasLastBytes());
        }
    }

    /// <summary>Asks <paramref name="hasLastBytes"/> for one stream, until the result is disposed of.</summary>
    public Entry Add(Func<bool> hasLastBytes)
    {
        lock (_streams)
            _streams.Add(hasLastBytes);
        return new(this, hasLastBytes);
    }

    /// <summary>One stream.</summary>
    public readonly struct Entry(LastBytes all, Func<bool> hasLastBytes) : IDisposable
    {
        /// <inheritdoc/>
        public void Dispose()
        {
            lock (all._streams)
                all._streams.Remove(hasLastBytes);
        }
    }
}
