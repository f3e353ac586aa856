using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Pico.Agent.AuditLog;
using Pico.Agent.ClientPorts.Sessions;
using Pico.Agent.ClientPorts.Targets;
using Pico.Agent.Dialing;
using Pico.Agent.Local;
using Pico.Agent.Memory;
using Pico.Agent.Net;
using Pico.Agent.Serving;
using Pico.Agent.Sockets;
using Pico.Core;
using Pico.Core.Addresses;
using Pico.Core.Tasks;
using Pico.Tunnel;
using Pico.Tunnel.Ends;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Sessions;
using Pico.Tunnel.Streams;
using Pico.Tunnel.Transports;

namespace Pico.Agent.ClientPorts;

/// <summary>
/// <c>pico forward</c>: listens on local ports, and carries each TCP connection to its port's endpoint, as a stream through the server's proxy
/// port. All ports share one tunnel. It is opened when the first connection needs it, and again when it was lost.
/// The ports of <c>PORT=*</c> come and go while it runs (<see cref="TargetPorts"/>).
/// </summary>
internal sealed partial class PortForwarder : IAsyncDisposable
{
    private const string ForwardPath = "/pico/v1/forward";
    private const int MaxConnections = 10_000;

    // All workers of a pod may ask for their addresses at once, and a busy one sends its request late.
    private const int MaxRequestsForAddresses = 256;

    // Longer than a dial that a server which is gone leaves unanswered, so that the next server gets its turn.
    private static readonly TimeSpan SidecarPatience = TimeSpan.FromSeconds(10);

    private readonly PortForwarderOptions _options;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly ForwardingStatistics _traffic = new();
    private readonly ForwardTunnel _tunnel;
    private readonly ForwardSessions _sessions;
    private readonly CutReport _cuts;
    private readonly SocketSplicer _splicer;
    private readonly RunningStreams _running = new();
    private readonly StreamRoom _memory = new(MemoryPlan.OfProcess);
    private readonly SocketBudget? _sockets;
    private readonly FormerTunnelMemory _formerTunnels;
    private readonly List<ListeningPort> _ports = [];
    private readonly TargetPorts? _targets;
    private readonly LocalServer? _probes;

