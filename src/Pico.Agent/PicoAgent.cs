using System.Net;
using Microsoft.Extensions.Logging;
using Pico.Agent.AuditLog;
using Pico.Agent.Dialing;
using Pico.Agent.Endpoints;
using Pico.Agent.Health;
using Pico.Agent.Local;
using Pico.Agent.Memory;
using Pico.Agent.Net;
using Pico.Agent.Proxying;
using Pico.Agent.Serving;
using Pico.Agent.Sockets;
using Pico.Agent.Tunnels;
using Pico.Core;
using Pico.Core.Addresses;
using Pico.Core.Tasks;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Sessions;

namespace Pico.Agent;

/// <summary>An agent: serves endpoints to a Pico server through tunnels that it opens (docs/contributing/architecture.md).</summary>
internal sealed partial class PicoAgent : IAsyncDisposable
{
    /// <summary>Where a server takes tunnels.</summary>
    internal const string TunnelPath = "/pico/v1/tunnel";

    private const string DrainingMessage =
        "Draining for up to {Seconds} s. Unless another agent takes over, new clients are still served while HTTP requests are running, and "
        + "TCP connections, WebSockets and event streams (including new ones) may be closed at any time after {AloneSeconds} s";

    /// <summary>
    /// How long a drained agent waits for a stop signal before it exits, so that its supervisor can restart it.
    /// </summary>
    private static readonly TimeSpan EndAfterDrain = TimeSpan.FromSeconds(5);

    /// <summary>TCP streams that carry nothing for this long are idle.</summary>
    private static readonly TimeSpan IdleAfter = TimeSpan.FromSeconds(1);

    /// <summary>How long an agent that is stopped at once waits for its nodes to hear of that.</summary>
    private static readonly TimeSpan HaltTime = TimeSpan.FromSeconds(1);

    private readonly ForwardingStatistics _traffic = new();
    private readonly AgentOptions _options;
    private readonly ILogger _logger;
    private readonly Readiness _readiness;
    private readonly EndpointTable _table;
    private readonly StreamForwarder _forwarder;
    private readonly ICredentialSource _credentials;
    private readonly TunnelSet _tunnels;
    private readonly PodTermination? _pod;
    private readonly HealthMonitor _health;
    private readonly DestinationConnector _destinations;
    private readonly ConnectionLog? _connections;
    private readonly LocalServer? _local;
    private readonly LocalServer? _status;
    private readonly TimeProvider _time;
    private readonly Lock _updating = new();
    private readonly CancellationTokenSource _drain = new();
    private readonly TaskCompletionSource _drained = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The pages of the agent's own port.</summary>
    public static IReadOnlyList<string> Paths => AgentPages.Paths;

    /// <summary>
    /// Listens on the agent's own port; nothing is dialled before <see cref="RunAsync"/>. Throws
    /// <see cref="AgentConfigurationException"/> with everything that is wrong, and <see cref="System.Net.Sockets.SocketException"/> when the
    /// port is taken.
    /// </summary>
    public PicoAgent(AgentOptions options, ILoggerFactory loggers, TimeProvider time)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(loggers);
        Require(options.Validate());
        _options = options;
        _time = time;
        _logger = loggers.CreateLogger("Pico.Agent");
        _table = new EndpointTable(time, _logger) { GracePeriod = options.GracePeriod, IsSidecar = options.IsInjected };
        UpdateEndpoints();

