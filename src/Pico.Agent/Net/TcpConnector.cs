using System.Net;
using System.Net.Sockets;
using Pico.Core.Net;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Transports;

namespace Pico.Agent.Net;

/// <summary>
/// Connects to a host that may have several addresses (RFC 8305). The next address starts when one fails, or beside it after <see cref="AttemptDelay"/>.
/// The first connection wins. Servers, proxies, services and destinations are all dialled this way.
/// </summary>
internal static class TcpConnector
{
    /// <summary>How long an address may be silent before the next one is dialled too.</summary>
    public static readonly TimeSpan AttemptDelay = TimeSpan.FromMilliseconds(250);

    /// <summary>This machine's loopback addresses.</summary>
    public static readonly IPAddress[] Loopbacks = Socket.OSSupportsIPv6 ? [IPAddress.Loopback, IPAddress.IPv6Loopback] : [IPAddress.Loopback];

    private const string Localhost = "localhost";

    /// <summary>True for each spelling of the name <c>localhost</c>.</summary>
    public static bool IsLocalhost(string host) => host.TrimEnd('.').Equals(Localhost, StringComparison.OrdinalIgnoreCase);

    /// <summary>The addresses of a host name, at least one; a literal address is itself, and <c>localhost</c> both loopbacks unless this machine says something else. Throws <see cref="SocketException"/>.</summary>
    public static async ValueTask<IPAddress[]> ResolveAsync(string host, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(host);
        if (IPAddress.TryParse(host, out var literal))
            return [literal];
        if (IsLocalhost(host))
            return await ResolveLocalhostAsync(cancellationToken);
        var addresses = await LookUpAsync(HostName.ToAscii(host), Dns.GetHostAddresses).WaitAsync(cancellationToken);
        return addresses.Length > 0 ? addresses : throw new SocketException((int)SocketError.HostNotFound);
    }

    /// <summary>Calls the blocking <paramref name="resolve"/> on a dedicated thread. On the thread pool, slow look-ups would hold up the streams of all endpoints.</summary>
    public static Task<IPAddress[]> LookUpAsync(string name, Func<string, IPAddress[]> resolve) =>
        Task.Factory.StartNew(() => resolve(name), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>Connects as <see cref="RaceAsync"/> does, in the <see cref="AddressOrder"/> that begins at <paramref name="first"/>.</summary>
    public static Task<Socket> ConnectAsync(
        IPAddress[] addresses, int port, TimeSpan perAddress, TimeProvider time, CancellationToken cancellationToken,
        Action<Socket>? prepare = null, IPAddress? first = null)
    {
        return addresses is [var only] ? ConnectAsync(new IPEndPoint(only, port), perAddress, prepare, time, cancellationToken) : RaceAllAsync();

        async Task<Socket> RaceAllAsync()
        {
            var endPoints = Array.ConvertAll(AddressOrder.Of(addresses, first), address => new IPEndPoint(address, port));
            return (await RaceAsync(endPoints, perAddress, prepare, time, cancellationToken)).Socket;
        }
    }

    /// <summary>
    /// Gives a connected socket with Nagle's algorithm off and <see cref="TcpKeepAlive"/> on, and its place in <paramref name="endPoints"/>.
    /// When none answers, it throws what says most of the service (<see cref="MoreTelling"/>).
    /// </summary>
    /// <param name="endPoints">At least one, in the order of dialling.</param>
    /// <param name="perAddress">When an address counts as silent, which is a <see cref="TimeoutException"/>. All of them start within this time.</param>
    /// <param name="prepare">Gets each socket before it connects, and may throw.</param>
    /// <param name="time">The clock.</param>
    /// <param name="cancellationToken">Ends all dials.</param>
    /// <param name="onRefused">Gets the place of each address that refuses the connection.</param>
    public static async Task<(Socket Socket, int Index)> RaceAsync(
        IPEndPoint[] endPoints, TimeSpan perAddress, Action<Socket>? prepare, TimeProvider time, CancellationToken cancellationToken,
        Action<int>? onRefused = null)
    {
        var delay = perAddress > TimeSpan.Zero && perAddress / endPoints.Length < AttemptDelay ? perAddress / endPoints.Length : AttemptDelay;
        await using var race = new DialRace<(Socket Socket, int Index)>(Discard, time, cancellationToken);
        Exception? told = null;
        for (var next = 0; next < endPoints.Length || race.Count > 0;)
        {
            if (next < endPoints.Length)
            {
                var index = next++;
                race.Start(token => DialAsync(index, token));
            }

            if (await race.NextAsync(next < endPoints.Length ? delay : Timeout.InfiniteTimeSpan) is not { } ended)
                continue;
            if (ended.Exception?.InnerException is not { } failure)
                return await ended;
            told = MoreTelling(told, failure);
        }

        throw told!;

        async Task<(Socket Socket, int Index)> DialAsync(int index, CancellationToken token)
        {
            try
            {
                return (await ConnectAsync(endPoints[index], perAddress, prepare, time, token), index);
            }
            catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionRefused)
            {
                onRefused?.Invoke(index);
                throw;
            }
        }

        static ValueTask Discard((Socket Socket, int Index) loser)
        {
            loser.Socket.Dispose();
            return ValueTask.CompletedTask;
        }
    }

