using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Pico.Agent.Net;
using Pico.Options.Addresses;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.ClientPorts;

/// <summary>A <see cref="ForwardedPort"/> that listens from its construction on, or throws <see cref="SocketException"/>.</summary>
/// <param name="port">The port.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Where it warns of a port that it has on only one loopback.</param>
internal sealed class ListeningPort(ForwardedPort port, TimeProvider time, ILogger logger) : IDisposable
{
    /// <summary>One socket, or one for each loopback.</summary>
    public Socket[] Sockets { get; } = ListeningSocket.Listen(port.Listen, logger);

    /// <summary>Where it listens.</summary>
    public IPEndPoint Address => (IPEndPoint)Sockets[0].LocalEndPoint!;

    /// <summary>Where it leads, for the log.</summary>
    public string Target { get; } = port.Target;

    /// <summary>What each of its connections asks the server for.</summary>
    public StreamOpen Open { get; } =
        new() { EndpointId = port.EndpointId.ToLowerInvariant(), Protocol = EndpointProtocol.Tcp, Destination = port.Destination };

    /// <summary>Its own, so that one port's failure or success hides nothing of another's.</summary>
    public RepeatedMessage Failure { get; init; } = new(time);

    /// <summary>Warns if its first clients wait for a greeting in vain.</summary>
    public SilentClients Silence { get; } = new(port.Target, time, logger);

    /// <summary>What became of its last connection; null for a fixed port, about which nobody can ask.</summary>
    public PortOutcome? Outcome { get; init; }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var socket in Sockets)
            socket.Dispose();
    }
}
