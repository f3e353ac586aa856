namespace Pico.Agent.Serving;

/// <summary>
/// Counts one stream in a tunnel's <see cref="RunningStreams"/> until disposed. A session moves the count to the tunnel of its next leg. Thread-safe.
/// </summary>
internal sealed class RunningStream : IDisposable
{
    private readonly Lock _lock = new();
    private RunningStreams? _tunnel;

    public RunningStream(RunningStreams tunnel, StreamKind kind)
    {
        (_tunnel, Kind) = (tunnel, kind);
        tunnel.Begin(kind);
    }

    public StreamKind Kind { get; private set; }

    /// <summary>Moves the count to another tunnel, where the stream belongs to no registration.</summary>
    public void MoveTo(RunningStreams tunnel)
    {
        lock (_lock)
        {
            if (_tunnel is null)
                return;
            var moved = Kind with { RegistrationId = 0 };
            tunnel.Begin(moved);
            _tunnel.End(Kind);
            (_tunnel, Kind) = (tunnel, moved);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_lock)
        {
            _tunnel?.End(Kind);
            _tunnel = null;
        }
    }
}
