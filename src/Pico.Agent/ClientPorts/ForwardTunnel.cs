using Microsoft.Extensions.Logging;
using Pico.Agent.Dialing;
using Pico.Agent.Net;
using Pico.Options;
using Pico.Options.Net;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.ClientPorts;

/// <summary>
/// The one tunnel of a port forwarder. It is dialled only for a connection that waits, and all that wait share one dial. A connection needs a dial if:
/// <code>
///   1 there is no tunnel, or it takes no new streams
///   2 the tunnel is silent. If it is heard before the dial has won, it stays. Otherwise the opens that wait there are repeated
///   3 the token has changed. If that dial fails, the connection takes the old tunnel, and a later one tries again
/// </code>
/// A tunnel that is replaced serves its streams to their end.
/// </summary>
internal sealed partial class ForwardTunnel(ITunnelDialer dialer, TimeProvider time, ILogger logger) : ITunnelHandler, IAsyncDisposable
{
    private const int MaxOpens = 3;

    /// <summary>How long a connection that has a tunnel waits for a token file that hangs, or for a dial that has failed before.</summary>
    private static readonly TimeSpan LongestDelay = TimeSpan.FromSeconds(2);

    private readonly SharedDialer _dialer = new(dialer, DialRule.Default, Random.Shared.NextDouble, time);
    private readonly TunnelHello _hello = new() { Id = Guid.NewGuid().ToString("N"), Name = Environment.MachineName, Software = UserAgent.Value };
    private readonly CancellationTokenSource _over = new();
    private readonly ChangeSignal _silenceChanged = new();
    private readonly RepeatedMessage _said = new(time);

    // Written by the one dial that runs.
    private volatile HeldTunnel? _held;
    private volatile FailedDial? _failed;

    // Guarded by _lock: the last dial, the last look at the token, and the same with a time-out.
    private readonly Lock _lock = new();
    private Task<FailedDial?>? _dialing;
    private Task<Credential>? _read;
    private Task<Credential>? _readInTime;

    /// <summary>Raised by a timer when a tunnel has left a probe unanswered, also one that only finishes its streams.</summary>
    public event Action<TunnelConnection>? FellSilent;

    /// <summary>What holds for its tunnels.</summary>
    public TunnelOptions Options { get; } = DialedTunnels.CreateOptions() with { Timers = TimerThread.For(time) };

    /// <summary>How long dials are repeated for a new connection while no server takes the tunnel. Default: one dial.</summary>
    public TimeSpan Patience { get; init; }

    /// <summary>Why the last dial has failed; null if it has not, or if a tunnel serves all the same.</summary>
    public Exception? Trouble => _held is { Answers: true } ? null : _failed?.Failure;

    /// <summary>
    /// Opens a stream; throws <see cref="StreamException"/> or <see cref="TunnelException"/> with the reason.
    /// An open that nobody has answered is safe to repeat: at worst, the service sees a connection that ends without a byte.
    /// </summary>
    public async Task<TunnelStream> OpenAsync(StreamOpen open, TimeSpan patience, CancellationToken cancellationToken)
    {
        var failures = 0;
        while (true)
        {
            try
            {
                if (await TryOpenAsync(await GetAsync(patience, cancellationToken), open, patience, cancellationToken) is { } stream)
                    return stream;
            }
            catch (StreamException e) when (++failures < MaxOpens && e.Error is (StreamError.TunnelLost or StreamError.Draining))
            {
                // The tunnel went just then: once more.
            }
        }
    }

    /// <summary>The tunnel for the next stream. A token that has changed gets a new one, so that no stream is opened with a token about to expire.</summary>
    public async Task<TunnelConnection> GetAsync(TimeSpan patience, CancellationToken cancellationToken)
    {
        var asked = time.GetTimestamp();
        if (_held is { Answers: true })
            await RenewAsync(cancellationToken); // 3
        // The signal is taken before the state is read, so that none is missed.
        for (var changed = _silenceChanged.Next; _held is not { Answers: true }; changed = _silenceChanged.Next) // 1, 2
        {
            var dialing = JoinDial(credential: null);
            if (await Task.WhenAny(dialing, changed).WaitAsync(cancellationToken) != dialing)
                continue;
            if (await dialing is not { } failed)
                break;
            // A silent tunnel may come back, until its keep-alive ends it.
            if (_held is { Tunnel.IsOpen: true } silent)
                await Task.WhenAny(failed.Pause, changed, silent.Tunnel.Completion).WaitAsync(cancellationToken);
            else if (!failed.MayPass || time.GetElapsedTime(asked) >= patience)
                throw new TunnelException((failed.Failure as TunnelException)?.Error ?? TunnelError.TransportLost, Cause.Of(failed.Failure), failed.Failure);
        }

        return _held!.Tunnel;
    }

