using System.Diagnostics;
using System.Net;
using Pico.Options.Endpoints;
using Pico.Server.Errors;
using Pico.Server.Upstreams.Metrics;
using Pico.Server.Upstreams.Restarts;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Upstreams;

/// <summary>
/// The one way to a service, for every kind of traffic:
/// <code>
///  endpoint ─1▶ choose an upstream ─2▶ idle stream? ──────────────▶ stream
///                     ▲                    └─3▶ open ──accepted───▶ stream
///                     ├──── 4 refused, failed ───┤ └─ time is up ─▶ error
///                     └──── 5 silent: beside it ─┘
/// </code>
/// An open that fails has sent nothing to any service, so the next upstream is tried whatever the request, until all were or
/// the time-out is over. Beside one that says nothing for a third of that another is tried, and the first that accepts is it: what hangs, as behind
/// a node whose network has just gone, costs a request seconds and not its life, and one that is slow is waited for all the same.
/// When all have refused, or there is none, the request waits a moment for a restart (<see cref="RestartWait"/>).
/// </summary>
/// <param name="connectTimeout">How long opening a stream may take, over all tries; zero: as long as it likes.</param>
/// <param name="metrics">Where opens are counted.</param>
/// <param name="time">The clock.</param>
/// <param name="restartWait">How long a request waits for a restart; zero: not at all.</param>
internal sealed class UpstreamConnector(TimeSpan connectTimeout, ServerMetrics metrics, TimeProvider time, TimeSpan restartWait = default)
{
    /// <summary>
    /// How many opens this node has under way beside ones that say nothing. Where one upstream of many hangs, those beside it end at once, and few suffice; where everything is slow,
    /// more opens only make it slower.
    /// </summary>
    public const int MaxBeside = 32;

    /// <summary>What the time-out is if none is set.</summary>
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(10);

    private const int Shares = 3;

    private static readonly ConnectResult ClientGone = ConnectResult.Failed(ProxyError.ClientGone, "The client went away.");

    private readonly TimeSpan _timeout = connectTimeout > TimeSpan.Zero ? connectTimeout : Timeout.InfiniteTimeSpan;
    private readonly TimeSpan _share = (connectTimeout > TimeSpan.Zero ? connectTimeout : DefaultTimeout) / Shares;
    private int _beside;

    /// <summary>An upstream is left out from now on: opens of streams fail, with the error.</summary>
    public event Action<Upstream, StreamError>? Ejected;

    /// <summary>An upstream that was left out works again.</summary>
    public event Action<Upstream>? Recovered;

    /// <summary>
    /// Gives a stream, or the error to answer with; never throws. On success the request is counted in
    /// (<see cref="Upstream.BeginRequest"/>): the caller owes one <see cref="Upstream.EndRequest"/>, and <see cref="IdleStreams.Return"/>
    /// or the stream's disposal.
    /// </summary>
    /// <param name="endpoint">Where to.</param>
    /// <param name="reuse">Which idle streams will do.</param>
    /// <param name="client">The client's address, if the stream is for this client's connection alone.</param>
    /// <param name="trace">The span that the stream is for, if any.</param>
    /// <param name="cancellationToken">The client went away.</param>
    /// <param name="agent">The agent of the client's session (<see cref="AgentKeys"/>), which is tried first; 0 for none.</param>
    public ValueTask<ConnectResult> ConnectAsync(
        EndpointUpstreams endpoint, StreamReuse reuse, IPEndPoint? client, ActivityContext trace, CancellationToken cancellationToken, ulong agent = 0)
    {
        var tried = new TriedUpstreams { Wanted = agent };
        var error = ProxyError.None;
        if (!endpoint.TryBegin(ref tried, out var upstream, ref error)) // 1
            return OrWaitAsync(ValueTask.FromResult(NotBegun(endpoint, error)), new(endpoint, agent, client, trace, OnlyHere: false), cancellationToken);

        if (reuse != StreamReuse.None && upstream.Idle.TryRent(reuse, out var stream)) // 2
        {
            upstream.OpenAbandoned(); // an idle stream proves nothing about opening one
            return ValueTask.FromResult(ConnectResult.Rented(upstream, stream));
        }

        var request = new OpenRequest(endpoint, agent, client, trace, OnlyHere: false);
        return OrWaitAsync(OpenAsync(request, upstream, cancellationToken), request, cancellationToken);
    }

