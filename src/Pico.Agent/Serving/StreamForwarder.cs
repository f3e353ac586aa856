using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Pico.Agent.AuditLog;
using Pico.Agent.Endpoints;
using Pico.Agent.Memory;
using Pico.Agent.Net;
using Pico.Agent.Proxying;
using Pico.Agent.Sockets;
using Pico.Core;
using Pico.Core.Addresses;
using Pico.Tunnel;
using Pico.Tunnel.Ends;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Sessions;
using Pico.Tunnel.Streams;
using Pico.Tunnel.Transports;

namespace Pico.Agent.Serving;

/// <summary>Takes what servers open: connects to the service, accepts or refuses the stream, and moves its bytes.</summary>
internal sealed partial class StreamForwarder(
    SocketSplicer splicer, ForwardingStatistics statistics, DestinationConnector destinations, ConnectionLog? log,
    AgentOptions options, TimeProvider time, ILogger logger) : IDisposable
{
    private readonly StreamRoom _room = new(options.Memory);
    private readonly SocketBudget? _sockets = SocketMemory.CreateBudget(options.Memory, time, logger);
    private readonly ConnectSlots _connects = new(options.MaxConcurrentConnects);

    /// <summary>Counts replaced tunnels in the memory that streams share.</summary>
    public FormerTunnelMemory FormerTunnels => field ??= new(options.Memory, _room, _sockets);

    /// <summary>What all streams have carried.</summary>
    public ForwardingStatistics Traffic => statistics;

    /// <inheritdoc cref="SocketSplicer.HasUndelivered"/>
    public bool HasUndelivered => splicer.HasUndelivered;

    /// <inheritdoc cref="SocketSplicer.Uploads"/>
    public Uploads Uploads => splicer.Uploads;

    /// <summary>The connections that outlive their streams.</summary>
    public required SessionTable Sessions { get; init; }

    /// <summary>
    /// Returns at once; the tunnel's reader, which calls it, must not wait for a connect. The stream counts as <paramref name="running"/> until
    /// nothing of it is left.
    /// </summary>
    public void Forward(TunnelStream stream, StreamOpen open, Endpoint endpoint, RunningStreams running)
    {
        var isTcp = open.Protocol == EndpointProtocol.Tcp;
        var kind = new StreamKind(open.RegistrationId, IsLong: open.ClientAddress is not null || isTcp, isTcp);
        var counted = new RunningStream(running, kind);
        stream.Tunnel.RunWhenCaughtUp(() => stream.Own(ForwardAsync(stream, open, endpoint, counted), "forwarding a stream"));
    }

    private async Task ForwardAsync(TunnelStream stream, StreamOpen open, Endpoint endpoint, RunningStream running)
    {
        IByteStream? accepted = null;
        ConnectionEntry? entry = null;
        Outcome? outcome = null;
        using var lease = new StreamLease(stream, endpoint.Lease);
        var application = endpoint.Spec.Target.Match(static _ => null, static _ => null, static inProcess => inProcess.Service);
        using var place = application is null ? _room.TryTake(hasTls: endpoint.Spec.Tls is not null) : null;
        try
        {
            if (application is not null)
                await ServeInProcessAsync(stream, endpoint, application);
            else if (log is not null && (entry = log.Begin(endpoint.Spec, open.ClientAddress, open.Destination, open.Subject)) is null)
                Refuse(stream, endpoint, new(ConnectionResult.Overloaded, "the agent cannot write its connection log"));
            else if (lease.HasEnded)
                outcome = Refuse(stream, endpoint, new(ConnectionResult.Expired, "access has ended"));
            else if (place is null)
                outcome = Refuse(stream, endpoint, NearLimit(_room.Limit));
            else if (endpoint.Spec.Allow is not null && open.Destination is null)
                outcome = await ServeProxyAsync(accepted = Accept(stream, open, lease, running), endpoint, lease, entry);
            else
            {
                (var service, outcome) = await ConnectOrRefuseAsync(stream, open, endpoint, lease, running.Kind);
                lease.Hold(service);
                if (service is not null)
                    outcome = await SpliceAsync(accepted = Accept(stream, open, lease, running), endpoint, service, DeliveredOf(open), entry, running.Kind);
            }
        }
        finally
        {
            using (running) // a replaced tunnel waits for its running streams
            {
                if (accepted is Session session)
                    await Sessions.EndAsync(session);
                if (entry is not null)
                    log!.End(entry, lease.HasEnded && outcome is { Result: ConnectionResult.Reset } ? new(ConnectionResult.Expired) : outcome);
            }
        }
    }

    /// <summary>Accepts the stream, as the first leg of a session if its forwarder asks for one.</summary>
    private IByteStream Accept(TunnelStream stream, StreamOpen open, StreamLease lease, RunningStream running)
    {
        if (open is not { Session: { } asked, Protocol: EndpointProtocol.Tcp, CarriesRequests: false })
        {
            stream.Accept();
            return stream;
        }

        var session = Sessions.Begin(stream, asked, running);
        lease.Hold(session);
        return session;
    }

    // A stream dedicated to one client can carry any protocol. A stream without a client address carries HTTP requests.
    private DeliveredBytes? DeliveredOf(StreamOpen open) =>
        open is { Protocol: EndpointProtocol.Http, ClientAddress: null } or { CarriesRequests: true } ? new(time) : null;

    /// <summary>Connects to the endpoint's service, or to the destination that the node has read. If that fails, it refuses the stream.</summary>
    private async Task<(ServiceConnection? Service, Outcome Failure)> ConnectOrRefuseAsync(
        TunnelStream stream, StreamOpen open, Endpoint endpoint, StreamLease lease, StreamKind kind)
    {
        var (service, failure) = endpoint.Spec.Allow is null
            ? await ConnectAsync(stream, endpoint, null, kind.IsLong ? SocketPriority.Low : SocketPriority.Normal, open.ClientAddress)
            : await ConnectToTargetAsync(stream, endpoint, open.Destination!, lease);
        if (service is not null)
            return (service, default);
        return (null, endpoint.Spec.Allow is null ? Refuse(stream, endpoint, failure) : RefuseDestination(stream, failure));
    }

    private async Task<Outcome> SpliceAsync(
        IByteStream stream, Endpoint endpoint, ServiceConnection service, DeliveredBytes? delivered, ConnectionEntry? entry, StreamKind? kind = null)
    {
        statistics.CountAccepted();
        try
        {
            if (entry is not null)
            {
                (entry.Address, stream.Traffic) = (service.RemoteAddress, entry.Traffic);
                log!.RecordConnected(entry);
            }

            var end = await splicer.RunAsync(stream, service, delivered, endpoint.Spec.Target);
            if (end.Failure is { } failure && Cause.Of(failure) is var cause)
                LogBroken(endpoint.Spec, cause);
            // That is how a node lets go of a stream that its clients have shared, or of an upgraded connection that the service has ended.
            var endsByCancel = kind is { IsLong: false } || (kind is { IsTcp: false } && end.HasServiceEnded);
            return EndWords.ForAgent(EndTable.Evaluate(end.Facts with { EndsByCancel = endsByCancel }), end);
        }
        catch (Exception e)
        {
            LogFault(e, endpoint.Spec);
            stream.Abort(StreamError.Internal);
            service.Abort();
            return new(ConnectionResult.Reset, "an internal error");
        }
        finally
        {
            statistics.CountEnded();
        }
    }

    /// <summary>
    /// Connects to the endpoint's service, or to the <paramref name="destination"/> of a proxy's client. It never throws.
    /// It does not connect for a caller that has left: the result is <see cref="ConnectionResult.Reset"/> then.
    /// </summary>
    private async Task<(ServiceConnection? Service, Outcome Failure)> ConnectAsync(
        IByteStream stream, Endpoint endpoint, Destination? destination, SocketPriority priority, IPEndPoint? client = null)
    {
        if (stream.Error != StreamError.None)
            return (null, new(ConnectionResult.Reset, "the caller had left, so the agent did not connect"));

        var left = stream.CancelWhenBroken();
        var connectTimeout = options.ServiceConnectTimeout;
        var began = time.GetTimestamp();
        long? dialledAt = null;
        var handshake = endpoint.Spec.Tls is null ? null : new HandshakeTrace();
        using var timer = new CancellationTokenSource(connectTimeout, time);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(timer.Token, left);
        try
        {
            if (destination is not null)
            {
                timer.CancelAfter(ResolvedName.LookUpTimeout(connectTimeout));
                return (await destinations.ConnectAsync(endpoint.Spec.Allow!, destination, connectTimeout, timeout.Token, OnResolvedAsync, _sockets), default);
            }

            await endpoint.Connector.EnsureResolvedAsync(timer, connectTimeout, timeout.Token);
            using var slot = await _connects.TakeAsync(endpoint, destination: null, timeout.Token);
            dialledAt = time.GetTimestamp();
            var service = await endpoint.Connector.ConnectAsync(connectTimeout, timeout.Token, priority, _sockets, handshake, client);
            endpoint.Outage.RecordSuccess();
            return (service, default);
        }
        catch (Exception e)
        {
            var outcome = e switch
            {
                ForbiddenDestinationException => new Outcome(ConnectionResult.Forbidden, e.Message),
                SocketException { SocketErrorCode: SocketError.TooManyOpenSockets } =>
                    NearLimit($"{FileDescriptors.Limit} file descriptors; raise it (ulimit -n, LimitNOFILE)"),
                OperationCanceledException when left.IsCancellationRequested => new(ConnectionResult.Reset, "the caller left before the service answered"),
                TimeoutException or OperationCanceledException => new(ConnectionResult.Timeout, ExplainTimeout()),
                _ => new(ConnectionResult.Unreachable, Cause.Of(e)) { IsRefused = e is SocketException { SocketErrorCode: SocketError.ConnectionRefused } },
            };
            var dialled = dialledAt is { } at ? time.GetElapsedTime(at) : (TimeSpan?)null;
            var failed = new FailedConnect(outcome.Result, dialled, IsOfTls: e is TlsException || handshake is { IsUnderWay: true });
            if (failed.Counts && destination is null)
                endpoint.Outage.RecordClientFailure(failed.MayBeListening);
            return (null, outcome);
        }

        string ExplainTimeout() => $"did not answer within {connectTimeout.TotalSeconds:0.#} s{(destination is null ? endpoint.Connector.TimeoutAdvice : "")}";

        ValueTask<ConnectSlots.Slot> OnResolvedAsync(object key)
        {
            timer.CancelAfter(ResolvedName.TimeoutAfterLookUp(connectTimeout, time.GetElapsedTime(began)));
            return _connects.TakeAsync(endpoint, key, timeout.Token);
        }
    }

    private static Outcome NearLimit(string limit) => new(ConnectionResult.Overloaded, $"the agent is near its limit of {limit}");

    private Outcome Refuse(TunnelStream stream, Endpoint endpoint, Outcome failure)
    {
        if (failure.Result == ConnectionResult.Reset)
        {
            stream.Abort(StreamError.Cancelled); // it has broken already, and holds its place until it is answered
            return failure;
        }

        if (failure.Result is ConnectionResult.Unreachable or ConnectionResult.Timeout)
            failure = failure with { Reason = PortMappingNotice.AddTo(failure.Reason, endpoint.Spec.Service) };

        statistics.CountRefused();
        if (endpoint.Unreachable.ShouldSay(""))
            LogRefused(endpoint.Spec, failure.Reason);
        var error = failure.Result switch
        {
            ConnectionResult.Overloaded => StreamError.TooManyStreams, // full is not broken: the node goes on using the streams that it has
            ConnectionResult.Timeout => StreamError.ServiceTimeout,
            ConnectionResult.Expired => StreamError.UnknownEndpoint,
            _ => StreamError.ServiceUnreachable,
        };
        var message = $"{endpoint.Spec.Url}: {failure.Reason}";
        stream.Refuse(error, message.Length > 1000 ? message[..1000] : message);
        return failure with { MayBeRepeated = true };
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Sessions.Dispose();
        _connects.Dispose();
    }

    [LoggerMessage(3201, LogLevel.Warning, "Cannot reach the service for {Endpoint}, so requests to it are refused (logged at most once a minute): {Reason}")]
    private partial void LogRefused(EndpointSpec endpoint, string reason);

    [LoggerMessage(3202, LogLevel.Debug, "A connection to the service for {Endpoint} failed: {Reason}")]
    private partial void LogBroken(EndpointSpec endpoint, string reason);

    [LoggerMessage(3203, LogLevel.Error, "Internal error while forwarding to {Endpoint}")]
    private partial void LogFault(Exception exception, EndpointSpec endpoint);
}