        _pod = options.Sidecar is { } shutdown ? new PodTermination(shutdown, options.PodAddresses, _traffic, time) : null;
        var splicer = new SocketSplicer(new ReceiveBuffers(options.Memory.Reads), time, _traffic, maxBandwidth: options.MaxBandwidth)
        {
            Application = _pod?.Application,
        };
        var connector = new ServerConnector(options.ServerTls, options.HttpProxy, options.ServerConnectTimeout, time)
        {
            Congestion = options.CongestionControl,
            Advice = options.Advice,
        };
        _credentials = options.Credentials ?? new CredentialSource(options.Token, options.TokenFile, time, _logger);
        var dialer = new TunnelDialer(options.Servers, TunnelPath, connector, _credentials, time);
        _readiness = new Readiness(time);
        _destinations = new DestinationConnector(() => LocalAddress?.Port, time) { Logger = _logger };
        _connections = options.ConnectionLog.Length > 0 ? new ConnectionLog(options.ConnectionLog, time, _logger) : null;
        var (agentId, tunnelOptions) = (Guid.NewGuid().ToString("N"), DialedTunnels.CreateOptions(options) with { Timers = TimerThread.For(time) });
        _forwarder = new StreamForwarder(splicer, _traffic, _destinations, _connections, options, time, _logger)
        {
            Sessions = new SessionTable(agentId, new SessionKeeper(tunnelOptions, time) { Unprotected = new UnprotectedReport(time, _logger).Record }),
        };
        _tunnels = new TunnelSet(options, dialer, _table, _forwarder, _readiness, time, _logger)
        {
            AgentId = agentId,
            TunnelOptions = tunnelOptions,
            Pod = _pod,
        };
        if (_credentials is CredentialSource source)
        {
            source.Examiner = new TokenExaminer(dialer, options.Name, () => FindEndpointsAtStake(source.Current), time)
            {
                OpenTunnels = new OpenTunnels(_tunnels),
            };
        }

