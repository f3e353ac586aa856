using System.Net;
using System.Net.Sockets;
using Pico.Agent.Forwarding;
using Pico.Agent.Net;
using Pico.Options.Addresses;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Transports;

namespace Pico.Agent.Proxying;

/// <summary>
/// Connects for proxy endpoints. It judges each address of a destination each time, and connects only to addresses that it has judged.
/// Of those, the one that answered last is tried first.
/// </summary>
/// <param name="ownPort">The number of the agent's own port; null if it has none.</param>
/// <param name="time">The clock.</param>
/// <param name="resolve">Asks the resolver. Default: the system's.</param>
internal sealed class DestinationConnector(Func<int?> ownPort, TimeProvider time, Func<string, IPAddress[]>? resolve = null) : IDisposable
{
    /// <summary>Clients choose the destinations, so there can be any number. To forget one costs a quarter of a second.</summary>
    private const int MaxKnown = 1024;

    private readonly DestinationNames _names = new(time, resolve ?? Dns.GetHostAddresses);
    private readonly Dictionary<Destination, Known> _known = []; // under its own lock

    /// <summary>Throws <see cref="ForbiddenDestinationException"/>, or what <see cref="TcpConnector"/> throws.</summary>
    /// <param name="allow">The endpoint's list.</param>
    /// <param name="destination">What the client has asked for.</param>
    /// <param name="timeout">The time for each address; the caller bounds the whole time.</param>
    /// <param name="cancellationToken">Ends the look-up's wait, and the connect.</param>
    /// <param name="takeSlot">Waits for the right to connect. It gets an object that stands for the destination. A look-up holds no slot.</param>
    /// <param name="budget">What the connection's buffers come from, under a memory limit.</param>
    public async Task<ServiceConnection> ConnectAsync(
        AllowList allow, Destination destination, TimeSpan timeout, CancellationToken cancellationToken,
        Func<object, ValueTask<ConnectSlots.Slot>>? takeSlot = null, SocketBudget? budget = null)
    {
        var found = destination.Address is { } given ? [given] : await ResolveAsync(allow, destination, timeout, cancellationToken);
        var allowed = Array.FindAll(found, address => allow.Allows(destination, address, IsOwnPort(address, destination.Port)));
        if (destination.Name is not null)
            _names.RecordVerdict(allow.NameToResolve(destination), isAllowed: allowed.Length > 0);
        if (allowed.Length == 0)
            throw new ForbiddenDestinationException($"no rule allows port {destination.Port} of {string.Join(" or ", found.AsEnumerable())}");

        var known = Find(destination);
        using var slot = takeSlot is null ? new ConnectSlots.Slot([]) : await takeSlot(known);
        var socket = await TcpConnector.ConnectAsync(
            allowed, destination.Port, timeout, time, cancellationToken, TcpConnector.Admitting(SocketPriority.Low, budget), known.Winner);
        if (allowed.Length > 1)
            known.Winner = (socket.RemoteEndPoint as IPEndPoint)?.Address;
        return new SocketConnection(socket, budget);
    }

    /// <inheritdoc/>
    public void Dispose() => _names.Dispose();

    private Known Find(Destination destination)
    {
        lock (_known)
        {
            if (_known.TryGetValue(destination, out var known))
                return known;
            if (_known.Count >= MaxKnown)
                _known.Clear();
            return _known[destination] = new Known();
        }
    }

    // A name that has no address is forbidden too, so that clients cannot find out which names exist.
    // If the resolver fails for a name that a rule spells out, "forbidden" would send people to the wrong file.
    // Under a wildcard it stays forbidden: another answer would tell the names in a hosts file or a cache from all others.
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

    // Only an address of this machine can be bound.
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

    private sealed class Known
    {
        /// <summary>The address that answered last. A lost update costs one vain try.</summary>
        public IPAddress? Winner { get; set; }
    }
}
