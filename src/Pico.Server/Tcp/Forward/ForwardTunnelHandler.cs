using Microsoft.Extensions.Logging;
using Pico.Server.Errors;
using Pico.Server.Tcp.Door;
using Pico.Server.Upstreams;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Splicing;

namespace Pico.Server.Tcp.Forward;

/// <summary>
/// What a forward client asks of this node on its tunnel: each stream that it opens names an endpoint, and is joined with a stream to one
/// of its services or served by <see cref="HttpEntrance"/>, if the client's token permits that. <paramref name="over"/> fires when the tunnel is.
/// </summary>
internal sealed partial class ForwardTunnelHandler(
    TcpRelay relay, HttpEntrance http, ForwardLegs legs, AgentReturn agents, TimeProvider time, ILogger<ForwardTunnelHandler> logger,
    TcpCaller caller, CancellationToken over) : ITunnelHandler
{
    private FailedResumes? _failures;
    private FailedResumes? _resets; // apart, so that many resets delay no resume
    private volatile TunnelConnection? _withSessions;

    /// <summary>The tunnel, once its client has asked for a session; else null.</summary>
    public TunnelConnection? WithSessions => _withSessions;

    /// <inheritdoc/>
    public void OnOpen(TunnelStream stream, StreamOpen open) => stream.Tunnel.RunWhenCaughtUp(() => _ = ServeAsync(stream, open));

    /// <inheritdoc/>
    public void OnRegister(TunnelConnection tunnel, Registration registration) =>
        tunnel.AnswerRegistration(registration.Id, "Nothing can be registered here: agents connect to the upstream port.");

    /// <inheritdoc/>
    public void OnDeregister(TunnelConnection tunnel, uint registrationId)
    {
        // Nothing was ever registered.
    }

    /// <inheritdoc/>
    public void OnGoAway(TunnelConnection tunnel, TunnelError reason, string message)
    {
        // The client opens no more streams. Open ones continue.
    }

    private async Task ServeAsync(TunnelStream stream, StreamOpen open)
    {
        await using (stream)
        {
            try
            {
                if (open.EndpointId == CutNotice.Address && CutNotice.Read(open) is { } lost)
                    legs.RecordLost(lost, caller); // it is refused below
                if (stream.Error != StreamError.None)
                    return; // its reset has come with it
                if (open.Protocol != EndpointProtocol.Tcp)
                {
                    stream.Refuse(StreamError.ProtocolError, "Only streams of protocol TCP can be opened here.");
                    return;
                }

                var asking = caller with { Destination = open.Destination is "" ? null : open.Destination, Session = open.Session };
                if (open.Session is not null)
                    _withSessions = stream.Tunnel;
                if (open.Session is { IsResume: true })
                {
                    var failures = LazyInitializer.EnsureInitialized(ref open.Session.IsReset ? ref _resets : ref _failures, () => new(time));
                    await legs.ResumeAsync(stream, open.EndpointId, asking, failures);
                    return;
                }

                if (open.Session is { } ticket && agents.IsAwaited(ticket, open.EndpointId, asking))
                    await agents.WaitAsync(ticket, open.EndpointId, asking, stream.CancelWhenBroken());

                if (asking.Destination is null && http.TryAdmit(open.EndpointId, asking) is { } admitted)
                {
                    stream.Accept();
                    await http.ServeAsync(stream, admitted);
                    return;
                }

                // An open that its client has given up must not keep its place, or reach the service later.
                var wanted = stream.CancelWhenBroken();
                var relayed = await relay.ConnectAsync(open.EndpointId, asking, wanted, wanted);
                if (relayed.Error != ProxyError.None)
                {
                    var ofDestination = relayed.Connected.DestinationError;
                    stream.Refuse(ofDestination != StreamError.None ? ofDestination : StreamErrors.Of(relayed.Error), relayed.Detail);
                    return;
                }

                if (relayed.Connected.Stream!.Leg is not null)
                {
                    await legs.RunFirstAsync(stream, relayed);
                    return;
                }

                stream.Accept();
                await relay.RunAsync(new TunnelStreamEnd(stream), relayed, over);
            }
            catch (Exception exception)
            {
                LogFault(exception, open.EndpointId);
                stream.Abort(StreamError.Internal);
            }
        }
    }

    [LoggerMessage(2411, LogLevel.Error, "Internal error on a connection to {Endpoint}.")]
    private partial void LogFault(Exception exception, string endpoint);
}
