using System.Collections.Concurrent;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace Pico.Agent.Forwarding;

/// <summary>A sidecar's connections to the application in its pod. Thread-safe.</summary>
internal sealed class ApplicationConnections
{
    private readonly ConcurrentDictionary<ServiceConnection, int> _servicePorts = new();

    /// <summary>Includes <paramref name="connection"/> if it leads to loopback.</summary>
    public void Add(ServiceConnection connection)
    {
        if (connection.RemoteAddress is IPEndPoint remote && IPAddress.IsLoopback(remote.Address))
            _servicePorts[connection] = remote.Port;
    }

    /// <summary>Forgets <paramref name="connection"/>.</summary>
    public void Remove(ServiceConnection connection) => _servicePorts.TryRemove(connection, out _);

    /// <summary>
    /// True if the application has closed all of them. Its FIN can wait behind data that a client does not read, so this looks up the application's
    /// own sockets in the pod's TCP table. That takes milliseconds, and is skipped while any connection is plainly open.
    /// </summary>
    public bool AreClosed()
    {
        if (_servicePorts.IsEmpty)
            return true;
        if (_servicePorts.Any(entry => IsWaitingForData(entry.Key)))
            return false;

        var ports = _servicePorts.Values.ToHashSet();
        try
        {
            return !IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpConnections()
                .Any(socket => ports.Contains(socket.LocalEndPoint.Port) && socket.State is TcpState.Established or TcpState.CloseWait);
        }
        catch (Exception e) when (e is NetworkInformationException or IOException or UnauthorizedAccessException)
        {
            return false; // the pod's grace period still limits the wait
        }
    }

    private static bool IsWaitingForData(ServiceConnection connection)
    {
        try
        {
            return !connection.IsReadable;
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return false;
        }
    }
}
