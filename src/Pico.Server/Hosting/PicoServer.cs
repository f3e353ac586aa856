using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Server.Admin.Api;
using Pico.Server.Auth;
using Pico.Server.Cluster;
using Pico.Server.Errors;
using Pico.Server.Hosting.Ports;
using Pico.Server.Node;
using Pico.Server.Tunnels;

namespace Pico.Server.Hosting;

/// <summary>
/// One node: its ports, from <see cref="StartAsync"/> to <see cref="StopAsync"/>. Started and stopped once.
/// </summary>
public sealed partial class PicoServer : IAsyncDisposable
{
    /// <summary>What a slow client may take for the last 64 KiB or so of its response.</summary>
    private static readonly TimeSpan LastBytes = TimeSpan.FromSeconds(10);

    private readonly ServerOptions _options;
    private readonly ILoggerFactory _loggers;
    private readonly ILogger _logger;
    private readonly TimeProvider _time;
    private readonly Listeners _listeners;
    private WebApplication? _app;
    private bool _disposed;

    /// <summary>Throws <see cref="InvalidOptionsException"/> with everything that is wrong with <paramref name="options"/>.</summary>
    /// <param name="options">Not to be changed afterwards.</param>
    /// <param name="loggers">Where logs go; none if null. It stays the caller's.</param>
    /// <param name="time">The clock; the system's if null.</param>
    public PicoServer(ServerOptions options, ILoggerFactory? loggers = null, TimeProvider? time = null)
    {
        var errors = ServerOptionsValidator.Validate(options);
        if (errors.Count > 0)
            throw new InvalidOptionsException(errors);

        _options = options;
        _loggers = loggers ?? NullLoggerFactory.Instance;
        _logger = _loggers.CreateLogger<PicoServer>();
        _time = time ?? TimeProvider.System;
        _listeners = new Listeners(options.BindAddresses);
    }

    /// <summary>Where the proxy port listens, once started.</summary>
    public IPEndPoint ProxyAddress => _listeners.AddressOf(ServerPort.Proxy);

    /// <summary>Where the upstream port listens, once started.</summary>
    public IPEndPoint UpstreamAddress => _listeners.AddressOf(ServerPort.Upstream);

    /// <summary>Where the admin port listens, once started.</summary>
    public IPEndPoint AdminAddress => _listeners.AddressOf(ServerPort.Admin);

    /// <summary>Where TLS connections are passed through by SNI, once started; throws <see cref="InvalidOperationException"/> if that is off.</summary>
    public IPEndPoint TlsPassthroughAddress => _listeners.AddressOf(ServerPort.TlsPassthrough);

    /// <summary>Where other nodes reach this one, once started; throws <see cref="InvalidOperationException"/> if the gossip port is closed.</summary>
    public IPEndPoint ClusterAddress => _app?.Services.GetRequiredService<ICluster>().Address ?? throw new InvalidOperationException("The gossip port is closed.");

    /// <summary>Completes when an operator has asked on the admin port for the node's end: the owner then calls <see cref="StopAsync"/>.</summary>
    public Task DrainRequested => _app?.Services.GetRequiredService<NodeLifecycle>().DrainRequested
        ?? throw new InvalidOperationException("The server has not been started.");

    /// <summary>Why the node itself has asked for its end (<see cref="DrainRequested"/>); null if it has not.</summary>
    public string? Failure => _app?.Services.GetRequiredService<NodeLifecycle>().Failure;

    /// <summary>The names by which clients and tools know a server. Nothing is started for that.</summary>
    public static async Task<ServerNames> DescribeNamesAsync()
    {
        await using var app = BuildUnstarted();
        return ServerNames.Read(app.Services.GetRequiredService<OpenApiDocument>());
    }

    /// <summary>The instruments that a node of a cluster has. Nothing is started for that.</summary>
    public static async Task<IReadOnlyList<Instrument>> DescribeInstrumentsAsync()
    {
        var instruments = new ConcurrentQueue<Instrument>(); // others in this process may make theirs meanwhile
        using var listener = new MeterListener { InstrumentPublished = (instrument, _) => instruments.Enqueue(instrument) };
        listener.Start();
        await using var app = BuildUnstarted();
        app.Services.GetRequiredService<ClusterMetrics>();
        var meters = app.Services.GetRequiredService<IMeterFactory>();
        return [.. instruments.Where(i => i.Meter.Scope == meters && i.Meter.Name == ServerMeter.Name)];
    }