    /// <summary>
    /// Opens a new stream for another node: to an upstream whose tunnel ends at this node, so that nothing is relayed twice. Otherwise as
    /// <see cref="ConnectAsync"/>, but it waits for no restart and takes no other agent than <paramref name="agent"/>: that is for the node that asks.
    /// </summary>
    public ValueTask<ConnectResult> ConnectHereAsync(EndpointUpstreams endpoint, IPEndPoint? client, CancellationToken cancellationToken, ulong agent = 0) =>
        OpenAsync(new(endpoint, agent, client, default, OnlyHere: true), cancellationToken);

    /// <summary>Begins the wait of a request that got no stream from <paramref name="endpoint"/>.</summary>
    public RestartWait WaitFor(EndpointUpstreams endpoint, AccessRule admittedBy) => new(endpoint, admittedBy, restartWait, time);

    /// <summary>An upstream accepted an open, whoever opened it.</summary>
    public void Accepted(Upstream upstream)
    {
        if (upstream.OpenSucceeded())
        {
            metrics.Recovered(upstream.EndpointId);
            Recovered?.Invoke(upstream);
        }

        metrics.StreamOpened();
    }

    /// <summary>An upstream refused an open or left it unanswered, whoever opened it: it is left out for a while, but not one that is merely full (the caller owes it <see cref="Upstream.OpenAbandoned"/>).</summary>
    public void Refused(Upstream upstream, StreamError error)
    {
        // One that is full works: left out it would only make the others fuller.
        if (error != StreamError.TooManyStreams && upstream.OpenFailed(error))
        {
            metrics.Ejected(upstream.EndpointId, error);
            Ejected?.Invoke(upstream, error);
        }

        metrics.StreamRefused(error);
    }

    private async ValueTask<ConnectResult> OrWaitAsync(ValueTask<ConnectResult> firstTry, OpenRequest request, CancellationToken cancellationToken)
    {
        var admittedBy = request.Endpoint.Policy.Access;
        var result = await firstTry;
        if (!RestartWait.Helps(result.Error))
            return result;

        using var wait = WaitFor(request.Endpoint, admittedBy);
        while (RestartWait.Helps(result.Error) && await wait.NextTryAsync(cancellationToken))
            result = await OpenAsync(request, cancellationToken);
        return !result.IsConnected && cancellationToken.IsCancellationRequested ? ClientGone : result;
    }

    private ValueTask<ConnectResult> OpenAsync(OpenRequest request, CancellationToken cancellationToken)
    {
        var tried = new TriedUpstreams { Wanted = request.Agent };
        var error = ProxyError.None;
        return request.Endpoint.TryBegin(ref tried, out var upstream, ref error, request.OnlyHere)
            ? OpenAsync(request, upstream, cancellationToken)
            : ValueTask.FromResult(NotBegun(request.Endpoint, error));
    }

