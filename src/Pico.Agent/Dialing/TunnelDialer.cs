using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using Pico.Agent.Net;
using Pico.Core;
using Pico.Core.Net;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Transports;

namespace Pico.Agent.Dialing;

/// <summary>
/// Connects to a server: names → addresses → <see cref="DialRound"/> → <see cref="ServerConnector"/> → WebSocket.
/// Each new tunnel to a server begins at its next address, so that an agent finds distinct nodes behind one name.
/// The first begins at random, so that many agents spread. Behind an HTTP proxy the names are the proxy's to resolve.
/// </summary>
internal sealed class TunnelDialer(IReadOnlyList<Uri> servers, string path, ServerConnector connector, ICredentialSource credentials, TimeProvider time)
    : ITunnelDialer
{
    private const string SmallerPackets = "; further attempts use smaller packets, in case the path drops large ones (MTU)";

    /// <summary>With this time-out, a name waits for its resolver as long as a dial waits for an address, and then gives its last addresses.</summary>
    private static readonly TimeSpan HastyLookUp = 4 * TcpConnector.AttemptDelay;

    private readonly Uri[] _servers = [.. servers.Select(Normalize)];
    private readonly ConcurrentDictionary<string, ResolvedName> _names = []; // of the servers and their proxies
    private readonly int[] _dials = [.. servers.Select(static _ => Random.Shared.Next(ushort.MaxValue))]; // that began at each server
    private readonly HandshakeHistory[] _handshakes = [.. servers.Select(_ => new HandshakeHistory(time))];
    private readonly bool[] _hasWorked = new bool[servers.Count]; // by server
    private readonly MessageLimit _messageLimit = new();
    private int _turn;

    /// <inheritdoc/>
    public SegmentSize Segments { get; } = new(time);

    /// <inheritdoc/>
    public Task<Credential> ReadCredentialAsync(CancellationToken cancellationToken) => credentials.ReadAsync(cancellationToken);

    /// <summary>Dials with the credential as it is now, for somebody who waits.</summary>
    public async Task<DialedTransport> DialAsync(CancellationToken cancellationToken) =>
        await DialAsync(await ReadCredentialAsync(cancellationToken), DialMode.Brief, among: null, cancellationToken);

    /// <inheritdoc/>
    public async Task<DialedTransport> DialAsync(Credential credential, DialMode mode, int[]? among, CancellationToken cancellationToken)
    {
        among ??= AllFrom(Interlocked.Increment(ref _turn) - 1);
        var turn = (uint)Interlocked.Increment(ref _dials[among[0]]);
        var targets = await ListAsync(among, addresses => addresses[turn % addresses.Length], connector.ConnectTimeout, cancellationToken);
        return await DialAsync(targets, credential, mode, onRefused: null, cancellationToken);
    }

    /// <inheritdoc/>
    public async Task<DialedTransport> RedialAsync(Credential credential, DialWay home, int skipped, DialMode mode, CancellationToken cancellationToken)
    {
        var targets = await ListAsync(AllFrom(home.Server), _ => home.Address, HastyLookUp, cancellationToken);
        var first = skipped % targets.Length;
        bool? isHomeRefused = first == 0 ? false : null;
        var dialed = await DialAsync([.. targets[first..], .. targets[..first]], credential, mode, OnRefused, cancellationToken);
        return dialed with { IsHomeRefused = isHomeRefused };

        // A proxy's refusal says nothing about the server behind it.
        void OnRefused(Target target)
        {
            if (target.Way == home && target.Proxy is null)
                isHomeRefused = true;
        }
    }

    private int[] AllFrom(int first) => [.. Enumerable.Range(0, _servers.Length).Select(i => (int)((uint)(first + i) % _servers.Length))];

    /// <summary>The addresses of the servers, in their order. A name that is slow to resolve holds up no other.</summary>
    private async Task<Target[]> ListAsync(int[] among, Func<IPAddress[], IPAddress> firstOf, TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var over = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var lookUps = new Task<Target[]>[among.Length];
        for (var i = 0; i < lookUps.Length; i++)
            lookUps[i] = ResolveAsync(among[i], firstOf, lookUps.Length > 1 ? HastyLookUp : timeout, over.Token);
        Task all = Task.WhenAll(lookUps);
        await foreach (var ended in Task.WhenEach(lookUps))
        {
            if (ended.IsCompletedSuccessfully)
                break;
        }

        await all.WaitAsync(TcpConnector.AttemptDelay, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await over.CancelAsync();
        await all.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        var targets = new List<Target>();
        foreach (var found in lookUps.Where(static lookUp => lookUp.IsCompletedSuccessfully))
            targets.AddRange(await found);
        return targets.Count > 0 ? [.. targets] : await lookUps[0];
    }

    private async Task<Target[]> ResolveAsync(int index, Func<IPAddress[], IPAddress> firstOf, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var server = _servers[index];
        var proxy = connector.ProxyTo(server);
        try
        {
            var name = _names.GetOrAdd((proxy?.Address ?? server).IdnHost, host => new ResolvedName(host, TimeSpan.Zero, time));
            IPAddress[] addresses = [.. await name.GetAsync(timeout, cancellationToken)];
            // Resolvers shuffle; the same order each time makes the next one another one.
            Array.Sort(addresses, static (a, b) => a.GetAddressBytes().AsSpan().SequenceCompareTo(b.GetAddressBytes()));
            return Array.ConvertAll(AddressOrder.Of(addresses, firstOf(addresses)), address => new Target(new DialWay(index, address), server, proxy));
        }
        catch (SocketException e)
        {
            throw proxy is null
                ? new TunnelException(TunnelError.TransportLost, e.Message, e)
                : DialRefusalException.Create(TunnelError.TransportLost, DialCause.Proxy, $"the proxy {e.Message}");
        }
    }

    private async Task<DialedTransport> DialAsync(
        Target[] targets, Credential credential, DialMode mode, Action<Target>? onRefused, CancellationToken cancellationToken)
    {
        var round = new DialRound(targets.Length, mode, connector.ConnectTimeout, time);
        return await round.RunAsync(
            async (attempt, token) =>
            {
                var (socket, target) = await ConnectAsync(attempt, attempt.Choose(targets), onRefused, token);
                var transport = await UpgradeAsync(socket, target, credential, attempt, round.AnswerTimeout, token);
                credential.Accept();
                return new DialedTransport(transport, credential) { Way = target.Way };
            },
            cancellationToken);
    }

    private async Task<(Socket Socket, Target Target)> ConnectAsync(
        DialRound.Attempt attempt, Target[] targets, Action<Target>? onRefused, CancellationToken cancellationToken)
    {
        try
        {
            var endPoints = Array.ConvertAll(targets, static target => new IPEndPoint(target.Way.Address, (target.Proxy?.Address ?? target.Server).Port));
            Action<Socket>? prepare = Segments.IsSmall(attempt.IsBesideAnother) ? SegmentSize.Limit : null;
            var (socket, index) = await TcpConnector.RaceAsync(
                endPoints, connector.ConnectTimeout, prepare, time, cancellationToken, refused => onRefused?.Invoke(targets[refused]));
            attempt.RecordConnected(index);
            return (socket, targets[index]);
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            var failure = Explain(e, targets, connector.ConnectTimeout);
            throw targets[0].Proxy is null ? failure : DialRefusalException.Create(failure.Error, DialCause.Proxy, failure.Message);
        }
    }

    private async Task<TunnelTransport> UpgradeAsync(
        Socket socket, Target target, Credential credential, DialRound.Attempt attempt, TimeSpan answerTimeout, CancellationToken cancellationToken)
    {
        var connectedAt = time.GetTimestamp();
        using var timeout = new CancellationTokenSource(answerTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        var trace = new HandshakeTrace();
        var mayReduce = target.Server.Scheme == "wss" && !Segments.IsSmall(attempt.IsBesideAnother);
        var losesLargePackets = false;
        Stream? stream = null;
        try
        {
            var opening = connector.OpenAsync(socket, target.Server, target.Proxy, OnAnswer, trace, either.Token);
            losesLargePackets = mayReduce && await HandshakeWatch.LosesLargePacketsAsync(opening, socket, trace, time);
            if (losesLargePackets)
                await either.CancelAsync();
            var connection = await opening;
            stream = connection.Stream;
            _handshakes[target.Way.Server].RecordSuccess();
            await WebSocketUpgrade.UpgradeAsync(
                stream, target.Server, path, credential.Token, either.Token, connection.Certificate, connector.Tls, connector.Advice,
                _hasWorked[target.Way.Server]);
            _hasWorked[target.Way.Server] = true;
            credential.RecordCertificate(target.Way.Server, connection.Certificate);
            return new WebSocketTransport(stream, isClient: true, connection.Remote) { Line = connection.Line, Limit = _messageLimit };
        }
        catch (Exception e)
        {
            if (stream is not null)
                await stream.DisposeAsync();
            cancellationToken.ThrowIfCancellationRequested();
            if (losesLargePackets)
            {
                Segments.Reduce();
                throw Explain(new IOException("the TLS handshake stalled"), [target], answerTimeout, SmallerPackets);
            }

            var advice = _handshakes[target.Way.Server].RecordFailure(trace) is { } text ? $". {text}" : "";
            if (e is TunnelException || !timeout.IsCancellationRequested)
                throw e as TunnelException ?? Explain(e, [target], answerTimeout, advice);
            // A certificate or a token fills a packet too.
            var isReduced = Segments.RecordStall(connectedAt) && SegmentSize.IsSupported;
            throw Explain(new TimeoutException(e.Message, e), [target], answerTimeout, (isReduced ? SmallerPackets : "") + advice);
        }

        // The node has paid for a handshake that it has answered, so that must not run out of time just then.
        void OnAnswer()
        {
            attempt.RecordProgress();
            timeout.CancelAfter(answerTimeout);
        }
    }

    private static TunnelException Explain(Exception e, Target[] targets, TimeSpan timeout, string note = "")
    {
        var (names, places) = (List(static target => target.Name), List(static target => $"{target.Name} at {target.Way.Address}"));
        return new(TunnelError.TransportLost, e switch
        {
            TimeoutException => $"{places} did not respond within {timeout.TotalSeconds:0.#} s{note}",
            AuthenticationException => $"TLS with {places} failed: {e.Message}",
            _ => $"{(targets[0].Proxy is null ? names : places)} cannot be reached: {Cause.Of(e)}{note}",
        }, e);

        string List(Func<Target, string> words) => string.Join(", ", targets.Select(words).Distinct());
    }

    private static Uri Normalize(Uri server) =>
        ServerUrl.TryParse(server.OriginalString, out var url, out var error) ? url : throw new ArgumentException(error, nameof(server));

    private sealed record Target(DialWay Way, Uri Server, HttpProxy? Proxy)
    {
        public string Name => Proxy is null ? Server.Authority : $"{Server.Authority} through the proxy {Proxy}";
    }
}
