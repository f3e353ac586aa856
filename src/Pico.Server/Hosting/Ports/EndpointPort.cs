using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Pico.Core;
using Pico.Model;
using Pico.Server.Admin.Status;
using Pico.Server.Errors;
using Pico.Server.Proxy.Connections;
using Pico.Server.Proxy.Ports;
using Pico.Server.Upstreams.Restarts;

namespace Pico.Server.Hosting.Ports;

/// <summary>
/// The sockets and connections of one port that leads to one endpoint. It is a feature of these connections. <see cref="EndpointPorts"/> decides its state,
/// and changes it under its lock.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "Connections outlive the port, and the sources have no timers.")]
internal sealed class EndpointPort(PortOptions options, string source, PortSockets sockets)
{
    private readonly CancellationTokenSource _removed = new();
    private readonly CancellationTokenSource _cut = new();
    private volatile CancellationTokenSource _waitOver = new();
    private List<Socket> _bound = [];
    private PortListener[] _listeners = [];
    private volatile PortState _state;
    private volatile PortProtocol _protocol = options.Protocol;
    private Absence? _absence;
    private int _connections;

    /// <summary>What was configured.</summary>
    public PortOptions Options => options;

    /// <summary>See <see cref="PortStatus.Source"/>.</summary>
    public string Source => source;

    /// <summary>Where it listens; null if no port is assigned. For port 0 it keeps the number that the system gave first.</summary>
    public BindAddress? Address { get; private set; } = BindAddress.TryParse(options.Listen, out var address) ? address : null;

    /// <summary>The port's number; 0 if it has none.</summary>
    public int Number => Address?.EndPoint.Port ?? 0;

    /// <summary>What it does now.</summary>
    public PortState State => _state;

    /// <summary>Why it has failed; null in every other state.</summary>
    public string? Error { get; private set; }

    /// <summary>The configured protocol, else the one that agents registered last.</summary>
    public PortProtocol Protocol
    {
        get => _protocol;
        set => _protocol = value;
    }

    /// <summary>True if a new client understands an HTTP response without TLS.</summary>
    public bool IsPlainHttp => Protocol == PortProtocol.Http && !options.Tls;

    /// <summary>True if only the splice reads a new client's bytes, so that it needs no pipes.</summary>
    public bool IsPlainTcp => Protocol == PortProtocol.Tcp && !options.Tls && !options.ProxyProtocol;

    /// <summary>Fires when its connections have to end at once.</summary>
    public CancellationToken Cut => _cut.Token;

    /// <summary>Fires when clients that wait for an agent are to be reset: the port begins to refuse, or is removed.</summary>
    public CancellationToken WaitOver => _waitOver.Token;

    /// <summary>The timestamp since which it listens without an agent; null if it does not.</summary>
    public long? AbsentSince { get; set; }

    /// <summary>The timer that decides its state again; null if only an event will.</summary>
    public ITimer? NextLook { get; set; }

    /// <summary>The port at this moment.</summary>
    public PortView Look() => new(options, source, Number, State, Error, Volatile.Read(ref _connections));

    /// <summary>A client has found no agent. Gives the absence that began with that, or earlier.</summary>
    public Absence RecordAbsent(TimeProvider time) => Absence.Begin(ref _absence, time);

    /// <summary>The endpoint has come or gone. Wakes the clients that wait.</summary>
    public void EndAbsence() => Absence.End(ref _absence);

    /// <summary>Listens, or only holds the number so that the kernel refuses clients. Throws <see cref="SocketException"/> if it cannot.</summary>
    public void Open(bool listens)
    {
        var wanted = listens ? PortState.Listening : PortState.Refusing;
        if (State == wanted)
            return;

        // Only a new socket stops listening on every system.
        if (State != PortState.Refusing)
        {
            Unbind();
            _bound = PortSockets.Bind(Address!);
            Address = Address! with { EndPoint = new(Address.EndPoint.Address, ((IPEndPoint)_bound[0].LocalEndPoint!).Port) };
        }

        if (!listens)
            _ = _waitOver.CancelAsync();
        else if (_waitOver.IsCancellationRequested)
            _waitOver = new();

        (_state, Error) = (wanted, null);
        foreach (var socket in listens ? _bound : [])
            _listeners = [.. _listeners, sockets.Listen(socket, this)];
    }

    /// <summary>Releases the sockets, because of <paramref name="error"/> if there is one. Open connections go on.</summary>
    public void Close(string? error = null)
    {
        Unbind();
        (_state, Error) = (error is null ? PortState.Closed : PortState.Failed, error);
    }

    /// <summary>Stops listening after the connections that the kernel has queued are accepted.</summary>
    public Task DrainAsync(CancellationToken patience)
    {
        if (State is PortState.Listening or PortState.Refusing)
            _state = PortState.Closed;
        return Task.WhenAll(_listeners.Select(listener => listener.CloseAsync(patience)));
    }

    /// <summary>Asks the connections to end, and aborts the rest when <paramref name="patience"/> completes.</summary>
    public async Task EndConnectionsAsync(Task patience)
    {
        await Task.WhenAll(_removed.CancelAsync(), _waitOver.CancelAsync());
        await patience.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(_waitOver.CancelAsync(), _cut.CancelAsync());
    }

    /// <summary>Connection middleware: counts the connection, and ends it with the port.</summary>
    public async Task OnConnectionAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        using var removed = _removed.Token.UnsafeRegister(
            static state => ((IConnectionLifetimeNotificationFeature?)state)?.RequestClose(), connection.Features.Get<IConnectionLifetimeNotificationFeature>());
        using var cut = Cut.UnsafeRegister(
            static state => ((ConnectionWork)state!).Cut("The port was closed.", EndCause.AccessWithdrawn),
            connection.Features.GetRequiredFeature<ConnectionWork>());
        Interlocked.Increment(ref _connections);
        try
        {
            await next(connection);
        }
        finally
        {
            Interlocked.Decrement(ref _connections);
        }
    }

    private void Unbind()
    {
        foreach (var listener in _listeners)
            listener.Unbind();
        foreach (var socket in _bound)
            socket.Dispose();
        (_bound, _listeners) = ([], []);
    }
}
