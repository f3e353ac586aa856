using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Pico.Server.Cluster.Asking;
using Pico.Server.Errors;
using Pico.Server.Observing.Outcomes;
using Pico.Server.Observing.Tracing;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Access;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Splicing;

namespace Pico.Server.Cluster.Relaying;

/// <summary>
/// What other nodes ask of this one on their links: each stream that they open names an endpoint, and is joined with one to a service behind this node.
/// <code>
///   OPEN ─1▶ endpoint ─2▶ a stream to one of the upstreams here ─3▶ ACCEPT ─4▶ bytes both ways, whatever they mean
///               └──────────────────┴─▶ REFUSE: the node that asked tries elsewhere
/// </code>
/// Never another node's upstream: a relayed stream has one hop. A stream to <see cref="PeerQuestion.EndpointId"/> is a question to this node itself.
/// </summary>
internal sealed partial class StreamRelay(
    RouteTable routes, UpstreamConnector connector, RawConnections raw, OpenStreams streams, Lazy<IPeerAnswers> answers, ClusterMetrics metrics, Tracer tracer,
    LegRelay legs, TcpOutcomes outcomes, TimeProvider time, ILogger<StreamRelay> logger) : ITunnelHandler
{
    /// <summary>How many questions of other nodes are answered at once.</summary>
    public const int MaxQuestions = 16;

    private int _questions;

    /// <inheritdoc/>
    public void OnOpen(TunnelStream stream, StreamOpen open) => _ = open.EndpointId == PeerQuestion.EndpointId ? AnswerAsync(stream) : RelayAsync(stream, open);

    /// <inheritdoc/>
    public void OnRegister(TunnelConnection tunnel, Registration registration) =>
        tunnel.AnswerRegistration(registration.Id, "Nothing can be registered on a peer link: agents connect to the upstream port.");

    /// <inheritdoc/>
    public void OnDeregister(TunnelConnection tunnel, uint registrationId)
    {
        // Nothing was ever registered.
    }

    /// <inheritdoc/>
    public void OnGoAway(TunnelConnection tunnel, TunnelError reason, string message)
    {
        // The other node is replacing its link. Open streams continue.
    }

    private async Task RelayAsync(TunnelStream asked, StreamOpen open)
    {
        await using (asked)
        {
            var span = open.Session is { IsResume: true } ? null : tracer.StartRelay(open);
            try
            {
                if (open.EndpointId == CutNotice.Address && CutNotice.Read(open) is { } cuts)
                {
                    outcomes.RecordNotice(cuts);
                    asked.Refuse(StreamError.Cancelled, "");
                    return;
                }

                if (open.Session is { IsResume: true })
                {
                    await legs.ResumeAsync(asked, open);
                    return;
                }

                var connected = await ConnectAsync(asked, open);
                if (!connected.IsConnected)
                {
                    tracer.End(span, connected.Error, connected.Detail);
                    metrics.RelayRefused(connected.Error);
                    if (connected.DestinationError != StreamError.None)
                        asked.Refuse(connected.DestinationError, "");
                    else
                        asked.Refuse(StreamErrors.Of(connected.Error), connected.Detail);
                    return;
                }

                connected.Stream!.Traffic = metrics.Traffic;
                Tracer.TagUpstream(span, connected.Upstream);
                if (connected.Stream.Leg is not null)
                {
                    await legs.RunAsync(asked, open, connected);
                    tracer.End(span);
                    return;
                }

                await using (connected.Stream)
                    await JoinAsync(asked, open, connected, span);
            }
            catch (Exception exception)
            {
                LogFault(exception, open.EndpointId);
                asked.Abort(StreamError.Internal);
                tracer.End(span, ProxyError.UpstreamUnreachable);
            }
        }
    }

    private async Task AnswerAsync(TunnelStream asked)
    {
        await using (asked)
        {
            try
            {
                if (Interlocked.Increment(ref _questions) > MaxQuestions)
                    asked.Refuse(StreamError.TooManyStreams, "The node answers as many questions as it can just now.");
                else
                    await PeerQuestion.AnswerAsync(asked, answers.Value, time);
            }
            catch (Exception exception)
            {
                LogFault(exception, PeerQuestion.EndpointId);
                asked.Abort(StreamError.Internal);
            }
            finally
            {
                Interlocked.Decrement(ref _questions);
            }
        }
    }

    private ValueTask<ConnectResult> ConnectAsync(TunnelStream asked, StreamOpen open)
    {
        // An older node would give a private endpoint to any client, and pass on a reason that shows that it exists.
        var isFound = routes.TryGet(open.EndpointId, out var endpoint) && (!endpoint.Policy.IsPrivate || asked.Tunnel.Remote.KnowsPrivacy);
        if (!isFound || endpoint!.Policy.IsClosed || endpoint.Protocol != open.Protocol) // 1
            return ValueTask.FromResult(ConnectResult.Failed(ProxyError.NoAvailableUpstreams, $"This node has no upstream of '{open.EndpointId}'."));

        // Only the node that has the client can check it.
        if (endpoint.Policy.Access.Restricts && !asked.Tunnel.Remote.KnowsPolicies)
            return ValueTask.FromResult(ConnectResult.Failed(ProxyError.NoAvailableUpstreams, $"'{open.EndpointId}' has an access rule that the version of the client's node does not know."));

        var client = new StreamClient(open.ClientAddress, open.Destination, open.Subject, open.CarriesRequests) { Session = open.Session };
        return connector.ConnectHereAsync(endpoint, client, asked.CancelWhenBroken(), open.AgentKey, open.OnlyOfCustomer); // 2
    }

    private async Task JoinAsync(TunnelStream asked, StreamOpen open, ConnectResult connected, Activity? span)
    {
        // Between requests a stream of HTTP lies idle at the node that asked, which alone knows when; streams of one client are busy for all of their life.
        var isOneClients = open.ClientAddress is not null;
        if (!isOneClients)
            connected.Upstream!.EndRequest();
        metrics.RelayBegan();
        try
        {
            connected.Stream!.PassDeliveredTo(asked);
            asked.Accept(); // 3
            if (!isOneClients)
                tracer.End(span); // what comes next on the stream may be of other traces
            var (client, service) = (new TunnelStreamEnd(asked), new TunnelStreamEnd(connected.Stream));
            using var permission = streams.Watch(client, service, connected.Upstream!, client: null, relayedFor: asked.Tunnel.Remote.Id);
            var end = open.Protocol == EndpointProtocol.Tcp // 4
                ? await raw.SpliceAsync(client, service, idleTimeout: TimeSpan.Zero, new SpliceBytes(), CancellationToken.None)
                : await raw.RelayHttpAsync(client, service, isLong: isOneClients);
            if (open is { Protocol: EndpointProtocol.Tcp, CarriesRequests: false })
                outcomes.RecordRelayedEnd(connected.Upstream!.EndpointId, end, asked, connected.Stream);
            if (end != StreamError.None)
                LogBroken(open.EndpointId, asked.Tunnel.Remote.Id, end);
        }
        finally
        {
            metrics.RelayEnded();
            if (isOneClients)
            {
                tracer.End(span);
                connected.Upstream!.EndRequest();
            }
        }
    }

    [LoggerMessage(2631, LogLevel.Debug, "A stream to {Endpoint}, relayed for {Node}, was aborted: {Reason}.")]
    private partial void LogBroken(string endpoint, string node, StreamError reason);

    [LoggerMessage(2632, LogLevel.Error, "Internal error while relaying a stream to {Endpoint}.")]
    private partial void LogFault(Exception exception, string endpoint);
}
