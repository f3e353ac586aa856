using Microsoft.Extensions.Logging;
using Pico.Agent.Endpoints;
using Pico.Agent.Proxying;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Transports;

namespace Pico.Agent.Forwarding;

internal sealed partial class StreamForwarder
{
    /// <summary>How long the client of a proxy endpoint may take for its request, and again for the answer. A tunnel may have to resume meanwhile.</summary>
    private static readonly TimeSpan ProxyTimeout = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Serves a stream of a proxy endpoint: (1) accept, (2) read the request, (3) judge and connect, (4) answer, (5) move the bytes.
    /// A failure is told in the client's protocol. The server sees no refusal, so one dead destination never ejects the endpoint.
    /// Returns null for a client that has said nothing, as a probe does.
    /// </summary>
    private async Task<Outcome?> ServeProxyAsync(TunnelStream stream, Endpoint endpoint, StreamLease lease, ConnectionEntry? entry)
    {
        await using var owned = stream;
        stream.Accept(); // (1)
        var client = new ProxyClient(stream);
        if (await ReadRequestAsync(client) is not { } request) // (2)
        {
            Outcome? unfinished = client.HasSpoken ? new(ConnectionResult.Invalid, "the client did not finish its request") : null;
            return await RejectAsync(stream, [], entry, unfinished);
        }

        if (request.Refusal is { } refusal)
            return await RejectAsync(stream, refusal.Answer, entry, new(ConnectionResult.Invalid, refusal.Reason));

        entry?.Destination = request.Target;
        var (service, failure) = request.Destination is { } destination
            ? await ConnectAsync(endpoint, destination, SocketPriority.Low) // (3)
            : (null, new Outcome(ConnectionResult.Forbidden, "the host is neither a name nor an address in its usual form"));
        if (service is not null)
        {
            lease.NoteConnected(request.Destination!, service.RemoteAddress);
            await AnswerAsync(stream, client.Answer(null)); // (4)
            return await PumpAsync(stream, endpoint, service, delivered: null, entry); // (5)
        }

        statistics.CountRefused();
        if (endpoint.Unreachable.ShouldSay(""))
            LogNotConnected(endpoint.Spec.Id, request.Target!, failure.Reason);
        return await RejectAsync(stream, client.Answer(failure.Result), entry, failure);
    }

    private async Task<ProxyRequest?> ReadRequestAsync(ProxyClient client)
    {
        using var timeout = new CancellationTokenSource(ProxyTimeout, time);
        try
        {
            return await client.ReadRequestAsync(timeout.Token);
        }
        catch (Exception e) when (e is StreamException or OperationCanceledException)
        {
            return null;
        }
    }

    // If the answer cannot be sent, the stream is broken afterwards, and whatever follows ends at once.
    private async Task AnswerAsync(TunnelStream stream, byte[] answer)
    {
        using var timeout = new CancellationTokenSource(ProxyTimeout, time);
        try
        {
            await stream.WriteAsync(answer, timeout.Token);
        }
        catch (Exception e) when (e is StreamException or OperationCanceledException)
        {
            stream.Abort(StreamError.ServiceReset);
        }
    }

    private async Task<Outcome?> RejectAsync(TunnelStream stream, byte[] answer, ConnectionEntry? entry, Outcome? outcome)
    {
        // The line does not wait for a client that keeps the stream open.
        if (entry is not null)
            log!.End(entry, outcome);
        await AnswerAsync(stream, answer);
        stream.CompleteOutput();
        await pump.LingerAsync(stream);
        return outcome;
    }

    [LoggerMessage(3252, LogLevel.Warning, "The proxy {Endpoint} has not connected a client to {Destination}: {Reason}. Logged at most once a minute.")]
    private partial void LogNotConnected(string endpoint, string destination, string reason);
}
