using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Pico.Server.Limits.Memory;
using Pico.Server.Limits.Sites;
using Pico.Server.Node;
using Pico.Server.Proxy.Ports;
using Pico.Server.Proxy.Sites;
using Pico.Server.Tunnels.Http;
using Pico.Tunnel.Relaying;

namespace Pico.Server.Proxy.Connections;

/// <summary>Gives a client's connection its floor, and keeps its socket within that unless it borrows. Any thread.</summary>
internal sealed class ConnectionMemory(MemoryShare memory, ClientSockets sockets, ProxyOptions options)
{
    /// <summary>Takes the floor of a new connection. Null if it does not fit; otherwise the caller releases the <paramref name="charge"/>.</summary>
    public ConnectionUse? TryAdmit(ConnectionContext connection, out MemoryCharge charge)
    {
        var isProxyPort = connection.Features.Get<ServerPort>() == ServerPort.Proxy;
        var hasTls = connection.Features.Get<PortOptions>()?.Tls ?? (isProxyPort && options.Tls.IsEnabled);
        var (idle, stream) = connection switch
        {
            DirectConnection => (Floor.Connection, Floor.SocketStream),
            StreamConnection => (Floor.Connection.WithoutSocket, Floor.PipedStream.WithoutSocket),
            _ => (Floor.Connection, Floor.PipedStream),
        };
        if (!memory.TryTake(hasTls ? idle + Floor.Tls : idle, MemoryPriority.NewClient, out charge))
            return null;
        return new() { Cost = charge.Cost, StreamFloor = hasTls ? stream + Floor.TlsRecords : stream };
    }

    /// <summary>Runs the protocol that a connection turns out to speak, if the <paramref name="floor"/> that this adds fits.</summary>
    public async Task RunAsync(Floor floor, Func<Task> serve, Func<Task> refuse)
    {
        var fits = memory.TryTake(floor, MemoryPriority.OpenConnection, out var charge);
        try
        {
            await (fits ? serve() : refuse());
        }
        finally
        {
            charge.Release();
        }
    }

    /// <summary>Makes the buffers of the connection's socket follow its traffic, until the result is disposed of. Null if it has no socket.</summary>
    public ClientBuffers? Steer(ConnectionContext connection, RelayedSocket? relayed)
    {
        if (relayed is null || connection.Features.Get<IConnectionSocketFeature>() is not { Socket: var socket })
            return null;
        var buffers = relayed.Buffers = new(sockets, relayed, socket);
        connection.Transport = new DuplexPipe(new MeteredReader(connection.Transport.Input, buffers), new MeteredWriter(connection.Transport.Output, buffers));
        return buffers;
    }
}