        _health = new HealthMonitor(_table, time, _logger);
        var pages = new Lazy<AgentPages>(() => new AgentPages(options, _table, _tunnels, _traffic, _readiness, time, DrainAsync)
        {
            Log = _connections,
            Credentials = _credentials as CredentialSource,
        });
        if (ListenPoint.Parse(options.BindAddress) is { } address)
            _local = new LocalServer(address, pages.Value.AnswerAsync, time, _logger);
        if (options.StatusSocket.Length > 0)
            _status = StatusSocket.Serve(options.StatusSocket, pages.Value.AnswerOwnerAsync, time, _logger);
        if (_table.Endpoints.Count == 0)
            _readiness.SetReady();
    }

    /// <summary>Where the agent's own port listens; null if it has none.</summary>
    public IPEndPoint? LocalAddress => _local?.Address;

    /// <summary>Completes when the agent is ready: after the first registration, after 30 s, or at once when there is nothing to register.</summary>
    public Task WhenReady => _readiness.WhenReady;

    /// <summary>
    /// Serves until <paramref name="stop"/>, then drains: leaves its endpoints to other agents, lets the streams in flight finish within
    /// <see cref="AgentOptions.GracePeriod"/>, and closes the tunnels. Without another agent it serves on until only long streams are left. Lost servers and services never end it.
    /// </summary>
    public async Task RunAsync(CancellationToken stop)
    {
        LogStarted(_options.Name, string.Join(", ", _options.Servers), string.Join(", ", _table.Endpoints.Values.Select(e => e.Spec)));
        // Until the drain is over, and only then, the own port answers.
        using var over = new CancellationTokenSource();
        using var leave = new CancellationTokenSource();
        using var asked = CancellationTokenSource.CreateLinkedTokenSource(stop, _drain.Token);
        await using var draining = asked.Token.UnsafeRegister(_ => Leave(), null);
        var aside = Task.WhenAll(
            _local?.RunAsync(over.Token) ?? Task.CompletedTask,
            _status?.RunAsync(over.Token) ?? Task.CompletedTask,
            LoopAsync("monitoring the pod's termination", token => _pod?.RunAsync(_readiness.WhenDraining, stop, token), over.Token),
            LoopAsync("watching the endpoints' files", token => _options.Source?.WatchAsync(UpdateEndpoints, token), leave.Token),
            LoopAsync("watching the token", _credentials.WatchAsync, leave.Token),
            LoopAsync("probing the services", new ServiceProber(_table, _credentials, _time, _logger).RunAsync, leave.Token),
            LoopAsync("checking the services' health", _health.RunAsync, leave.Token));
        if (_options.Source is not null)
            UpdateEndpoints(); // it may have changed before anybody followed it
        await _tunnels.RunAsync(leave.Token);
        _drained.SetResult();
        if (!stop.IsCancellationRequested)
            await Task.Delay(EndAfterDrain, _time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_readiness.AwaitsSignal)
            await Task.Delay(Timeout.InfiniteTimeSpan, _time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await over.CancelAsync();
        await aside;
        LogStopped();

        // In the other order, a quick drain could end this method before its beginning is recorded.
        void Leave()
        {
            BeginDrain();
            leave.Cancel();
        }

        Task LoopAsync(string job, Func<CancellationToken, Task?> run, CancellationToken token) =>
            ProcessLoop.RunAsync(job, () => run(token) ?? Task.CompletedTask, _time, token);
    }

    /// <summary>
    /// Begins to drain, as at its end, and completes when every endpoint is withdrawn and no stream is left, or the grace period is over. The agent then waits for
    /// the end of <see cref="RunAsync"/> to be asked for.
    /// Idle TCP streams are not waited for: the application's stop may wait for this call, and the application closes them best itself.
    /// </summary>
    public async Task DrainAsync(CancellationToken cancellationToken)
    {
        await _drain.CancelAsync();
        var done = Task.WhenAny(_drained.Task, _pod?.Released ?? _drained.Task).Unwrap();
        while (!done.IsCompleted)
        {
            await Task.WhenAny(done, Task.WhenAll(_tunnels.Sessions.Select(s => s.WhenOnlyTcpIsLeftAsync(cancellationToken))));
            var bytes = _traffic.Moved;
            await done.WaitAsync(IdleAfter, _time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
            if (bytes == _traffic.Moved && Array.TrueForAll(_tunnels.Sessions, static s => s.HasOnlyTcpLeft))
                return;
        }
    }

    /// <summary>
    /// Withdraws all endpoints, or registers them again. The tunnels and their open streams stay. It can be called before <see cref="RunAsync"/>.
    /// </summary>
    /// <param name="isWithheld">True while the application behind the endpoints must get no new requests.</param>
    public void Withhold(bool isWithheld) => _table.Withhold(isWithheld);

    /// <summary>Makes the agent ready as soon as it has a tunnel, without a registration. Its pod's readiness gates may be waiting for that.</summary>
    public void BecomeReadyWhenConnected()
    {
        _tunnels.Changed -= SetReadyIfConnected;
        _tunnels.Changed += SetReadyIfConnected;
        SetReadyIfConnected();
    }

    /// <summary>Makes the coming stop withdraw the endpoints even if no other agent takes over. Call it before <see cref="RunAsync"/> is cancelled.</summary>
    internal void ExpectNoRestart() => _tunnels.IsStoppingForGood = true;

    /// <summary>What its sessions share.</summary>
    internal SessionKeeper Sessions => _forwarder.Sessions.Keeper;

    /// <summary>True if each connection that has ended has its line in the connection log, or there is no such log.</summary>
    internal bool IsLogWhole => _connections is not { Unwritten: > 0 };

    /// <summary>
    /// Ends all access now, before the process exits: gives the open connections their lines in the log, resets them, and closes the tunnels.
    /// It waits for the lines while they flow, but not beyond <paramref name="giveUp"/>.
    /// </summary>
    internal async Task HaltAsync(CancellationToken giveUp)
    {
        _connections?.Close();
        _table.Close();
        LogHalting();
        var closing = Task.WhenAll(_tunnels.Sessions.Select(session => session.Tunnel.CloseAsync(TunnelError.None, "the agent was stopped").AsTask()));
        await closing.WaitAsync(HaltTime, _time, giveUp).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_connections is not null)
            await _connections.FlushAsync(giveUp);
    }

    /// <summary>Frees the own port, and writes the rest of the connection log. Cancel <see cref="RunAsync"/> and await it first.</summary>
    public ValueTask DisposeAsync()
    {
        _local?.Dispose();
        _status?.Dispose();
        _table.Dispose();
        _destinations.Dispose();
        _readiness.Dispose();
        _forwarder.Dispose();
        _pod?.Dispose();
        _drain.Dispose();
        return _connections?.DisposeAsync() ?? ValueTask.CompletedTask;
    }

    // What comes first holds, but a later definition of the same ID still restricts its clients.
    private static EndpointSpec Combine(EndpointSpec first, EndpointSpec later) =>
        first with { Policy = first.Policy.Under(new() { Access = later.Policy.Access }) };

    private void UpdateEndpoints()
    {
        lock (_updating) // a source may tell of two changes at once: the later one is to stay
        {
            var specs = _options.Endpoints.Concat(_options.Source?.Endpoints ?? []).GroupBy(e => e.Id).Select(same => same.Aggregate(Combine));
            _table.Update(specs.Select(spec => PodConnector.InPod(spec, _options.PodAddresses)));
        }
    }

    private void SetReadyIfConnected()
    {
        if (_tunnels.Connected.Length > 0)
            _readiness.SetReady();
    }

    // Neither sign is enough alone: one node may reject a token that others take, and in an outage no token has a tunnel.
    private EndpointSpec[] FindEndpointsAtStake(Credential inUse)
    {
        var registrars = Array.ConvertAll(_tunnels.Connected, static session => session.Registrar);
        var isUseless = inUse.IsRefused && !Array.Exists(registrars, static registrar => registrar.Accepted.Count > 0);
        return isUseless ? [] : [.. _table.Endpoints.Values.Select(static endpoint => endpoint.Spec).Where(spec => !IsRefusedAlready(spec.Id))];

        // Its refusal would say nothing of the new token.
        bool IsRefusedAlready(string id) => registrars.Length > 0 && Array.TrueForAll(registrars, registrar => registrar.Refusals.ContainsKey(id));
    }

    private void BeginDrain()
    {
        _readiness.SetDraining();
        var seconds = _options.GracePeriod.TotalSeconds;
        var aloneSeconds = Math.Min(seconds, DrainTimes.LongStreamGrace.TotalSeconds);
        if (_tunnels.IsStoppingForGood)
            LogWithdrawing(seconds);
        else if (_options.Endpoints.Any(endpoint => endpoint.Target is InProcessTarget))
            LogApplicationDraining(seconds, aloneSeconds);
        else if (_options.Sidecar is { } sidecar)
            LogDraining(sidecar.StreamGrace.TotalSeconds, sidecar.StreamGrace.TotalSeconds);
        else
            LogDraining(seconds, aloneSeconds);
    }

    private static void Require(IReadOnlyList<string> errors)
    {
        if (errors.Count > 0)
            throw new AgentConfigurationException(errors);
    }

    [LoggerMessage(3001, LogLevel.Information, "Agent {Name} is connecting to {Servers}. Endpoints: {Endpoints}")]
    private partial void LogStarted(string name, string servers, string endpoints);

    [LoggerMessage(3002, LogLevel.Information, DrainingMessage + ". A second signal stops the agent immediately")]
    private partial void LogDraining(double seconds, double aloneSeconds);

    [LoggerMessage(3006, LogLevel.Information,
        "Withdrawing the endpoints. Open requests and busy connections have up to {Seconds} s to finish. Press Ctrl-C again to stop immediately")]
    private partial void LogWithdrawing(double seconds);

    [LoggerMessage(3003, LogLevel.Information, "The agent has stopped")]
    private partial void LogStopped();

    [LoggerMessage(3005, LogLevel.Information, "Stopping immediately and closing all connections")]
    private partial void LogHalting();
}
