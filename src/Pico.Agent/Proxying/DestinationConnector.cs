using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent.Net;
using Pico.Agent.Serving;
using Pico.Agent.Sockets;
using Pico.Core.Addresses;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Transports;

namespace Pico.Agent.Proxying;

/// <summary>
/// Connects to the destinations of proxy endpoints. Each call checks every address against the allow list, and dials only the allowed ones.
/// <see cref="AddressPreference"/> chooses among those.
/// </summary>
/// <param name="ownPort">The number of the agent's own port; null if it has none.</param>
/// <param name="time">The clock.</param>
/// <param name="resolve">Asks the resolver. Default: the system's.</param>
internal sealed class DestinationConnector(Func<int?> ownPort, TimeProvider time, Func<string, IPAddress[]>? resolve = null) : IDisposable
{
    /// <summary>Bounds the cache, since clients choose the destinations. An eviction can delay the next connect by 250 ms.</summary>
    private const int MaxKnown = 1024;

    private readonly DestinationNames _names = new(time, resolve ?? Dns.GetHostAddresses);
    private readonly Dictionary<Destination, AddressPreference> _known = []; // under its own lock

    /// <summary>Gets the warning that a destination has changed its loopback address.</summary>
    public ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>
    /// Returns a connection to an allowed address of the destination.
    /// Throws <see cref="ForbiddenDestinationException"/>, or what <see cref="TcpConnector"/> throws.
    /// </summary>
    /// <param name="allow">The endpoint's list.</param>
    /// <param name="destination">What the client has asked for.</param>
    /// <param name="timeout">The time for each address; the caller bounds the whole time.</param>
    /// <param name="cancellationToken">Ends the look-up's wait, and the connect.</param>
    /// <param name="takeSlot">Waits for a permit to connect, given a key for the destination. It is called after the DNS look-up.</param>
    /// <param name="budget">The budget for the connection's buffers, under a memory limit.</param>
    public async Task<ServiceConnection> ConnectAsync(
        AllowList allow, Destination destination, TimeSpan timeout, CancellationToken cancellationToken,
        Func<object, ValueTask<ConnectSlots.Slot>>? takeSlot = null, SocketBudget? budget = null)
    {
        var found = destination.Address is { } given ? [given] : await ResolveAsync(allow, destination, timeout, cancellationToken);
        var allowed = Array.FindAll(found, address => allow.Allows(destination, address, IsOwnPort(address, destination.Port)));
        if (destination.Name is not null)
            _names.RecordVerdict(allow.NameToResolve(destination), isAllowed: allowed.Length > 0);
        if (allowed.Length == 0)
            throw new ForbiddenDestinationException($"no rule allows port {destination.Port} on {string.Join(" or ", found.AsEnumerable())}");

        var known = Find(destination);
        using var slot = takeSlot is null ? new ConnectSlots.Slot([]) : await takeSlot(known);
        var socket = await known.ConnectAsync(allowed, destination.Port, timeout, TcpConnector.Admitting(SocketPriority.Low, budget), cancellationToken);
        return new SocketConnection(socket, budget);
    }

    /// <inheritdoc/>
    public void Dispose() => _names.Dispose();

    private AddressPreference Find(Destination destination)
    {
        lock (_known)
        {
            if (_known.TryGetValue(destination, out var known))
                return known;
            if (_known.Count >= MaxKnown)
                _known.Clear();
            return _known[destination] = new(time, Logger);
        }
    }

    // A name that has no address is forbidden too, so that clients cannot find out which names exist.
    // A resolver failure for a name that a rule lists exactly is passed on, since "forbidden" would wrongly blame the allow list.
    // Under a wildcard, the failure stays "forbidden". Otherwise clients could tell which names are in a hosts file or cache.
    private async Task<IPAddress[]> ResolveAsync(AllowList allow, Destination destination, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var (name, port) = (destination.Name!, destination.Port);
        if (!allow.MayResolve(name, port))
            throw new ForbiddenDestinationException("no rule allows this name with this port");
        try
        {
            return await _names.GetAsync(allow.NameToResolve(destination), timeout, cancellationToken);
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.HostNotFound or SocketError.NoData || !allow.HasExactName(name, port))
        {
            throw new ForbiddenDestinationException(e.Message);
        }
    }

    // Binding tests whether the address belongs to this machine.
    private bool IsOwnPort(IPAddress address, int port)
    {
        if (port != ownPort())
            return false;
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(address, 0));
            return true;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode != SocketError.AddressNotAvailable;
        }
    }
}
