using Microsoft.Extensions.Logging;
using Pico.Agent.Dialing;
using Pico.Agent.Net;
using Pico.Options;
using Pico.Options.Net;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.ClientPorts;

/// <summary>The one tunnel of a port forwarder, opened on demand. One that the server asks to leave serves its streams to their end.</summary>
internal sealed partial class ForwardTunnel(ITunnelDialer dialer, TimeProvider time, ILogger logger) : ITunnelHandler, IAsyncDisposable
{
    private const int ProbeBytes = 4 * 1024;
    private const int MaxOpens = 3;

    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(2);
    private static readonly DialRule Rule = new(DialRule.FirstPause, TimeSpan.FromSeconds(1));

    private readonly TunnelOptions _options = DialedTunnels.CreateOptions();
    private readonly string _id = Guid.NewGuid().ToString("N");

    // Held while connecting, so that many connections at once cause one tunnel.
    private readonly SemaphoreSlim _connecting = new(1);
    private volatile TunnelConnection? _tunnel;

    // The token that was dialled with last. Written while connecting, as is the next.
    private volatile Credential? _credential;
    private volatile Exception? _trouble;

    // The last look at the token, and the same with a time-out. Guarded by _reading.
    private readonly Lock _reading = new();
    private Task<Credential>? _read;
    private Task<Credential>? _readInTime;

    // Guarded by _connecting.
    private (long At, Exception? Failure) _last;

    /// <summary>How long dials are repeated for a stream while no server takes the tunnel. Default: one dial.</summary>
    public TimeSpan Patience { get; init; }

    /// <summary>Why the last dial has failed; null if it has not.</summary>
    public Exception? Trouble => _trouble;

