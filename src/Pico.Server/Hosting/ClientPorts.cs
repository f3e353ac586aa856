using Pico.Server.Hosting.Ports;
using Pico.Server.Proxy;
using Pico.Server.Relays;
using Pico.Server.Tcp.Forward;

namespace Pico.Server.Hosting;

/// <summary>The ports that clients connect to, for draining: they close before all else.</summary>
internal sealed class ClientPorts(
    ListeningPorts ports, EndpointPorts endpoints, RawConnections raw, ClientConnections connections, ForwardAcceptor forwards, LoneDrain lone,
    LingeringConnections sessions)
{
    /// <summary>How many connections of clients are open.</summary>
    public int Connections => connections.Count;

    /// <summary>What a node without others does with them.</summary>
    public LoneDrain Lone => lone;

    /// <summary>What passes them, and what passes this node for other nodes' clients.</summary>
    public LingeringConnections Sessions => sessions;

    /// <summary>Stops to listen for clients.</summary>
    public Task CloseAsync(CancellationToken cancellationToken) => Task.WhenAll(ports.CloseForClientsAsync(cancellationToken), endpoints.CloseAsync(cancellationToken));

    /// <inheritdoc cref="RawConnections.CloseOneByOneAsync"/>
    public Task CloseRawAsync(TimeSpan left, Task finishing) => raw.CloseOneByOneAsync(left, finishing);

    /// <inheritdoc cref="RawConnections.WhenNoneAsync"/>
    public Task WhenNoRawAsync(CancellationToken patience) => raw.WhenNoneAsync(patience);

    /// <inheritdoc cref="ClientConnections.EndGrpcCallsAsync"/>
    public Task EndGrpcCallsAsync(TimeSpan timeout) => connections.EndGrpcCallsAsync(timeout);

    /// <summary>Asks every connection to end, also forward clients' tunnels; completes when none is open.</summary>
    public Task FinishAsync(CancellationToken patience) => Task.WhenAll(forwards.DrainAsync(patience), connections.DrainAsync().WaitAsync(patience));
}
