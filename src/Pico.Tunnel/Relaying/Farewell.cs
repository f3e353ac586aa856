namespace Pico.Tunnel.Relaying;

/// <summary>
/// Tells whether a reset only follows the end of a session. A service such as PostgreSQL exits at its client's farewell, before it has read the end of TLS,
/// and so its kernel resets. That is no failure. A reset in the middle of an upload or an answer is one, also after the client's half-close.
/// Each direction reports from its own thread; a lost update changes only a word in a log.
/// </summary>
public sealed class Farewell
{
    /// <summary>Room for a protocol's last message and a TLS alert.</summary>
    private const int MaxBytes = 256;

    private long _fromClient;  // in its last turn
    private long _fromService; // since then
    private bool _hasServiceSpoken;
    private volatile bool _hasClientEnded;

    /// <summary>True if the client has ended the session with a few bytes, and the service has said at most a few more.</summary>
    public bool IsSaid => _hasClientEnded && _hasServiceSpoken && _fromClient <= MaxBytes && _fromService <= MaxBytes;

    /// <summary>The client has sent <paramref name="bytes"/>, and then its FIN if <paramref name="isEnd"/>.</summary>
    public void RecordClient(long bytes, bool isEnd)
    {
        if (bytes > 0 && _fromService > 0)
            (_fromClient, _fromService) = (0, 0);
        _fromClient += bytes;
        _hasClientEnded = isEnd;
    }

    /// <summary>The service has sent <paramref name="bytes"/>.</summary>
    public void RecordService(long bytes)
    {
        _fromService += bytes;
        _hasServiceSpoken |= bytes > 0;
    }
}