    /// <summary>
    /// Listens from now on. Throws <see cref="AgentConfigurationException"/> with everything that is wrong with the options, and
    /// <see cref="SocketException"/> when a port is taken.
    /// </summary>
    public PortForwarder(PortForwarderOptions options, ILoggerFactory loggers, TimeProvider time)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(loggers);
        if (options.Validate() is { Count: > 0 } errors)
            throw new AgentConfigurationException(errors);
        _options = options;
        _time = time;
        _logger = loggers.CreateLogger("Pico.Forward");
        var connector = new ServerConnector(options.ServerTls, options.HttpProxy, options.ServerConnectTimeout, time);
        var credentials = new CredentialSource(options.Token, options.TokenFile, time, _logger) { IsAskedOften = true };
        var dialer = new TunnelDialer([options.Server], ForwardPath, connector, credentials, time);
        var probeAddress = ListenPoint.Parse(options.ProbeAddress);
        _tunnel = new ForwardTunnel(dialer, time, _logger) { Patience = probeAddress is null ? TimeSpan.Zero : SidecarPatience };
        _sessions = new ForwardSessions(_tunnel, time, _logger);
        _cuts = new CutReport(time, _logger);
        _splicer = new SocketSplicer(new ReceiveBuffers(MemoryPlan.OfProcess.Reads), time, _traffic, servesClients: true);
        _sockets = SocketMemory.CreateBudget(MemoryPlan.OfProcess, time, _logger);
        _formerTunnels = new FormerTunnelMemory(MemoryPlan.OfProcess, _memory, _sockets);
        _tunnel.Replaced += new FormerTunnels(_formerTunnels, _sessions.Keeper, () => Math.Min(_memory.FreePlaces, FreeDescriptors), time, _logger).Add;
        Socket[] probeSockets = [];
        try
        {
            foreach (var port in options.AllPorts.Where(port => !port.IsForAll))
                _ports.Add(new ListeningPort(port, time, _logger));
            if (_sockets is not null)
                _ports.ForEach(static port => Array.ForEach(port.Sockets, SocketBudget.Prepare));
            if (probeAddress is null)
                return;
            // A forwarder that was started twice fails here, before it touches the first one's file. Probes are answered only once all ports listen.
            probeSockets = ListeningSocket.ListenForStatus(probeAddress, _logger);
            if (options.AllPorts.FirstOrDefault(port => port.IsForAll) is { } forAll)
                _targets = new TargetPorts(forAll.Listen.Port, options, new ListenerRoom(MemoryPlan.OfProcess, _memory, _sockets), time, _logger);
            _probes = ServePages(probeSockets);
        }
        catch (Exception e) when (e is SocketException or AgentConfigurationException)
        {
            CloseListeners();
            Array.ForEach(probeSockets, static socket => socket.Dispose());
            throw;
        }
    }

    /// <summary>Where its first fixed port listens.</summary>
    public IPEndPoint LocalAddress => _ports[0].Address;

    /// <summary>Where it answers probes; null if it does not.</summary>
    internal IPEndPoint? ProbeAddress => _probes?.Address;

    /// <summary>What its sessions share.</summary>
    internal SessionKeeper Sessions => _sessions.Keeper;

    /// <summary>Where each fixed port listens.</summary>
    public IReadOnlyList<IPEndPoint> LocalAddresses => [.. _ports.Select(port => port.Address)];

    private int FreeDescriptors => FileDescriptors.ForClients - _running.Count - (_targets?.Count ?? 0) - _formerTunnels.Count;

    /// <summary>
    /// Forwards until <paramref name="stop"/>; then takes no new connections, and lets those that are open finish within
    /// <see cref="PortForwarderOptions.GracePeriod"/>. Lost servers never end it.
    /// </summary>
    public async Task RunAsync(CancellationToken stop)
    {
        foreach (var port in _ports)
            LogListening(port.Address, port.Target, _options.Server);
        using var room = new SemaphoreSlim(MaxConnections);
        _ports.ForEach(Accept);
        if (_targets is not null)
        {
            _targets.Start(Accept);
            LogListeningForAll(_targets.Port, _options.Server, _probes!.Address, _targets.Count);
        }

        var probes = _probes?.RunAsync(stop) ?? Task.CompletedTask;
        await Task.Delay(Timeout.InfiniteTimeSpan, _time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        CloseListeners();
        await FinishAsync();
        _sessions.Dispose();
        await _tunnel.CloseAsync();
        await probes;

        void Accept(ListeningPort port)
        {
            foreach (var listener in port.Sockets)
                ProcessLoop.Start("accepting clients", () => AcceptAsync(port, listener, room, stop), _time, stop);
        }
    }

    /// <summary>Frees the ports. Cancel <see cref="RunAsync"/> and await it first.</summary>
    public async ValueTask DisposeAsync()
    {
        CloseListeners();
        _probes?.Dispose();
        _sessions.Dispose();
        await _tunnel.DisposeAsync();
        _cuts.Dispose();
    }

    private LocalServer ServePages(Socket[] listeners)
    {
        if (_targets is null)
            return new(listeners, new SidecarPages(_tunnel, _running, _time).AnswerAsync, _time, _logger);
        var pages = new SidecarPages(_tunnel, _running, _time) { Targets = new TargetPage(_options.PortsKey, _targets, _time) };
        return new(listeners, pages.AnswerAsync, _time, _logger) { MaxConnections = MaxRequestsForAddresses, WritablePath = ForwardedPort.PagePath };
    }

    private void CloseListeners()
    {
        _targets?.Dispose();
        foreach (var port in _ports)
            port.Dispose();
    }

    private async Task AcceptAsync(ListeningPort port, Socket listener, SemaphoreSlim room, CancellationToken stop)
    {
        Socket? waiting = null;
        try
        {
            while (true)
            {
                var accepting = ListeningSocket.AcceptAsync(listener, _time, stop);
                // A queue of clients that never empties must not keep the thread which serves the open connections.
                if (accepting.IsCompleted)
                    await PoolThread.Enter();
                waiting = await accepting;
                // Only now, so that a listener without a client takes no connection's place.
                await room.WaitAsync(stop);
                _running.Begin();
                BackgroundTask.Own(ForwardAsync(port, waiting, room, stop), "forwarding a connection", waiting, static client => client.Close(timeout: 0));
                waiting = null;
            }
        }
        catch (Exception e) when (e is ObjectDisposedException or OperationCanceledException)
        {
            // The address was deleted, or the forwarder stops.
        }
        finally
        {
            waiting?.Close(timeout: 0);
        }
    }

    /// <summary>Connections may be on a tunnel that was replaced since, and a slow client may have bytes to come of a stream that is over.</summary>
    private async Task FinishAsync()
    {
        using var timeout = new CancellationTokenSource(_options.GracePeriod, _time);
        try
        {
            await _running.WhenNoneAsync(timeout.Token);
        }
        catch (OperationCanceledException)
        {
            LogUnfinished(_running.Count, _options.GracePeriod.TotalSeconds);
        }
    }

    private async Task ForwardAsync(ListeningPort port, Socket socket, SemaphoreSlim room, CancellationToken stop)
    {
        using var client = new SocketConnection(socket, _sockets);
        IByteStream? opened = null;
        var (earlierRefusals, began) = (port.Failure.Count, _time.GetTimestamp());
        try
        {
            if (!FileDescriptors.MayKeep(socket, SocketPriority.Low))
                throw new IOException($"this process is near its limit of {FileDescriptors.Limit} file descriptors; raise it (ulimit -n)");
            using var share = _targets?.Shares.Take(
                port.Open.EndpointId, EndpointShares.Capacity.Least(_memory.FreePlaces, room.CurrentCount, FreeDescriptors));
            using var place = _memory.TryTake(hasTls: false) ?? throw new IOException($"this process is near its limit of {_memory.Limit}");
            if (await OpenAsync(port, socket) is not { } stream)
            {
                const string Left = "the client disconnected while waiting for its service";
                port.Outcome?.RecordFailure(Left, _time.GetTimestamp());
                client.Abort();
                LogBroken(Left);
                return;
            }

            port.Outcome?.RecordOpen(opened = stream, began);
            if (port.Failure.Count == earlierRefusals && port.Failure.Clear())
                LogRecovered(port.Target);
            using var silence = port.Silence.Watch(stream);
            ReportEnd(port, stream, await _splicer.RunAsync(stream, client));
        }
        catch (Exception e)
        {
            var cause = Cause.Of(e);
            port.Outcome?.RecordFailure(cause, _time.GetTimestamp());
            client.Abort();
            if (!_sessions.Over.IsCancellationRequested && port.Failure.ShouldSay(RepeatKeyOf(e)))
                LogRefused(port.Target, cause);
            else
                LogRefusedAgain(cause);
        }
        finally
        {
            if (opened is not null)
                port.Outcome?.RecordEnd(opened);
            if (!stop.IsCancellationRequested)
                room.Release();
            _running.End();
        }
    }

    /// <summary>Null if the client leaves while it waits.</summary>
    private async Task<IByteStream?> OpenAsync(ListeningPort port, Socket socket)
    {
        // The client may have sent its data and closed already, so a stop gives it the grace period too.
        var waiting = new WaitingClient(socket, peek: null, _time, _sessions.Over);
        IByteStream stream;
        try
        {
            await using (waiting)
                stream = await _sessions.OpenAsync(port.Open, waiting.Token);
        }
        catch (OperationCanceledException) when (waiting.HasLeft)
        {
            return null;
        }

        if (!waiting.HasLeft)
            return stream;
        await stream.DisposeAsync();
        return null;
    }

    private void ReportEnd(ListeningPort port, IByteStream stream, in SpliceOutcome end)
    {
        if (end.Failure is { } broken && Cause.Of(broken) is var cause)
            LogBroken(cause);
        var verdict = EndTable.Evaluate(end.Facts);
        if (_sessions.Over.IsCancellationRequested || EndWords.ForForwarder(verdict, end) is not { } reason)
            return;
        _cuts.Record(port.Target, stream.Tunnel.Remote.Id, reason);
        port.Outcome?.RecordFailure(reason, end.AbortedAt == 0 ? _time.GetTimestamp() : end.AbortedAt);
        if (verdict.CountsAs is { } cut)
            _sessions.RecordCut(port.Open.EndpointId, cut);
    }

    /// <summary>Refusals with the same key share one line of the log in each minute.</summary>
    private static string RepeatKeyOf(Exception failure) => failure switch
    {
        // A node explains this verdict in several ways, and the user needs each of them once.
        StreamException stream => EndTable.EvaluateRefusal(stream.Error).Reason is not EndReason.NotServed and var reason ? reason.ToString() : stream.Message,
        TunnelException tunnel => tunnel.Error.ToString(),
        _ => failure.GetType().Name,
    };

    [LoggerMessage(3601, LogLevel.Information, "Forwarding {Address} to endpoint {Endpoint} through {Server}")]
    private partial void LogListening(IPEndPoint address, string endpoint, Uri server);

    [LoggerMessage(3650, LogLevel.Information,
        "Forwarding port {Port} to any endpoint through {Server}. Workers can request addresses at {Address} ({Count} already assigned)")]
    private partial void LogListeningForAll(int port, Uri server, IPEndPoint address, int count);

    [LoggerMessage(3602, LogLevel.Warning, "Resetting connections to {Endpoint}: {Reason}")]
    private partial void LogRefused(string endpoint, string reason);

    [LoggerMessage(3603, LogLevel.Debug, "A connection was reset: {Reason}")]
    private partial void LogRefusedAgain(string reason);

    [LoggerMessage(3604, LogLevel.Debug, "A local connection failed: {Reason}")]
    private partial void LogBroken(string reason);

    [LoggerMessage(3628, LogLevel.Warning, "Resetting {Count} open connection(s), because the {Seconds} s grace period has expired")]
    private partial void LogUnfinished(int count, double seconds);

    [LoggerMessage(3605, LogLevel.Information, "Connections to {Endpoint} are succeeding again")]
    private partial void LogRecovered(string endpoint);
}
