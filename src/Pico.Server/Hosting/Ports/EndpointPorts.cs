using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;
using Pico.Core;
using Pico.Core.Endpoints;
using Pico.Core.Tasks;
using Pico.Server.Admin.Status;
using Pico.Server.Node;
using Pico.Server.Proxy;
using Pico.Server.Proxy.Connections;
using Pico.Server.Proxy.Ports;
using Pico.Server.Tunnels.Http;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Restarts;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;

namespace Pico.Server.Hosting.Ports;

/// <summary>
/// The ports that lead to one endpoint, and the state of each:
/// <code>
///   refusing ──an agent registers at any node──▶ listening ──no agent for a moment──▶ refusing
///   failed ──every second──▶ either of them
/// </code>
/// An HTTP port always listens, since it can say what is wrong. A change touches only the ports concerned. Thread-safe.
/// </summary>
internal sealed partial class EndpointPorts(
    PortSockets sockets, RouteTable routes, NodeLifecycle lifecycle, ProxyOptions options, PortAudience audience, TimeProvider time,
    ILogger<EndpointPorts> logger) : IDisposable
{
    /// <summary>The source of the ports that Services lead to.</summary>
    public const string OfResource = "PicoEndpoint";

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    /// <summary>Timers can fire a little early.</summary>
    private static readonly TimeSpan TimerSlack = TimeSpan.FromMilliseconds(50);

    /// <summary>How long the connections of a removed port may finish their work.</summary>
    private static readonly TimeSpan LastWork = TimeSpan.FromSeconds(5);

    /// <summary>How long a port listens without an agent, which may be moving between nodes. By default 3 s: with the gossip's delay, all nodes refuse within 5 s.</summary>
    private readonly TimeSpan _moment = options.RestartWait * 0.6;

    private readonly PortRange? _range = PortRange.TryParse(options.ServicePorts, out var range) ? range : null;
    private readonly Lock _lock = new();
    private readonly Dictionary<string, List<EndpointPort>> _byEndpoint = new(StringComparer.OrdinalIgnoreCase); // under _lock
    private readonly Dictionary<int, List<EndpointPort>> _byNumber = []; // under _lock; without those of port 0
    private bool _isStarting = true; // under _lock
    private bool _isClosed; // under _lock

    /// <inheritdoc cref="IPortList.Changed"/>
    public event Action? Changed;

    private IEnumerable<EndpointPort> All => _byEndpoint.Values.SelectMany(static ports => ports);

    /// <summary>Follows the routes. Until <see cref="EndStart"/> takes effect, every port listens, since the node may not know its agents yet.</summary>
    public void Start()
    {
        routes.Appeared += OnRoute;
        routes.Disappeared += OnRoute;
        routes.Catalog.Changed += OnDeclaration;
        lifecycle.Stopped.Register(Dispose);
    }

    /// <summary>Waits until the node has learned its routes. From then on ports without an agent refuse.</summary>
    public void EndStart() => ProcessLoop.Start("opening the endpoints' ports", EndStartAsync, time, lifecycle.Stopped);

    private async Task EndStartAsync()
    {
        await lifecycle.TakesClients;
        lock (_lock)
        {
            _isStarting = false;
            foreach (var port in All)
                Update(port);
        }
    }

    /// <summary>Opens a port. If it cannot be opened, it logs a warning and is tried again.</summary>
    public EndpointPort Add(PortOptions wanted, string source)
    {
        var port = new EndpointPort(wanted, source, sockets);
        lock (_lock)
        {
            if (_isClosed)
                return port;
            Enter(_byEndpoint, wanted.EndpointId, port);
            foreach (var concerned in port.Number == 0 ? [port] : Enter(_byNumber, port.Number, port))
                Update(concerned);
            Changed?.Invoke();
        }

        return port;
    }

    /// <summary>Closes a port at once, and its connections after their work.</summary>
    public void Remove(EndpointPort port)
    {
        lock (_lock)
        {
            EndConnections(port, Task.Delay(LastWork, time, lifecycle.Stopped));
            if (_isClosed)
                return;
            if (port.State is PortState.Listening or PortState.Refusing)
                LogClosed(port.Number, port.Options.EndpointId);
            Close(port);
            Leave(_byEndpoint, port.Options.EndpointId, port);
            foreach (var rival in Leave(_byNumber, port.Number, port))
                Update(rival);
            Changed?.Invoke();
        }
    }

    /// <summary>All ports at this moment.</summary>
    public IReadOnlyList<PortView> Look()
    {
        lock (_lock)
            return [.. All.Select(static port => port.Look())];
    }

    /// <summary>
    /// What a new connection of <paramref name="port"/> speaks. If unsure, it waits for an agent until the port refuses. Null if the client leaves meanwhile.
    /// </summary>
    public async ValueTask<PortProtocol?> FindProtocolAsync(EndpointPort port, ConnectionContext connection)
    {
        // HTTP clients wait with their request instead. Others are admitted only after the wait, since the next agent brings the protocol and the rule.
        if (!routes.TryGet(port.Options.EndpointId, out var endpoint) && port.Protocol != PortProtocol.Http)
        {
            using var wait = new RestartWait(() => port.RecordAbsent(time), isAdmitted: static () => true, options.RestartWait, time);
            var work = connection.Features.GetRequiredFeature<ConnectionWork>();
            work.Relayed!.Begin();
            work.Peek = connection is DirectConnection ? null : WaitingClient.PeekAt(connection.Transport.Input);
            var client = work.WatchWait(time, port.WaitOver)!;
            await using (client)
            {
                while (endpoint is null && await wait.NextTryAsync(client.Token))
                    routes.TryGet(port.Options.EndpointId, out endpoint);
            }

            if (client.HasLeft)
                return null;
        }

        return endpoint is not null && port.Options.Protocol == PortProtocol.Auto ? ProtocolOf(endpoint) : port.Protocol;
    }

    /// <summary>Stops listening, for a drain. No port opens or changes afterwards.</summary>
    public Task CloseAsync(CancellationToken patience)
    {
        lock (_lock)
        {
            _isClosed = true;
            var closed = Task.WhenAll(All.Select(port => port.DrainAsync(patience)));
            Changed?.Invoke();
            return closed;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_lock)
        {
            _isClosed = true;
            foreach (var port in All)
            {
                Close(port);
                EndConnections(port, Task.CompletedTask);
            }
        }
    }

    private static void EndConnections(EndpointPort port, Task patience) =>
        BackgroundTask.Watch(port.EndConnectionsAsync(patience), "ending a port's connections");

    private static void Close(EndpointPort port)
    {
        port.NextLook?.Dispose();
        port.Close();
    }

    private void OnRoute(EndpointUpstreams endpoint)
    {
        lock (_lock)
        {
            foreach (var port in _byEndpoint.GetValueOrDefault(endpoint.EndpointId) ?? [])
            {
                Update(port);
                port.EndAbsence();
            }
        }
    }

    private void OnDeclaration(string endpointId)
    {
        lock (_lock)
        {
            foreach (var port in _byEndpoint.GetValueOrDefault(endpointId) ?? [])
                Update(port);
        }
    }

    private void OnTimer(object? port)
    {
        lock (_lock)
            Update((EndpointPort)port!);
    }

    // With the lock held. It reads the present state of everything, so the order of events does not matter.
    private void Update(EndpointPort port)
    {
        if (_isClosed || port.Address is null || port.State == PortState.Closed)
            return;

        var (before, known) = (port.State, port.Error);
        var listens = ShouldListen(port, out var left);
        if ((Obstacle(port) ?? TryOpen(port, listens)) is { } error)
        {
            port.Close(error);
            left = RetryInterval;
            if (error != known)
                LogFailed(port.Options.Listen, port.Options.EndpointId, port.Source, error);
        }
        else if (before is PortState.None or PortState.Failed)
        {
            LogOpened(port.Number, port.Options.EndpointId, port.Source, audience.Explain(port.Options, AccessRule.OfPort));
        }

        port.NextLook?.Dispose();
        port.NextLook = left > TimeSpan.Zero ? time.CreateTimer(OnTimer, port, left + TimerSlack, Timeout.InfiniteTimeSpan) : null;
        if (port.State != before || port.Error != known)
            Changed?.Invoke();
    }

    // left is positive if the answer holds only for that time.
    private bool ShouldListen(EndpointPort port, out TimeSpan left)
    {
        left = TimeSpan.Zero;
        if (routes.TryGet(port.Options.EndpointId, out var endpoint) && port.Options.Protocol == PortProtocol.Auto)
            port.Protocol = ProtocolOf(endpoint);
        if (endpoint is not null || port.Protocol == PortProtocol.Http || _isStarting)
        {
            port.AbsentSince = null;
            return true;
        }

        if (port.State == PortState.Listening)
            left = _moment - time.GetElapsedTime(port.AbsentSince ??= time.GetTimestamp());
        return left > TimeSpan.Zero;
    }

    // The kernel lets sockets share an address as long as they do not listen, so it cannot be the judge.
    private string? Obstacle(EndpointPort port)
    {
        var isOfResource = port.Source == OfResource;
        if (isOfResource && _range?.Contains(port.Number) != true)
            return $"it is outside proxy.service-ports ('{options.ServicePorts}').";
        if (!isOfResource && routes.Catalog.HasUnenforcedFrom(port.Options.EndpointId))
            return "its PicoCustomer entry sets 'from', which only Kubernetes enforces. Replace that with access.networks.";

        // Servers could disagree on which of two resources came first, and lead clients to the wrong customer. So neither gets the port.
        var rival = _byNumber.GetValueOrDefault(port.Number)?.TakeWhile(other => isOfResource || other != port).FirstOrDefault(other => other != port && Overlap(port, other));
        return rival is null ? null : $"the endpoint {rival.Options.EndpointId} ({rival.Source}) uses the same port.";
    }

    private static string? TryOpen(EndpointPort port, bool listens)
    {
        try
        {
            port.Open(listens);
            return null;
        }
        catch (SocketException exception)
        {
            return Listeners.Words(exception);
        }
    }

    private static bool Overlap(EndpointPort one, EndpointPort other)
    {
        return Of(one.Address!).Any(a => Of(other.Address!).Any(b => Covers(a, b) || Covers(b, a)));

        static IPAddress[] Of(BindAddress address) => address.IsLocalhost ? [IPAddress.Loopback, IPAddress.IPv6Loopback] : [address.EndPoint.Address];

        static bool Covers(IPAddress wide, IPAddress narrow) =>
            wide.Equals(narrow) || wide.Equals(IPAddress.IPv6Any) || (wide.Equals(IPAddress.Any) && narrow.AddressFamily == AddressFamily.InterNetwork);
    }

    private static PortProtocol ProtocolOf(EndpointUpstreams endpoint) => endpoint.Protocol == EndpointProtocol.Tcp ? PortProtocol.Tcp : PortProtocol.Http;

    private static List<EndpointPort> Enter<TKey>(Dictionary<TKey, List<EndpointPort>> index, TKey key, EndpointPort port)
        where TKey : notnull
    {
        var ports = CollectionsMarshal.GetValueRefOrAddDefault(index, key, out _) ??= [];
        ports.Add(port);
        return ports;
    }

    private static List<EndpointPort> Leave<TKey>(Dictionary<TKey, List<EndpointPort>> index, TKey key, EndpointPort port)
        where TKey : notnull
    {
        if (index.TryGetValue(key, out var ports) && ports.Remove(port) && ports.Count == 0)
            index.Remove(key);
        return ports ?? [];
    }

    [LoggerMessage(2031, LogLevel.Information,
        "Opened port {Port} for the endpoint {Endpoint} ({Source}). Unless the endpoint has an access rule, it admits {Clients}.")]
    private partial void LogOpened(int port, string endpoint, string source, string clients);

    [LoggerMessage(2032, LogLevel.Information, "Closed port {Port} of the endpoint {Endpoint}.")]
    private partial void LogClosed(int port, string endpoint);

    [LoggerMessage(2033, LogLevel.Warning, "Cannot open '{Address}' for the endpoint {Endpoint} ({Source}); retrying every second: {Reason}")]
    private partial void LogFailed(string address, string endpoint, string source, string reason);
}
