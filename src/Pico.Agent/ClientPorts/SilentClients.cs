using Microsoft.Extensions.Logging;
using Pico.Tunnel;
using Pico.Tunnel.Streams;

namespace Pico.Agent.ClientPorts;

/// <summary>
/// Warns once if the first clients of a port wait for a greeting that does not come, as MySQL's do at an endpoint whose address lacks <c>tcp://</c>.
/// The node cannot refuse such a client, because an HTTP client may also connect before it has a request. Any thread.
/// </summary>
/// <param name="target">Where the port leads.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Where it warns.</param>
internal sealed partial class SilentClients(string target, TimeProvider time, ILogger logger)
{
    /// <summary>How long both sides may be silent before the warning.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private bool _isDecided;

    /// <summary>
    /// Watches a connection until the result is disposed. Returns null if the port has already carried data or caused the warning.
    /// Also returns null for a session, whose endpoint is always TCP.
    /// </summary>
    public IDisposable? Watch(IByteStream stream) => stream is TunnelStream plain && !Volatile.Read(ref _isDecided) ? new Connection(this, plain, time) : null;

    private void Evaluate(TunnelStream stream, bool hasWaited)
    {
        if (stream.Written > 0 || stream.HasReceived)
            Volatile.Write(ref _isDecided, true);
        else if (hasWaited && !Interlocked.Exchange(ref _isDecided, true))
            LogSilent(logger, target, Patience.TotalSeconds);
    }

    [LoggerMessage(3690, LogLevel.Warning,
        "A connection to {Endpoint} has carried no data for {Seconds} s. "
        + "If the client is waiting for a database's greeting, the endpoint is probably registered as HTTP: use a tcp:// address in the agent")]
    private static partial void LogSilent(ILogger logger, string endpoint, double seconds);

    private sealed class Connection(SilentClients clients, TunnelStream stream, TimeProvider time) : IDisposable
    {
        private readonly ITimer _timer = time.CreateTimer(_ => clients.Evaluate(stream, hasWaited: true), null, Patience, Timeout.InfiniteTimeSpan);

        public void Dispose()
        {
            _timer.Dispose();
            clients.Evaluate(stream, hasWaited: false);
        }
    }
}
