using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;

namespace Pico.Agent.Net;

/// <summary>
/// Remembers which of one service's addresses to dial first. Usually that is the one that answered last, and the others race against it.
/// Loopback addresses differ: two programs can have the same port, one on 127.0.0.1 and one on ::1. So the first to answer stays first,
/// and a busy service is waited for. Thread-safe.
/// </summary>
internal sealed partial class AddressPreference(TimeProvider time, ILogger logger)
{
    private IPAddress? _first; // a lost update costs one vain try
    private volatile bool _isOnFallback;

    /// <summary>The address that is dialled first; null until one of several has answered.</summary>
    public IPAddress? First => Volatile.Read(ref _first);

    private RepeatedMessage Warnings => field ??= new(time);

    /// <summary>Connects to one of <paramref name="addresses"/>. Throws what <see cref="TcpConnector"/> throws.</summary>
    public Task<Socket> ConnectAsync(IPAddress[] addresses, int port, TimeSpan perAddress, Action<Socket>? prepare, CancellationToken cancellationToken)
    {
        if (addresses.Length == 1)
            return TcpConnector.ConnectAsync(addresses, port, perAddress, time, cancellationToken, prepare);

        // Windows takes seconds to refuse a connection, which each client of a service that has moved would wait for.
        var keepsFirst = !OperatingSystem.IsWindows() && Array.TrueForAll(addresses, IPAddress.IsLoopback);
        var known = First;
        var first = Array.IndexOf(addresses, known) >= 0 ? known : null;
        return keepsFirst && first is not null ? ConnectInTurnAsync(first) : RaceAsync();

        async Task<Socket> RaceAsync()
        {
            var socket = await TcpConnector.ConnectAsync(addresses, port, perAddress, time, cancellationToken, prepare, first);
            Interlocked.CompareExchange(ref _first, AddressOf(socket), known);
            return socket;
        }

        async Task<Socket> ConnectInTurnAsync(IPAddress usual)
        {
            SocketException failure;
            try
            {
                var socket = await TcpConnector.ConnectAsync([usual], port, perAddress, time, cancellationToken, prepare);
                _isOnFallback = false;
                return socket;
            }
            catch (SocketException e) when (e.SocketErrorCode != SocketError.TimedOut)
            {
                failure = e;
            }

            try
            {
                var others = Array.FindAll(addresses, address => !address.Equals(usual));
                var socket = await TcpConnector.ConnectAsync(others, port, perAddress, time, cancellationToken, prepare);
                RecordFallback(new(usual, port), new(AddressOf(socket), port));
                return socket;
            }
            catch (SocketException e)
            {
                throw TcpConnector.MoreTelling(failure, e);
            }
        }
    }

    private static IPAddress AddressOf(Socket socket) => ((IPEndPoint)socket.RemoteEndPoint!).Address;

    private void RecordFallback(IPEndPoint usual, IPEndPoint other)
    {
        if (!_isOnFallback && Warnings.ShouldSay(""))
            LogFallback(logger, usual, other);
        _isOnFallback = true;
    }

    [LoggerMessage(3205, LogLevel.Warning,
        "{Address} does not accept connections, so they go to {OtherAddress}. "
        + "If that is another program, use the service's IP address instead of its hostname")]
    private static partial void LogFallback(ILogger logger, IPEndPoint address, IPEndPoint otherAddress);
}
