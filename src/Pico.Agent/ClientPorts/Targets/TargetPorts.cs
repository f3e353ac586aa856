using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Pico.Agent.Memory;
using Pico.Agent.Net;
using Pico.Core.Addresses;
using Pico.Tunnel;

namespace Pico.Agent.ClientPorts.Targets;

/// <summary>
/// The listeners of <c>PORT=*</c>: one for each target, on a loopback address of its own. Any thread.
/// <code>
///   POST /ports/KEY/TARGET ─▶ 1 choose an address ─▶ 2 listen on it ─▶ 3 save it in the ports file ─▶ 4 start accepting ─▶ return the address
/// </code>
/// Changes run one at a time on the thread pool, because they write the file. Finding an existing listener takes no lock, so a slow disk cannot delay it.
/// </summary>
internal sealed partial class TargetPorts : IDisposable
{
    /// <summary>How many addresses to try. A few suffice, since only another forwarder on the same port occupies individual addresses.</summary>
    private const int MaxTries = 4;

    /// <summary>
    /// The address for testing whether the port is free. No target gets it, so it is in use only if a program has bound the port on all addresses.
    /// </summary>
    private static readonly IPAddress TrialAddress = new([127, 0, 83, 1]);

    private static readonly TimeSpan LongestTurn = TimeSpan.FromSeconds(10);

    [SuppressMessage("Usage", "CA2213", Justification = "A turn may still run when the forwarder stops. The semaphore has no handle.")]
    private readonly SemaphoreSlim _turn = new(1);
    private readonly ConcurrentDictionary<string, Listener> _listeners = new(StringComparer.Ordinal);
    private readonly AddressStore _store; // guarded by the semaphore _turn, as is _room
    private readonly ListenerRoom _room;
    private readonly IDisposable? _fileLock;
    private readonly RepeatedMessage _refused;
    private readonly RepeatedMessage _failed;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private Action<ListeningPort>? _accept;
    private volatile bool _isClosed;

    /// <summary>
    /// Listens for the targets in the file. Throws <see cref="SocketException"/> if the port cannot be had,
    /// and <see cref="AgentConfigurationException"/> if the file cannot be used.
    /// </summary>
    public TargetPorts(int port, PortForwarderOptions options, ListenerRoom room, TimeProvider time, ILogger logger)
    {
        (Port, _room, _time, _logger) = (port, room, time, logger);
        (_refused, _failed) = (new RepeatedMessage(time), new RepeatedMessage(time));
        if (TryPort() is { } failure)
            throw new SocketException((int)failure.SocketErrorCode, Explain(failure));
        var file = options.PortsFile.Length > 0 ? new AddressFile(options.PortsFile, port) : null;
        _fileLock = file?.Lock();
        try
        {
            _store = new AddressStore(options.PortsKey, file, Random.Shared, time, logger);
        }
        catch (AgentConfigurationException)
        {
            _fileLock?.Dispose();
            throw;
        }

        ListenForKnown();
    }

    /// <summary>The port of all addresses.</summary>
    public int Port { get; }

    /// <summary>Divides the connection capacity among the endpoints.</summary>
    public EndpointShares Shares { get; } = new();

    /// <summary>How many targets listen.</summary>
    public int Count => _listeners.Count;

    /// <summary>Calls <paramref name="accept"/> for each listener, now and whenever one is added. Call it before <see cref="AddAsync"/>.</summary>
    public void Start(Action<ListeningPort> accept)
    {
        _accept = accept;
        foreach (var (_, listener) in _listeners)
            accept(listener.Port);
    }

    /// <summary>Returns the outcome of the last connection to <paramref name="target"/>, or null if the target has no listener.</summary>
    public PortOutcome? FindOutcome(string target) => _listeners.GetValueOrDefault(target)?.Port.Outcome;

