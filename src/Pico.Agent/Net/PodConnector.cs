using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Pico.Agent.Endpoints;

namespace Pico.Agent.Net;

/// <summary>
/// Connects a sidecar to its application at the pod's address, as a Service does, because many applications trust clients from loopback.
/// It uses loopback only for an application that listens nowhere else. A refusal does not prove that, since the application may be starting.
/// </summary>
internal sealed partial class PodConnector(ServiceTarget service, TimeProvider time, ILogger logger)
{
    private readonly PodListeners _listeners = new(service.PodAddresses, service.Port, time);
    private readonly AddressPreference _pod = new(time, logger);
    private readonly AddressPreference _loopback = new(time, logger);
    private volatile bool _isOnLoopbackAlone;

    /// <summary>Returns <paramref name="spec"/> with <paramref name="podAddresses"/> in the place of <c>localhost</c>. A literal address stays.</summary>
    public static EndpointSpec InPod(EndpointSpec spec, IPAddress[] podAddresses) =>
        podAddresses.Length > 0 && spec.Service is { } service && TcpConnector.IsLocalhost(service.Host)
            ? spec with { Target = service with { PodAddresses = podAddresses } }
            : spec;

    /// <summary>Connects to the application. Throws what <see cref="TcpConnector"/> throws.</summary>
    public async Task<Socket> ConnectAsync(TimeSpan perAddress, Action<Socket>? prepare, CancellationToken cancellationToken)
    {
        if (_isOnLoopbackAlone && await TryLoopbackAsync() is { } asBefore)
            return asBefore;
        if (await UnlessRefusedAsync(ConnectToPodAsync()) is { } direct)
            return direct;
        if (await _listeners.IsOnLoopbackAloneAsync(cancellationToken) && await TryLoopbackAsync() is { } found)
            return found;
        return await ConnectToPodAsync(); // the application may have started meanwhile

        Task<Socket> ConnectToPodAsync() => _pod.ConnectAsync(service.PodAddresses, service.Port, perAddress, prepare, cancellationToken);

        // The application may have restarted on all addresses since the table was read. So the pod's address must still refuse afterwards.
        async Task<Socket?> TryLoopbackAsync()
        {
            var local = await UnlessRefusedAsync(_loopback.ConnectAsync(TcpConnector.Loopbacks, service.Port, perAddress, prepare, cancellationToken));
            Socket? chosen = null;
            try
            {
                chosen = local is null ? null : await UnlessRefusedAsync(ConnectToPodAsync()) ?? local;
                Remember(isOnLoopbackAlone: local is not null && chosen == local);
                return chosen;
            }
            finally
            {
                if (chosen != local)
                    local?.Dispose();
            }
        }
    }

    private static async Task<Socket?> UnlessRefusedAsync(Task<Socket> connecting)
    {
        try
        {
            return await connecting;
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionRefused)
        {
            return null;
        }
    }

    private void Remember(bool isOnLoopbackAlone)
    {
        var wasOnLoopbackAlone = Interlocked.Exchange(ref _isOnLoopbackAlone, isOnLoopbackAlone);
        if (isOnLoopbackAlone && !wasOnLoopbackAlone)
            LogLoopback(logger, service.Port);
    }

    [LoggerMessage(3207, LogLevel.Information, "The application listens on port {Port} only on loopback, so it will treat every client as a local user")]
    private static partial void LogLoopback(ILogger logger, int port);
}