    /// <summary>Opens a stream; throws <see cref="StreamException"/> or <see cref="TunnelException"/> with the reason.</summary>
    public async Task<TunnelStream> OpenAsync(StreamOpen open, CancellationToken cancellationToken)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await OpenOnceAsync(open, cancellationToken);
            }
            catch (StreamException e) when (attempt < MaxOpens && e.Error is (StreamError.TunnelLost or StreamError.Draining))
            {
                // The tunnel went just then, and nothing was sent: once more.
            }
        }
    }

    /// <summary>The tunnel for the next stream. A token that has changed gets a new one, so that no stream is opened with a token about to expire.</summary>
    public async Task<TunnelConnection> GetAsync(TimeSpan patience, CancellationToken cancellationToken)
    {
        var (seen, known) = (_tunnel, _credential);
        var isCurrent = seen is { IsOpen: true } && !await IsReplacedAsync(known, cancellationToken);
        return isCurrent ? seen! : await ConnectAsync(seen, known, patience, cancellationToken);
    }

    /// <summary>Closes the tunnel, if there is one.</summary>
    public ValueTask CloseAsync() => _tunnel?.CloseAsync(TunnelError.None, "the forwarder stops") ?? ValueTask.CompletedTask;

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (_tunnel is { } tunnel)
            await tunnel.DisposeAsync();
        _connecting.Dispose();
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

    private async ValueTask<TunnelStream> OpenOnceAsync(StreamOpen open, CancellationToken cancellationToken)
    {
        var tunnel = await GetAsync(Patience, cancellationToken);
        if (open.Destination is not null && !tunnel.Remote.TakesDestinations)
        {
            var software = PrintableText.Of(tunnel.Remote.Software);
            throw new TunnelException(TunnelError.VersionMismatch, $"the server ({software}) is too old for a destination; upgrade it to 0.4.0 or later");
        }

        return await tunnel.OpenAsync(open, cancellationToken);
    }

    private async Task<bool> IsReplacedAsync(Credential? known, CancellationToken cancellationToken)
    {
        Task<Credential> inTime;
        lock (_reading)
        {
            // A named pipe or a mount that hangs holds one thread, and delays only the first connections.
            if (_read is not { IsCompleted: false })
            {
                _read = dialer.ReadCredentialAsync(CancellationToken.None);
                _readInTime = _read.WaitAsync(ReadTimeout, time, CancellationToken.None);
            }

            inTime = _readInTime!;
        }

        try
        {
            return await inTime.WaitAsync(cancellationToken) != known;
        }
        catch (Exception e) when (e is TunnelException or TimeoutException)
        {
            return false; // the tunnel that is open serves on
        }
    }

    private async Task<TunnelConnection> ConnectAsync(TunnelConnection? seen, Credential? known, TimeSpan patience, CancellationToken cancellationToken)
    {
        var asked = time.GetTimestamp();
        await _connecting.WaitAsync(cancellationToken);
        try
        {
            var former = _tunnel;
            var isRenewed = former != seen || _credential != known;
            if (former is { IsOpen: true } && isRenewed)
                return former;
            // Callers that waited for the same attempt share its failure instead of retrying in turn.
            if (_last.Failure is { } failure && _last.At >= asked && !MayRepeat(failure, asked, patience))
                throw new TunnelException((failure as TunnelException)?.Error ?? TunnelError.TransportLost, Cause.Of(failure), failure);
            var tunnel = _tunnel = await DialUntilAsync(asked, patience, cancellationToken);
            // Close the old tunnel here: one that ran out of stream IDs, or has an older token, has received no GO_AWAY.
            if (former is not null && former != tunnel)
                _ = CloseWhenIdleAsync(former);
            return tunnel;
        }
        finally
        {
            _connecting.Release();
        }
    }

    private async Task<TunnelConnection> DialUntilAsync(long asked, TimeSpan patience, CancellationToken cancellationToken)
    {
        for (var count = 1; ; count++)
        {
            try
            {
                var tunnel = await DialAsync(cancellationToken);
                _trouble = null;
                return tunnel;
            }
            catch (Exception e) when (!cancellationToken.IsCancellationRequested)
            {
                if (_tunnel is { IsOpen: true } former)
                {
                    var cause = Cause.Of(e);
                    LogNotRenewed(cause);
                    return former;
                }

                (_trouble, _last) = (e, (time.GetTimestamp(), e));
                if (!MayRepeat(e, asked, patience))
                    throw;
                await Task.Delay(Rule.Pause(Setback.NoTunnel, count, elapsed: default, isHurried: false, Random.Shared.NextDouble()), time, cancellationToken);
            }
        }
    }

    // In a roll, a Service leads to servers that drain or are gone for a moment. A refused token or certificate stays refused.
    private bool MayRepeat(Exception failure, long asked, TimeSpan patience) =>
        time.GetElapsedTime(asked) < patience
        && failure is TunnelException { Error: TunnelError.TransportLost or TunnelError.Draining or TunnelError.HandshakeTimeout }
        && failure.InnerException is not TlsException { Fault: not TlsFault.Handshake };

    /// <summary>This tunnel cannot resume, so a path that drops large packets must be found before a stream stalls on it.</summary>
    private async Task<TunnelConnection> DialAsync(CancellationToken cancellationToken)
    {
        var tunnel = await HandshakeAsync(cancellationToken);
        if (!SegmentSize.IsSupported || dialer.Segments.IsSmall(isBesideAnother: false))
        {
            tunnel.Start();
            return tunnel;
        }

        var probe = PacketProbe.StartAsync(tunnel, ProbeBytes, CancellationToken.None);
        await probe.WaitAsync(ProbeTimeout, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (probe.IsCompleted || cancellationToken.IsCancellationRequested)
            return tunnel; // if it has ended, the open says why

        _ = tunnel.CloseAsync(TunnelError.None, "large packets do not pass").AsTask();
        dialer.Segments.Reduce();
        LogLargePackets(tunnel.RemoteAddress, SegmentSize.Small);
        return await DialAsync(cancellationToken);
    }

    private async Task<TunnelConnection> HandshakeAsync(CancellationToken cancellationToken)
    {
        var credential = _credential = await dialer.ReadCredentialAsync(cancellationToken);
        var (transport, _) = await dialer.DialAsync(credential, DialMode.Brief, cancellationToken);
        var hello = new TunnelHello { Id = _id, Name = Environment.MachineName, Software = UserAgent.Value };
        return await TunnelConnection.ConnectAsync(transport, hello, this, _options, time, logger, cancellationToken);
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

    [LoggerMessage(3606, LogLevel.Warning, "No tunnel opens with the new token, so connections use the previous one while it lasts: {Reason}")]
    private partial void LogNotRenewed(string reason);
}