    /// <summary>Starts a listener for <paramref name="target"/> if necessary, and returns its address. Throws <see cref="PortRefusalException"/>.</summary>
    public async Task<IPAddress> AddAsync(string target, CancellationToken cancellationToken)
    {
        if (_listeners.TryGetValue(target, out var known))
            return known.Address;
        await TakeTurnAsync(cancellationToken);
        try
        {
            await PoolThread.Enter();
            return (_listeners.GetValueOrDefault(target) ?? Add(target)).Address;
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Closes the listener of <paramref name="target"/>. Its connections go on. Throws <see cref="PortRefusalException"/>.</summary>
    public async Task RemoveAsync(string target, CancellationToken cancellationToken)
    {
        await TakeTurnAsync(cancellationToken);
        try
        {
            await PoolThread.Enter();
            if (_listeners.TryRemove(target, out var listener))
                Close(listener);
            _store.Remove(target);
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Closes all listeners. The file keeps their addresses.</summary>
    public void Dispose()
    {
        _isClosed = true;
        foreach (var listener in _listeners.Values)
            listener.Port.Dispose();
        _fileLock?.Dispose();
    }

    private async Task TakeTurnAsync(CancellationToken cancellationToken)
    {
        if (!await _turn.WaitAsync(LongestTurn, cancellationToken))
            throw new PortRefusalException($"writing the ports file has stalled for {LongestTurn.TotalSeconds} s. Check its disk", isLimit: false);
    }

    // If a listener cannot be opened, its target keeps the address, and the next POST tries again.
    private void ListenForKnown()
    {
        var (failed, reason) = (0, "");
        foreach (var (target, address) in _store.Table.Addresses)
        {
            try
            {
                _listeners[target] = Listen(target, address);
            }
            catch (Exception e) when (e is PortRefusalException or SocketException)
            {
                (failed, reason) = (failed + 1, e.Message);
            }
        }

        if (failed > 0)
            LogNotRestored(failed, reason);
    }

    private Listener Add(string target)
    {
        var known = _store.Table.Addresses.GetValueOrDefault(target);
        var listener = ListenOrRefuse(target, known); // 1, 2
        try
        {
            if (known is null)
                _store.Add(target, listener.Address); // 3
        }
        catch (PortRefusalException)
        {
            Close(listener);
            throw;
        }

        _listeners[target] = listener;
        if (_isClosed)
            listener.Port.Dispose();
        _accept!(listener.Port); // 4
        LogAdded(listener.Address, target);
        return listener;
    }

    private Listener ListenOrRefuse(string target, IPAddress? known)
    {
        try
        {
            return known is null ? ListenAtNext(target) : Listen(target, known);
        }
        catch (Exception e) when (e is PortRefusalException or SocketException)
        {
            var refusal = e as PortRefusalException ?? Refuse((SocketException)e);
            if (_refused.ShouldSay(refusal.Message))
                LogRefused(refusal.Message);
            throw refusal;
        }
    }

    private Listener ListenAtNext(string target)
    {
        var table = _store.Table;
        if (table.Addresses.Count >= AddressTable.MaxTargets)
            throw new PortRefusalException(
                $"a forwarder supports at most {AddressTable.MaxTargets} targets. Send a DELETE request for those that you no longer need", isLimit: true);
        for (var tries = 1; table.FindNext() is { } address; tries++)
        {
            try
            {
                return Listen(target, address);
            }
            catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressAlreadyInUse && tries < MaxTries && TryPort() is null)
            {
                table.Skip();
            }
        }

        throw new PortRefusalException("all 16 million addresses are used up. Replace the pod, or restart the workers with a new ports file", isLimit: true);
    }

    private Listener Listen(string target, IPAddress address)
    {
        var port = new ListeningPort(ForwardedPort.Of(new IPEndPoint(address, Port), target), _time, _logger)
        {
            Outcome = new(),
            // One outage can fail thousands of targets. The log names a few, and GET has the reason of each.
            Failure = new(_time, kind => _failed.ShouldSay($"{target} {kind}")),
        };
        try
        {
            return new Listener(address, port, _room.Take(port.Sockets[0]));
        }
        catch (PortRefusalException)
        {
            port.Dispose();
            throw;
        }
    }

    private void Close(Listener listener)
    {
        listener.Port.Dispose();
        _room.Return(listener.Place);
    }

    /// <summary>Binds the port on a test address. Returns the error, or null on success.</summary>
    private SocketException? TryPort()
    {
        try
        {
            ListeningSocket.Listen(new IPEndPoint(TrialAddress, Port))[0].Dispose();
            return null;
        }
        catch (SocketException e)
        {
            return e;
        }
    }

    private PortRefusalException Refuse(SocketException failure) =>
        new(Explain(failure), isLimit: failure.SocketErrorCode is SocketError.TooManyOpenSockets or SocketError.NoBufferSpaceAvailable);

    private string Explain(SocketException failure) => $"cannot listen for {Port}=*: " + failure.SocketErrorCode switch
    {
        SocketError.AddressAlreadyInUse => $"another program, such as your application, is using port {Port}. Choose an unused port for PORT=*",
        SocketError.AddressNotAvailable => "this system's loopback does not cover all of 127.0.0.0/8. Use a separate port for each endpoint",
        SocketError.AccessDenied => "this user is not allowed to bind that port. Use port 1024 or higher",
        SocketError.TooManyOpenSockets => "this process has run out of file descriptors. Raise its limit (ulimit -n)",
        _ => failure.Message,
    };

    [LoggerMessage(3653, LogLevel.Debug, "Assigned {Address} to {Endpoint}")]
    private partial void LogAdded(IPAddress address, string endpoint);

    [LoggerMessage(3654, LogLevel.Warning, "Cannot assign an address to a target: {Reason}")]
    private partial void LogRefused(string reason);

    [LoggerMessage(3655, LogLevel.Warning,
        "Cannot listen on {Count} addresses from the ports file; will retry each when a worker next POSTs its target: {Reason}")]
    private partial void LogNotRestored(int count, string reason);

    private sealed record Listener(IPAddress Address, ListeningPort Port, StreamRoom.Place Place);
}