    /// <summary>Closes the tunnel, if there is one.</summary>
    public ValueTask CloseAsync() => _held?.Tunnel.CloseAsync(TunnelError.None, "the forwarder stops") ?? ValueTask.CompletedTask;

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _over.CancelAsync();
        await (Volatile.Read(ref _dialing) ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_held is { } held)
            await held.Tunnel.DisposeAsync();
        _over.Dispose();
    }

    /// <inheritdoc/>
    public void OnOpen(TunnelStream stream, StreamOpen open) => stream.Refuse(StreamError.UnknownEndpoint, "a forwarder serves no endpoint");

    /// <inheritdoc/>
    public void OnRegister(TunnelConnection tunnel, Registration registration) =>
        tunnel.AnswerRegistration(registration.Id, "a forwarder takes no registrations");

    /// <inheritdoc/>
    public void OnDeregister(TunnelConnection tunnel, uint registrationId)
    {
        // Nothing was ever registered by the server.
    }

    /// <inheritdoc/>
    public void OnGoAway(TunnelConnection tunnel, TunnelError reason, string message) => _ = CloseWhenIdleAsync(tunnel);

    /// <inheritdoc/>
    public void OnSilenceChanged(TunnelConnection tunnel, bool isSilent)
    {
        if (isSilent && _said.ShouldSay("silent"))
            LogSilent(tunnel.Remote.Id, tunnel.RemoteAddress);
        _silenceChanged.Raise();
        if (isSilent)
            FellSilent?.Invoke(tunnel);
    }

    /// <summary>Null if <paramref name="tunnel"/> has fallen silent, and another has taken its place.</summary>
    private async Task<TunnelStream?> TryOpenAsync(TunnelConnection tunnel, StreamOpen open, TimeSpan patience, CancellationToken cancellationToken)
    {
        if (open.Destination is not null && !tunnel.Remote.TakesDestinations)
        {
            var software = PrintableText.Of(tunnel.Remote.Software);
            throw new TunnelException(TunnelError.VersionMismatch, $"the server ({software}) is too old for a destination; upgrade it to 0.4.0 or later");
        }

        if (open.Session is { IsResume: true } && !tunnel.Remote.KnowsSessions)
            throw new TunnelException(TunnelError.VersionMismatch, $"the server {PrintableText.Of(tunnel.Remote.Id)} is too old for sessions");

        using var abandon = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var opening = tunnel.OpenAsync(open, abandon.Token).AsTask();
        Task<TunnelConnection>? next = null;
        for (var changed = _silenceChanged.Next; !opening.IsCompleted; changed = _silenceChanged.Next)
        {
            next = tunnel.IsSilent ? GetAsync(patience, abandon.Token) : null; // 2
            await Task.WhenAny(opening, next ?? changed);
            if (next is { IsCompleted: true } && (!next.IsCompletedSuccessfully || await next != tunnel))
                break;
        }

        if (next is not null) // cancelling changes the thread
            await abandon.CancelAsync();
        try
        {
            return await opening;
        }
        catch (OperationCanceledException) when (next is not null && !cancellationToken.IsCancellationRequested)
        {
            await next; // it says why there is no other
            return null;
        }
    }

    private async Task RenewAsync(CancellationToken cancellationToken)
    {
        // Twice, since a dial that is under way may have an older token.
        for (var dials = 0; dials < 2 && await ReadCredentialAsync(cancellationToken) is { } credential && credential != _held!.Credential; dials++)
        {
            var failed = _failed is { } last && last.Credential == credential ? last : null;
            if (failed is { Pause.IsCompleted: false })
                return;
            Task dialing = JoinDial(credential);
            await dialing.WaitAsync(failed is null ? Timeout.InfiniteTimeSpan : LongestDelay, time, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
            if (!dialing.IsCompleted || _failed?.Credential == credential)
                return;
        }
    }

    /// <summary>Null if the file has no token, or hangs. The tunnel that is open then serves on.</summary>
    private async Task<Credential?> ReadCredentialAsync(CancellationToken cancellationToken)
    {
        Task<Credential> inTime;
        lock (_lock)
        {
            // A named pipe or a mount that hangs holds one thread, and delays only the first connections.
            if (_read is not { IsCompleted: false })
            {
                _read = _dialer.ReadCredentialAsync(CancellationToken.None);
                _readInTime = _read.WaitAsync(LongestDelay, time, CancellationToken.None);
            }

            inTime = _readInTime!;
        }

        try
        {
            return await inTime.WaitAsync(cancellationToken);
        }
        catch (Exception e) when (e is TunnelException or TimeoutException)
        {
            return null;
        }
    }

    /// <summary>The dial that is under way, or a new one. It gives null if <see cref="_held"/> is a tunnel that answers.</summary>
    private Task<FailedDial?> JoinDial(Credential? credential)
    {
        lock (_lock)
            return _dialing is { IsCompleted: false } running ? running : _dialing = Task.Run(() => DialAsync(credential, _over.Token), CancellationToken.None);
    }

    private async Task<FailedDial?> DialAsync(Credential? credential, CancellationToken over)
    {
        var earlier = _failed;
        try
        {
            // Whoever has mended a token or a certificate expects the next connection to work at once.
            if (credential is null && earlier is { MayPass: true })
                await earlier.Pause;
            // The caller may have seen the tunnel before the last dial replaced it.
            if (_held is { Answers: true } held && (credential is null || credential == held.Credential))
                return null;
            credential ??= await _dialer.ReadCredentialAsync(over);
            Hold(new HeldTunnel(await ConnectAsync(credential, over), credential));
            return _failed = null;
        }
        catch (Exception failure) when (!over.IsCancellationRequested)
        {
            var (count, isRenewal) = ((earlier?.Count ?? 0) + 1, _held is { Answers: true });
            if (isRenewal && Cause.Of(failure) is var cause && _said.ShouldSay(cause))
                LogNotRenewed(cause);
            var setback = DialRule.FindRejection(failure, credential) ?? (isRenewal ? Setback.NoTunnel : _dialer.IsFailing ? Setback.NoNode : Setback.NotTaken);
            return _failed = new FailedDial(failure, credential, count, _dialer.Plan(setback, count, isHurried: static () => true).WaitAsync(over));
        }
    }

    private void Hold(HeldTunnel dialed)
    {
        var former = _held;
        // A server that was only slow keeps its tunnel, and the opens that wait there.
        var isNeedless = former is { Answers: true } && former.Credential == dialed.Credential;
        if (!isNeedless)
            _held = dialed;
        if ((isNeedless ? dialed : former) is { } left)
            _ = CloseWhenIdleAsync(left.Tunnel);
    }

    /// <summary>This tunnel cannot resume, so a path that drops large packets must be found before a stream stalls on it.</summary>
    private async Task<TunnelConnection> ConnectAsync(Credential credential, CancellationToken over)
    {
        while (true)
        {
            var (transport, _) = await _dialer.DialAsync(credential, DialMode.Urgent, among: null, over);
            var tunnel = await TunnelConnection.ConnectAsync(transport, _hello, this, Options, time, logger, over);
            if (await PacketProbe.TryStartAsync(tunnel, _dialer.Segments, time, over))
                return tunnel;
            LogLargePackets(tunnel.RemoteAddress, SegmentSize.Small);
        }
    }

    /// <summary>The server closes what takes it too long.</summary>
    private static async Task CloseWhenIdleAsync(TunnelConnection tunnel)
    {
        await Task.WhenAny(tunnel.WhenIdleAsync(CancellationToken.None), tunnel.Completion);
        await tunnel.DisposeAsync();
    }

    [LoggerMessage(3246, LogLevel.Warning,
        "{Address} answered the handshake, but no large message. The path may drop large packets (MTU). New connections use segments of {Size} bytes.")]
    private partial void LogLargePackets(string address, int size);

    [LoggerMessage(3606, LogLevel.Warning, "No tunnel opens with the new token yet, so connections use the previous one while it lasts: {Reason}")]
    private partial void LogNotRenewed(string reason);

    [LoggerMessage(3620, LogLevel.Information, "The server {Server} at {Address} is silent. Connections that need it dial beside its tunnel")]
    private partial void LogSilent(string server, string address);

    private sealed record HeldTunnel(TunnelConnection Tunnel, Credential Credential)
    {
        public bool Answers => Tunnel is { IsOpen: true, IsSilent: false };
    }

    /// <param name="Failure">Why it has failed.</param>
    /// <param name="Credential">What it has shown; null if there was none to read.</param>
    /// <param name="Count">How many dials have failed in a row.</param>
    /// <param name="Pause">Completes when the next one is due.</param>
    private sealed record FailedDial(Exception Failure, Credential? Credential, int Count, Task Pause)
    {
        /// <summary>In a roll, a Service leads to servers that drain or are gone for a moment. A refused token or certificate stays refused.</summary>
        public bool MayPass =>
            Failure is TunnelException { Error: TunnelError.TransportLost or TunnelError.Draining or TunnelError.HandshakeTimeout }
            && Failure.InnerException is not TlsException { Fault: not TlsFault.Handshake };
    }
}
