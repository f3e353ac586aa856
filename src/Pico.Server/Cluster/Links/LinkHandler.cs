using Microsoft.Extensions.Logging;
using Pico.Server.Cluster.Asking;
using Pico.Server.Cluster.Relaying;
using Pico.Tunnel;
using Pico.Tunnel.Connections;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Resuming;

namespace Pico.Server.Cluster.Links;

/// <summary>
/// Handles the streams that other nodes open on their links. A stream's endpoint ID selects its purpose:
/// <code>
///   .resume      the connection of an agent that resumes a tunnel of this node. The other node has verified its credential
///   .rules       changed access rules
///   .cuts        connections that the other node has cut
///   a question   a query (PeerQuestion) that this node answers itself
///   any other    a stream to that endpoint, for the relay
/// </code>
/// </summary>
internal sealed partial class LinkHandler(
    ILinkRelay relay, RuleNotices notices, ResumeTable table, Lazy<IPeerAnswers> answers, TimeProvider time, ILogger<LinkHandler> logger) : ITunnelHandler
{
    /// <summary>The reserved endpoint ID for a link stream that relays an agent's tunnel resume. No real endpoint can have it.</summary>
    public const string ResumeEndpointId = ".resume";

    /// <summary>How many questions of other nodes are answered at once.</summary>
    public const int MaxQuestions = 16;

    private int _questions;

    /// <inheritdoc/>
    public void OnOpen(TunnelStream stream, StreamOpen open) => stream.Own(DispatchAsync(stream, open), "serving another server's stream");

    /// <inheritdoc/>
    public void OnRegister(TunnelConnection tunnel, Registration registration) =>
        tunnel.AnswerRegistration(registration.Id, "Nothing can be registered on a peer link: agents connect to the upstream port.");

    private Task DispatchAsync(TunnelStream stream, StreamOpen open) => open.EndpointId switch
    {
        ResumeEndpointId => ResumeAsync(stream, open.ClientAddress?.ToString() ?? stream.Tunnel.RemoteAddress),
        RuleNotices.EndpointId => notices.ReceiveAsync(stream),
        _ => ServeAsync(stream, open),
    };

    private async Task ServeAsync(TunnelStream asked, StreamOpen open)
    {
        await using (asked)
        {
            try
            {
                if (open.EndpointId == CutNotice.Address && CutNotice.Read(open) is { } cuts)
                    relay.RecordCuts(cuts); // the OPEN holds the whole notice, so the stream is just refused on disposal
                else
                    await (open.EndpointId == PeerQuestion.EndpointId ? AnswerAsync(asked) : relay.RelayAsync(asked, open));
            }
            catch (Exception exception)
            {
                LogFault(exception, open.EndpointId);
                asked.Abort(StreamError.Internal);
            }
        }
    }

    private async Task AnswerAsync(TunnelStream asked)
    {
        try
        {
            if (Interlocked.Increment(ref _questions) > MaxQuestions)
                asked.Refuse(StreamError.TooManyStreams, "The server is handling too many queries.");
            else
                await PeerQuestion.AnswerAsync(asked, answers.Value, time);
        }
        finally
        {
            Interlocked.Decrement(ref _questions);
        }
    }

    private async Task ResumeAsync(TunnelStream stream, string address)
    {
        stream.Accept();
        var handshake = new Handshake(new StreamCarrier(stream, address), TunnelOptions.Default, time);
        try
        {
            if ((await handshake.ReceiveAsync(CancellationToken.None)).Resumption is { } asked)
                await table.ResumeAsync(handshake, asked, isRelayed: true, CancellationToken.None);
            else
                await handshake.RefuseAsync(TunnelError.ProtocolError, "This stream is only for resuming tunnels.", CancellationToken.None);
        }
        catch (TunnelException exception)
        {
            LogNotResumed(address, stream.Tunnel.Remote.Id, exception.Message);
        }
    }

    [LoggerMessage(2632, LogLevel.Error, "Internal error while relaying a stream to {Endpoint}.")]
    private partial void LogFault(Exception exception, string endpoint);

    [LoggerMessage(2384, LogLevel.Debug, "An agent at {Address} could not resume its tunnel through server {Node}: {Reason}")]
    private partial void LogNotResumed(string address, string node, string reason);
}
