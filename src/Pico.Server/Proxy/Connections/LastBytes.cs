namespace Pico.Server.Proxy.Connections;

/// <summary>
/// Tells a stopping node whether a client's connection is still delivering the last bytes of a transfer that the sender has finished.
/// Such a connection is not cut, so that a slow reader gets the whole transfer. Thread-safe.
/// </summary>
internal sealed class LastBytes
{
    private readonly HashSet<Func<bool>> _streams = []; // under its own lock

    /// <summary>True if any stream is still delivering its last bytes.</summary>
    public bool AreLeft
    {
        get
        {
            lock (_streams)
                return _streams.Any(static hasLastBytes => hasLastBytes());
        }
    }

    /// <summary>Registers one stream's <paramref name="hasLastBytes"/> check, until the result is disposed of.</summary>
    public Entry Add(Func<bool> hasLastBytes)
    {
        lock (_streams)
            _streams.Add(hasLastBytes);
        return new(this, hasLastBytes);
    }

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
