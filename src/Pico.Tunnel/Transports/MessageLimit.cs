namespace Pico.Tunnel.Transports;

/// <summary>
/// The largest WebSocket message that passes the gateways between two programs. Their connections share it, so that only one has to learn it. Any thread.
/// </summary>
public sealed class MessageLimit
{
    private volatile int _size;

    /// <summary>In bytes; 0 while no limit is known.</summary>
    public int Size
    {
        get => _size;
        internal set => _size = value;
    }
}
