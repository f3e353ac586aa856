using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Pico.Agent.ClientPorts.Targets;
using Pico.Agent.Net;
using Pico.Core.Addresses;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.ClientPorts;

/// <summary>A <see cref="ForwardedPort"/> that listens from its construction on, or throws <see cref="SocketException"/>.</summary>
/// <param name="port">The port.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">The log.</param>
internal sealed class ListeningPort(ForwardedPort port, TimeProvider time, ILogger logger) : IDisposable
{
    /// <summary>One socket, or one for each loopback.</summary>
    public Socket[] Sockets { get; } = ListeningSocket.Listen(port.Listen);

    public IPEndPoint Address => (IPEndPoint)Sockets[0].LocalEndPoint!;

    /// <summary>The port's target, for the log.</summary>
    public string Target { get; } = port.Target;

    /// <summary>The OPEN that is sent for each connection.</summary>
    public StreamOpen Open { get; } =
        new() { EndpointId = port.EndpointId.ToLowerInvariant(), Protocol = EndpointProtocol.Tcp, Destination = port.Destination };

    /// <summary>Suppresses repeated failure messages. It is per port, so that one port's results do not hide another's.</summary>
    public RepeatedMessage Failure { get; init; } = new(time);

    /// <summary>Warns if the port's first clients seem to wait for a server greeting, such as MySQL's, that never comes.</summary>
    public SilentClients Silence { get; } = new(port.Target, time, logger);

    /// <summary>The outcome of the last connection; null for a fixed port, which cannot be queried.</summary>
    public PortOutcome? Outcome { get; init; }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var socket in Sockets)
            socket.Dispose();
    }
}