    /// <summary>Opens the ports. Throws <see cref="ServerStartException"/>, whose message names the option, when one cannot be opened.</summary>
    public async Task StartAsync(CancellationToken cancellationToken = default)
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        if (_app is not null)
            throw new InvalidOperationException("The server has already been started.");

        try
        {
            _app = ServerComposition.Build(_options, _listeners, new QuietLoggerFactory(_loggers, _time), _time);
            _app.Services.GetRequiredService<PortsFile>().Load();
            await _app.Services.GetRequiredService<AuthGates>().StartAsync(cancellationToken);
            await _app.Services.GetRequiredService<RegistrationKeeper>().StartAsync(cancellationToken);
            await _app.StartAsync(cancellationToken);
            var lifecycle = _app.Services.GetRequiredService<NodeLifecycle>();
            lifecycle.HasKeys = _app.Services.GetRequiredService<AuthGates>().HaveKeys;
            var ports = _app.Services.GetRequiredService<PortSources>();
            lifecycle.HasPorts = ports.AreKnown;
            lifecycle.ApiProblem = () => _options.Upstream.Auth.ClaimSource?.WhyUnknown;
            lifecycle.BeginListening();
            await _app.Services.GetRequiredService<ICluster>().StartAsync(cancellationToken);
            ports.Start();
        }
        catch (Exception exception) when (exception is not (OperationCanceledException or ServerStartException))
        {
            await DisposeAsync();
            throw new ServerStartException(_listeners.Explain(exception), exception);
        }

        _app.Services.GetRequiredService<PortAdmission>().CheckLimit();
        var anonymous = new AnonymousAudience(_options, _app.Services.GetRequiredService<AuthGates>()).Describe(ProxyAddress, UpstreamAddress, AdminAddress);
        LogStarted(_app.Services.GetRequiredService<NodeIdentity>().Id, ProxyAddress, UpstreamAddress, AdminAddress, anonymous);
    }

    /// <summary>
    /// Drains (<see cref="Drain"/>) for <see cref="ServerOptions.GracePeriod"/> or <see cref="ServerOptions.SessionGracePeriod"/>
    /// at the most, and not beyond its pod's deadline. Then closes everything.
    /// <paramref name="cancellationToken"/> ends the patience at once.
    /// </summary>
    public async Task StopAsync(CancellationToken cancellationToken = default)
    {
        if (_app is null || _disposed)
            return;

        var lifecycle = _app.Services.GetRequiredService<NodeLifecycle>();
        lifecycle.Deadline.Begin(_app.Services.GetRequiredService<Linger>().DrainLimit);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(lifecycle.Deadline.Over, cancellationToken);
        var isComplete = await _app.Services.GetRequiredService<Drain>().RunAsync(_options, stop.Token);
        if (!isComplete)
            await stop.CancelAsync();
        lifecycle.End();
        // Connections whose end is still being sent are not open to the drain any more. Without patience, what is still open has had its time.
        using var sending = new CancellationTokenSource(LastBytes, _time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop.Token, sending.Token);
        await _app.StopAsync(end.Token);
        var sessions = _app.Services.GetRequiredService<LingeringConnections>();
        var (idle, inUse) = (sessions.ClosedIdle, sessions.ClosedInUse);
        var how = !isComplete || inUse > 0 ? "unfinished work was aborted" : idle > 0 ? "only idle connections remained" : "all work finished";
        LogStopped(how, inUse, idle);
    }

    /// <summary>Closes everything at once; <see cref="StopAsync"/> before it lets running work finish.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_disposed)
            return;

        _disposed = true;
        if (_app is not null)
            await _app.DisposeAsync();
    }

    private static WebApplication BuildUnstarted()
    {
        var options = new ServerOptions { Cluster = { BindAddress = "127.0.0.1:0", Join = ["127.0.0.1"] } };
        return ServerComposition.Build(options, new Listeners(options.BindAddresses), NullLoggerFactory.Instance, TimeProvider.System);
    }

    [LoggerMessage(2001, LogLevel.Information,
        "Server {NodeId} listens for clients on {Proxy}, agents on {Upstream} and admin requests on {Admin}. Without a credential, it admits {Anonymous}.")]
    private partial void LogStarted(string nodeId, IPEndPoint proxy, IPEndPoint upstream, IPEndPoint admin, string anonymous);

    [LoggerMessage(2002, LogLevel.Information, "The server has stopped: {How}. Long-lived connections closed: {InUse} active, {Idle} idle.")]
    private partial void LogStopped(string how, int inUse, int idle);
}
