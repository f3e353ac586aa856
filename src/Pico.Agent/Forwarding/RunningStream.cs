namespace Pico.Agent.Forwarding;

/// <summary>
/// One of the <see cref="RunningStreams"/> of a tunnel, until it is disposed of. A session takes it along to the tunnel of its next leg. Any thread.
/// </summary>
internal sealed class RunningStream : IDisposable
{
    private readonly Lock _lock = new();
    private RunningStreams? _tunnel;

    /// <summary>Counts it in.</summary>
    public RunningStream(RunningStreams tunnel, StreamKind kind)
    {
        (_tunnel, Kind) = (tunnel, kind);
        tunnel.Begin(kind);
    }

    /// <summary>What it counts as.</summary>
    public StreamKind Kind { get; private set; }

    /// <summary>Counts it for another tunnel, where it belongs to no registration.</summary>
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