    private async ValueTask<ConnectResult> OpenAsync(OpenRequest request, Upstream first, CancellationToken cancellationToken)
    {
        var (endpoint, agent, client, trace, onlyHere) = request;
        using var timeout = new CancellationTokenSource(_timeout, time);
        using var cancel = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        var share = onlyHere ? _share / 2 : _share; // the node that asked has not lost its patience yet when another is tried here
        var tried = new TriedUpstreams { Wanted = agent };
        var opens = new OpenRace(client, trace, cancel, time);
        Upstream? upstream = first;
        Exception? failure = null;
        var beside = 0;
        try
        {
            while (upstream is not null || !opens.IsOver)
            {
                if (upstream is not null)
                {
                    tried.Add(upstream);
                    opens.Begin(upstream); // 3
                }

                if (await opens.NextAsync(share) is { } ended)
                {
                    if (ended.Stream.IsCompletedSuccessfully)
                        return Opened(endpoint, ended.Upstream, await ended.Stream, onlyHere);
                    failure = ended.Stream.Exception?.InnerException ?? new OperationCanceledException();
                    if (cancel.IsCancellationRequested)
                    {
                        GiveUp(ended, share, cancellationToken);
                        break;
                    }

                    ended.Upstream.EndRequest();
                    var error = ErrorOf(failure);
                    Refused(ended.Upstream, error); // 4
                    if (error == StreamError.TooManyStreams)
                        ended.Upstream.OpenAbandoned();
                }

                var isBeside = opens.HasHope;
                upstream = Next(endpoint, ref tried, onlyHere, isBeside); // 4, 5
                beside += isBeside && upstream is not null ? 1 : 0;
            }
        }
        finally
        {
            Interlocked.Add(ref _beside, -beside);
            foreach (var loser in opens.End())
                GiveUp(loser, share, cancellationToken);
        }

        return cancellationToken.IsCancellationRequested ? ClientGone
            : timeout.IsCancellationRequested
                ? ConnectResult.Failed(ProxyError.UpstreamTimeout, $"The service of '{endpoint.EndpointId}' accepted no connection in time.")
                : Failure(endpoint, failure!);
    }

    private Upstream? Next(EndpointUpstreams endpoint, ref TriedUpstreams tried, bool onlyHere, bool isBeside)
    {
        var limited = ProxyError.None;
        if ((isBeside && Interlocked.Increment(ref _beside) > MaxBeside) || !endpoint.TryBegin(ref tried, out var upstream, ref limited, onlyHere))
        {
            if (isBeside)
                Interlocked.Decrement(ref _beside);
            return null;
        }

        metrics.Retried();
        return upstream;
    }

    private ConnectResult Opened(EndpointUpstreams endpoint, Upstream upstream, TunnelStream stream, bool onlyHere)
    {
        Accepted(upstream);
        endpoint.NotePresent();
        if (!onlyHere)
            stream.Traffic = metrics.TrafficOf(endpoint.EndpointId);
        return ConnectResult.Opened(upstream, stream);
    }

    // Silent for all of its share while another accepted, or to the end, it is left out as one that failed. One that had no time is not to blame.
    // One that answers no pings is left out already, and is to be back with its first answer.
    private void GiveUp(OpenAttempt attempt, TimeSpan share, CancellationToken client)
    {
        attempt.Upstream.EndRequest();
        if (!client.IsCancellationRequested && !attempt.Upstream.IsSilent && time.GetElapsedTime(attempt.Began) >= share)
            Refused(attempt.Upstream, StreamError.ServiceTimeout);
        else
            attempt.Upstream.OpenAbandoned();
    }

    private static StreamError ErrorOf(Exception exception) => (exception as StreamException)?.Error ?? StreamError.Internal;

    private static ConnectResult NoneAvailable(EndpointUpstreams endpoint) =>
        ConnectResult.Failed(ProxyError.NoAvailableUpstreams, $"No upstream of '{endpoint.EndpointId}' is available.");

    private static ConnectResult NotBegun(EndpointUpstreams endpoint, ProxyError error) => error == ProxyError.None
        ? NoneAvailable(endpoint)
        : ConnectResult.Failed(error, $"The tokens of the agents of '{endpoint.EndpointId}' allow no more than there is just now.");

    private static ConnectResult Failure(EndpointUpstreams endpoint, Exception exception) => StreamErrors.OfOpen(ErrorOf(exception)) switch
    {
        ProxyError.NoAvailableUpstreams => NoneAvailable(endpoint),
        ProxyError.Overloaded => ConnectResult.Failed(ProxyError.Overloaded, $"The upstreams of '{endpoint.EndpointId}' take no more streams."),
        var error => ConnectResult.Failed(error, exception.Message),
    };

    private readonly record struct OpenRequest(EndpointUpstreams Endpoint, ulong Agent, IPEndPoint? Client, ActivityContext Trace, bool OnlyHere);
}
