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
    private IPAddress? _latest; // the loopback address of the latest connection; null while that is the first that has answered
    private volatile bool _awaitsFirst;

    /// <summary>The address that is dialled first; null until one of several has answered.</summary>
    public IPAddress? First => Volatile.Read(ref _first);

    /// <summary>What to append to the report of a time-out. Empty unless the other addresses were left untried.</summary>
    public string TimeoutAdvice => _awaitsFirst ? $" at {First}. If the service has moved to another address, use that IP address instead of its hostname" : "";

    private RepeatedMessage Warnings => field ??= new(time);

    /// <summary>Connects to one of <paramref name="addresses"/>. Throws what <see cref="TcpConnector"/> throws.</summary>
    public Task<Socket> ConnectAsync(IPAddress[] addresses, int port, TimeSpan perAddress, Action<Socket>? prepare, CancellationToken cancellationToken)
    {
        if (addresses.Length == 1)
            return TcpConnector.ConnectAsync(addresses, port, perAddress, time, cancellationToken, prepare);

        var known = First;
        var first = Array.IndexOf(addresses, known) >= 0 ? known : null;
        var loopback = Array.TrueForAll(addresses, IPAddress.IsLoopback) ? first : null;
        // Windows takes seconds to refuse a connection, which each client of a service that has moved would wait for.
        var keepsFirst = loopback is not null && !OperatingSystem.IsWindows();
        _awaitsFirst = keepsFirst;
        return keepsFirst ? ConnectInTurnAsync(loopback!) : RaceAsync();

        async Task<Socket> RaceAsync()
        {
            var socket = await TcpConnector.ConnectAsync(addresses, port, perAddress, time, cancellationToken, prepare, first);
            Interlocked.CompareExchange(ref _first, AddressOf(socket), known);
            if (loopback is null)
                Volatile.Write(ref _latest, null);
            else
                RecordAddress(loopback, AddressOf(socket), port);
            return socket;
        }

        async Task<Socket> ConnectInTurnAsync(IPAddress usual)
        {
            SocketException failure;
            try
            {
                var socket = await TcpConnector.ConnectAsync([usual], port, perAddress, time, cancellationToken, prepare);
                RecordAddress(usual, usual, port);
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
                RecordAddress(usual, AddressOf(socket), port);
                return socket;
            }
            catch (SocketException e)
            {
                throw TcpConnector.MoreTelling(failure, e);
            }
        }
    }

    private static IPAddress AddressOf(Socket socket) => ((IPEndPoint)socket.RemoteEndPoint!).Address;

    // Either change can hand the clients to another program.
    private void RecordAddress(IPAddress usual, IPAddress used, int port)
    {
        var former = Interlocked.Exchange(ref _latest, used) ?? usual;
        if (former.Equals(used))
            return;
        Warnings.Clear();
        if (!Warnings.ShouldSay(""))
            return;
        if (used.Equals(usual))
            LogReturn(logger, new(used, port), new(former, port));
        else
            LogFallback(logger, new(former, port), new(used, port));
    }

    [LoggerMessage(3205, LogLevel.Warning,
        "{Address} does not accept connections, so they go to {OtherAddress}. "
        + "If that is another program, use the service's IP address instead of its hostname")]
    private static partial void LogFallback(ILogger logger, IPEndPoint address, IPEndPoint otherAddress);

    [LoggerMessage(3206, LogLevel.Warning,
        "{Address} accepts connections again, so they no longer go to {OtherAddress}. "
        + "If the service has stayed there, use its IP address instead of its hostname")]
    private static partial void LogReturn(ILogger logger, IPEndPoint address, IPEndPoint otherAddress);
}
