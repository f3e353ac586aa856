using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Pico.Agent.Forwarding;
using Pico.Agent.Net;
using Pico.Options;
using Pico.Tunnel.Transports;

namespace Pico.Agent.Proxying;

/// <summary>
/// Connects for proxy endpoints. It resolves a name each time, judges each address, and connects only to addresses that it has judged.
/// Of those, the one that answered last is tried first.
/// </summary>
/// <param name="ownPort">The number of the agent's own port; null if it has none.</param>
/// <param name="time">The clock.</param>
/// <param name="resolve">Asks the resolver. Default: the system's.</param>
internal sealed class DestinationConnector(Func<int?> ownPort, TimeProvider time, Func<string, IPAddress[]>? resolve = null) : IDisposable
{
    private const int MaxLookUps = 16;

    /// <summary>Clients choose the names, so there can be any number. To forget one costs a quarter of a second.</summary>
    private const int MaxWinners = 1024;

    private readonly SemaphoreSlim _lookUps = new(MaxLookUps);
    private readonly ConcurrentDictionary<(string? Name, int Port), IPAddress> _winners = [];

    /// <summary>Throws <see cref="ForbiddenDestinationException"/>, or what <see cref="TcpConnector"/> throws.</summary>
    public async Task<ServiceConnection> ConnectAsync(AllowList allow, Destination destination, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var found = destination.Address is { } given ? [given] : await ResolveAsync(allow, destination, cancellationToken);
        var allowed = Array.FindAll(found, address => allow.Allows(destination, address, IsOwnPort(address, destination.Port)));
        if (allowed.Length == 0)
            throw new ForbiddenDestinationException($"no rule allows port {destination.Port} of {string.Join(" or ", found.AsEnumerable())}");
        var key = (destination.Name, destination.Port);
        var last = _winners.GetValueOrDefault(key);
        var socket = await TcpConnector.ConnectAsync(
            allowed, destination.Port, timeout, time, cancellationToken, TcpConnector.Admitting(SocketPriority.Low), last);
        if (allowed.Length > 1 && socket.RemoteEndPoint is IPEndPoint { Address: var winner } && !winner.Equals(last))
        {
            if (_winners.Count >= MaxWinners)
                _winners.Clear();
            _winners[key] = winner;
        }

        return new SocketConnection(socket);
    }

    /// <inheritdoc/>
    public void Dispose() => _lookUps.Dispose();

    // A name that has no address is forbidden too, so that clients cannot find out which names exist.
    private async Task<IPAddress[]> ResolveAsync(AllowList allow, Destination destination, CancellationToken cancellationToken)
    {
        if (!allow.MayResolve(destination.Name!, destination.Port))
            throw new ForbiddenDestinationException("no rule allows this name with this port");
        try
        {
            await _lookUps.WaitAsync(cancellationToken);
            // Clients choose the names. On the thread pool, their slow look-ups would hold up the streams of all endpoints.
            var lookUp = Task.Factory.StartNew(() => LookUp(destination.Name!), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            return await lookUp.WaitAsync(cancellationToken);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            var cause = e is SocketException ? Cause.Of(e) : "the resolver did not answer in time";
            throw new ForbiddenDestinationException($"the name cannot be resolved: {cause}");
        }
    }

    private IPAddress[] LookUp(string name)
    {
        try
        {
            return Array.ConvertAll((resolve ?? Dns.GetHostAddresses)(name), Destination.Unmap);
        }
        finally
        {
            _lookUps.Release();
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
}
