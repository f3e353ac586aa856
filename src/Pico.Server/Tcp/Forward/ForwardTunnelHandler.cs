using Microsoft.Extensions.Logging;
using Pico.Server.Errors;
using Pico.Server.Limits;
using Pico.Server.Relays;
using Pico.Server.Relays.Legs;
using Pico.Server.Tcp.ClientProxy;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;

namespace Pico.Server.Tcp.Forward;

/// <summary>
/// What a forward client asks of this node on its tunnel: each stream that it opens names an endpoint, and is joined with a stream to one
/// of its services or served by <see cref="HttpEntrance"/>, if the client's token permits that.
/// </summary>
internal sealed partial class ForwardTunnelHandler(
    Relay relay, TcpAdmission admission, ResumeAdmission resumes, HttpEntrance http, AgentReturn agents, TimeProvider time,
    ILogger<ForwardTunnelHandler> logger) : ITunnelHandler
{
    private FailedResumes? _failures;
    private FailedResumes? _resets; // apart, so that many resets delay no resume
    private volatile TunnelConnection? _withSessions;

    /// <summary>The tunnel's client.</summary>
    public required TcpCaller Caller { get; init; }

    /// <summary>Fires when the tunnel is over.</summary>
    public required CancellationToken Over { get; init; }

    /// <summary>Ends with the first stream that is admitted. Only a tunnel that has come to a nearly full server has one.</summary>
    public Probation? Probation { get; set; }

    /// <summary>The tunnel, once its client has asked for a session; else null.</summary>
    public TunnelConnection? WithSessions => _withSessions;

    /// <inheritdoc/>
    public void OnOpen(TunnelStream stream, StreamOpen open) =>
        stream.Tunnel.RunWhenCaughtUp(() => stream.Own(ServeAsync(stream, open), "serving a forwarded connection"));

    /// <inheritdoc/>
    public void OnRegister(TunnelConnection tunnel, Registration registration) =>
        tunnel.AnswerRegistration(registration.Id, "Nothing can be registered here: agents connect to the upstream port.");

    private async Task ServeAsync(TunnelStream stream, StreamOpen open)
    {
        await using (stream)
        {
            try
            {
                if (open.EndpointId == CutNotice.Address && CutNotice.Read(open) is { } lost)
                    resumes.RecordLost(lost, Caller); // it is refused below
                if (stream.Error != StreamError.None)
                    return; // its reset has come with it
                if (open.Protocol != EndpointProtocol.Tcp)
                {
                    stream.Refuse(StreamError.ProtocolError, "Only TCP streams can be opened here.");
                    return;
                }

                var asking = Caller with { Destination = open.Destination is "" ? null : open.Destination, Session = open.Session };
                if (open.Session is not null)
                    _withSessions = stream.Tunnel;
                var relayed = open.Session is { IsResume: true } ticket
                    ? await resumes.ConnectAsync(stream, open.EndpointId, asking, FailuresOf(ticket))
                    : await ConnectAsync(stream, open.EndpointId, asking);
                if (relayed is null)
                    return;
                Probation?.Dispose();
                await relay.RunAsync(stream, relayed.Value, Over);
            }
            catch (Exception exception)
            {
                LogFault(exception, open.EndpointId);
                stream.Abort(StreamError.Internal);
            }
        }
    }

    /// <summary>Null if there is nothing to relay: the stream was refused, or was served as HTTP.</summary>
    private async ValueTask<RelayedStream?> ConnectAsync(TunnelStream stream, string endpointId, TcpCaller asking)
    {
        if (asking.Session is { } ticket && agents.IsAwaited(ticket, endpointId, asking))
            await agents.WaitAsync(ticket, endpointId, asking, stream.CancelWhenBroken());

        if (asking.Destination is null && http.TryAdmit(endpointId, asking) is { } admitted)
        {
            Probation?.Dispose();
            stream.Accept();
            await http.ServeAsync(stream, admitted);
            return null;
        }

        // An open that its client has given up must not keep its place, or reach the service later.
        var wanted = stream.CancelWhenBroken();
        var relayed = await admission.ConnectAsync(endpointId, asking, wanted, wanted);
        if (relayed.Error == ProxyError.None)
            return relayed;
        stream.Refuse(relayed.Refusal, relayed.Detail);
        return null;
    }

    private FailedResumes FailuresOf(SessionTicket ticket) =>
        LazyInitializer.EnsureInitialized(ref ticket.IsReset ? ref _resets : ref _failures, () => new(time));

    [LoggerMessage(2411, LogLevel.Error, "Internal error on a connection to {Endpoint}.")]
    private partial void LogFault(Exception exception, string endpoint);
}
