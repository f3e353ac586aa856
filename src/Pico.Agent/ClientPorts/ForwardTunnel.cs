using Microsoft.Extensions.Logging;
using Pico.Agent.Dialing;
using Pico.Options;
using Pico.Options.Net;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.ClientPorts;

/// <summary>The one tunnel of a port forwarder, opened on demand. One that the server asks to leave serves its streams to their end.</summary>
internal sealed partial class ForwardTunnel(ITunnelDialer dialer, TimeProvider time, ILogger logger) : ITunnelHandler, IAsyncDisposable
{
    private const int ProbeBytes = 4 * 1024;

    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(4);

    private readonly TunnelOptions _options = DialedTunnels.CreateOptions();
    private readonly string _id = Guid.NewGuid().ToString("N");

    // Held while connecting, so that many connections at once cause one tunnel.
    private readonly SemaphoreSlim _connecting = new(1);
    private volatile TunnelConnection? _tunnel;

    // Guarded by _connecting.
    private (long At, Exception? Failure) _last;

    /// <summary>Opens a stream; throws <see cref="StreamException"/> or <see cref="TunnelException"/> with the reason.</summary>
    public async Task<TunnelStream> OpenAsync(StreamOpen open, CancellationToken cancellationToken)
    {
        try
        {
            return await OpenOnceAsync(open, cancellationToken);
        }
        catch (StreamException e) when (e.Error is StreamError.TunnelLost or StreamError.Draining)
        {
            // The tunnel went just then, and nothing was sent: once more.
            return await OpenOnceAsync(open, cancellationToken);
        }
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
        var tunnel = _tunnel is { IsOpen: true } opened ? opened : await ConnectAsync(cancellationToken);
        if (open.Destination is not null && !tunnel.Remote.TakesDestinations)
        {
            var software = PrintableText.Of(tunnel.Remote.Software);
            throw new TunnelException(TunnelError.VersionMismatch, $"the server ({software}) is too old for a destination; upgrade it to 0.4.0 or later");
        }

        return await tunnel.OpenAsync(open, cancellationToken);
    }

    private async Task<TunnelConnection> ConnectAsync(CancellationToken cancellationToken)
    {
        var asked = time.GetTimestamp();
        await _connecting.WaitAsync(cancellationToken);
        try
        {
            if (_tunnel is { IsOpen: true } opened)
                return opened;
            // Callers that waited for the same attempt share its failure instead of retrying in turn.
            if (_last.Failure is { } failure && _last.At >= asked)
                throw new TunnelException((failure as TunnelException)?.Error ?? TunnelError.TransportLost, Cause.Of(failure), failure);
            var former = _tunnel;
            _tunnel = await DialAsync(cancellationToken);
            // Close the old tunnel here: one that ran out of stream IDs has received no GO_AWAY.
            if (former is not null)
                _ = CloseWhenIdleAsync(former);
            return _tunnel;
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            _last = (time.GetTimestamp(), e);
            throw;
        }
        finally
        {
            _connecting.Release();
        }
    }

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
        var (transport, _) = await dialer.DialAsync(await dialer.ReadCredentialAsync(cancellationToken), DialMode.Brief, cancellationToken);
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
}
