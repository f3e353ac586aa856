using Microsoft.Extensions.Logging;
using Pico.Agent.AuditLog;
using Pico.Agent.Endpoints;
using Pico.Agent.Sockets;
using Pico.Core.Addresses;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Proxying;
using Pico.Tunnel.Streams;
using Pico.Tunnel.Transports;

namespace Pico.Agent.Serving;

internal sealed partial class StreamForwarder
{
    /// <summary>How long the client of a proxy endpoint may take for its request, and again for the answer. A tunnel may have to resume meanwhile.</summary>
    private static readonly TimeSpan ProxyTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Refuses the stream without a message, which could reveal this network's names and addresses. Returns the outcome to log.</summary>
    private static Outcome RefuseDestination(TunnelStream stream, Outcome failure)
    {
        stream.Refuse(CodesOf(failure).ForNode, "");
        // A node tries each agent only once per destination, unless the agent is overloaded. Then it tries the agent's other tunnels.
        return failure with { MayBeRepeated = failure.Result == ConnectionResult.Overloaded };
    }

    /// <summary>
    /// Serves a stream or session that was accepted without a destination: (1) read the request, (2) check the allow list and connect,
    /// (3) answer, (4) relay the bytes.
    /// Failures are reported in the client's protocol. The server sees no refusal, so one dead destination never ejects the endpoint.
    /// Returns null if the client sent nothing, as a port probe does.
    /// </summary>
    private async Task<Outcome?> ServeProxyAsync(IByteStream stream, Endpoint endpoint, StreamLease lease, ConnectionEntry? entry)
    {
        await using var owned = stream;
        var client = new ProxyClient(stream);
        if (await ReadRequestAsync(client) is not { } request) // (1)
        {
            Outcome? unfinished = client.HasSpoken ? new(ConnectionResult.Invalid, "the client did not finish its request") : null;
            return await RejectAsync(stream, client, [], entry, unfinished);
        }

        if (request.Refusal is { } refusal)
            return await RejectAsync(stream, client, refusal.Answer, entry, new(ConnectionResult.Invalid, refusal.Reason));

        entry?.Destination = request.Target;
        var (service, failure) = await ConnectToTargetAsync(stream, endpoint, request.Target!, lease); // (2)
        if (service is null)
            return await RejectAsync(stream, client, client.Answer(CodesOf(failure).ForClient), entry, failure);
        lease.Hold(service);
        await AnswerAsync(client, client.Answer(ProxyReply.Connected)); // (3)
        return await SpliceAsync(stream, endpoint, service, delivered: null, entry); // (4)
    }

    private async Task<(ServiceConnection? Service, Outcome Failure)> ConnectToTargetAsync(
        IByteStream stream, Endpoint endpoint, string target, StreamLease lease)
    {
        var destination = Destination.Parse(target);
        var (service, failure) = destination is not null
            ? await ConnectAsync(stream, endpoint, destination, SocketPriority.Low)
            : (null, new Outcome(
                ConnectionResult.Forbidden, "the host is no name, and no address in its usual form (IPv4: four decimal numbers, no leading zeros)"));
        if (service is not null)
        {
            lease.NoteConnected(destination!, service.RemoteAddress);
            return (service, default);
        }

        if (failure.Result == ConnectionResult.Reset)
            return (null, failure);
        statistics.CountRefused();
        if (endpoint.Unreachable.ShouldSay(""))
            LogNotConnected(endpoint.Spec.Id, target, failure.Reason);
        return (null, failure);
    }

    private static (StreamError ForNode, ProxyReply ForClient) CodesOf(Outcome failure) => failure.Result switch
    {
        ConnectionResult.Forbidden => (StreamError.DestinationForbidden, ProxyReply.Forbidden),
        ConnectionResult.Unreachable when failure.IsRefused => (StreamError.DestinationRefused, ProxyReply.Refused),
        ConnectionResult.Unreachable => (StreamError.DestinationUnreachable, ProxyReply.Unreachable),
        ConnectionResult.Timeout => (StreamError.DestinationTimeout, ProxyReply.Timeout),
        _ => (StreamError.TooManyStreams, ProxyReply.Unavailable),
    };

    private async Task<ProxyRequest?> ReadRequestAsync(ProxyClient client)
    {
        using var timeout = new CancellationTokenSource(ProxyTimeout, time);
        try
        {
            return await client.ReadRequestAsync(admit: null, timeout.Token);
        }
        catch (Exception e) when (e is StreamException or OperationCanceledException)
        {
            return null;
        }
    }

    // Errors are ignored here, because a failed send breaks the stream, and the next step then ends at once.
    private async Task AnswerAsync(ProxyClient client, byte[] answer)
    {
        using var timeout = new CancellationTokenSource(ProxyTimeout, time);
        await client.SendAsync(answer, timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task<Outcome?> RejectAsync(IByteStream stream, ProxyClient client, byte[] answer, ConnectionEntry? entry, Outcome? outcome)
    {
        // Write the log line now, because the client may keep the stream open.
        if (entry is not null)
            log!.End(entry, outcome);
        await AnswerAsync(client, answer);
        stream.CompleteOutput();
        await splicer.LingerAsync(stream);
        return outcome;
    }

    [LoggerMessage(3252, LogLevel.Warning, "Proxy endpoint {Endpoint} did not connect a client to {Destination} (logged at most once a minute): {Reason}")]
    private partial void LogNotConnected(string endpoint, string destination, string reason);
}