    /// <summary>For <c>prepare</c>: refuses a socket whose descriptor the process needs for something of a higher priority.</summary>
    public static Action<Socket>? Admitting(SocketPriority priority) => priority switch
    {
        // Asking raises the process's limit, which an application that only dials tunnels has not asked for.
        SocketPriority.Own => null,
        SocketPriority.Low => static socket => Admit(socket, SocketPriority.Low),
        _ => static socket => Admit(socket, SocketPriority.Normal),
    };

    /// <summary>The same for a socket whose bytes are relayed. Its buffers come from <paramref name="budget"/>, if there is one.</summary>
    public static Action<Socket>? Admitting(SocketPriority priority, SocketBudget? budget)
    {
        var prepare = Admitting(priority) + RelayedSocket.Prepare;
        return budget is null ? prepare : prepare + SocketBudget.Prepare;
    }

    /// <summary>Picks the error to report for two addresses. The later error wins, unless it only means that this machine cannot use that address.</summary>
    internal static Exception MoreTelling(Exception? earlier, Exception later) =>
        earlier is not null && later is SocketException { SocketErrorCode: SocketError.AddressNotAvailable or SocketError.NetworkUnreachable or SocketError.AddressFamilyNotSupported } ? earlier : later;

    /// <summary>
    /// Adds missing loopback addresses to <paramref name="known"/>, because many hosts files list only one or none for <c>localhost</c>. A mapping to
    /// another machine (Docker's <c>extra_hosts</c>) is kept as it is.
    /// </summary>
    internal static IPAddress[] CompleteLocalhost(IPAddress[] known) =>
        known.Length == 0 || Array.Exists(known, IPAddress.IsLoopback) ? [.. known.Union(Loopbacks)] : known;

    private static void Admit(Socket socket, SocketPriority priority)
    {
        if (!FileDescriptors.MayKeep(socket, priority))
            throw new SocketException((int)SocketError.TooManyOpenSockets);
    }

    private static async Task<Socket> ConnectAsync(
        IPEndPoint endPoint, TimeSpan limit, Action<Socket>? prepare, TimeProvider time, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(limit, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        Socket? socket = null;
        try
        {
            socket = new Socket(endPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            prepare?.Invoke(socket);
            await socket.ConnectAsync(endPoint, either.Token);
            TcpKeepAlive.Enable(socket);
            return socket;
        }
        catch (Exception e)
        {
            socket?.Dispose();
            cancellationToken.ThrowIfCancellationRequested();
            if (timeout.IsCancellationRequested)
                throw new TimeoutException($"{endPoint} did not respond within {limit.TotalSeconds:0.#} s", e);
            if (e is SocketException failure)
                throw new SocketException((int)failure.SocketErrorCode, $"{endPoint}: {failure.Message}");
            throw;
        }
    }

    private static async Task<IPAddress[]> ResolveLocalhostAsync(CancellationToken cancellationToken)
    {
        try
        {
            return CompleteLocalhost(await Dns.GetHostAddressesAsync(Localhost, cancellationToken));
        }
        catch (SocketException)
        {
            return Loopbacks; // known without it
        }
    }
}
