using Microsoft.Extensions.Logging;
using Pico.Core.Tasks;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Streams;

namespace Pico.Tunnel.Connections;

/// <summary>
/// Closes a tunnel, once: (1) refuse new streams, and fail the open ones; (2) send GO_AWAY, and close the transport; (3) await both loops, and free
/// their memory; (4) set <see cref="Completion"/>. Owners await that without a time-out, so a step that fails must not skip the later ones.
/// </summary>
internal sealed class TunnelClosing(TunnelConnection tunnel, TunnelTransport transport, Registrations registrations, ILogger logger)
{
    private const string Job = "closing a tunnel";

    private readonly TaskCompletionSource<TunnelEnd> _completion = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TunnelEnd? _end;

    /// <summary>See <see cref="TunnelConnection.Completion"/>.</summary>
    public Task<TunnelEnd> Completion => _completion.Task;

    /// <summary>Why the tunnel ends; null while it does not.</summary>
    public TunnelEnd? End => Volatile.Read(ref _end);

    /// <summary>The loop that sends, once the tunnel has started.</summary>
    public Task Sending { get; set; } = Task.CompletedTask;

    /// <summary>The loop that reads, once the tunnel has started.</summary>
    public Task Reading { get; set; } = Task.CompletedTask;

    /// <summary>The keep-alive's timer, once the tunnel has started.</summary>
    public ITimer? PingTimer { get; set; }

    /// <summary>Begins to close. Only the first call counts. With <paramref name="sayWhy"/>, the peer gets the reason.</summary>
    public void Begin(TunnelEnd end, bool sayWhy)
    {
        if (Interlocked.CompareExchange(ref _end, end, null) is null)
            BackgroundTask.Own(RunAsync(end, sayWhy), Job, this, static closing => closing.Complete());
    }

    private async Task RunAsync(TunnelEnd end, bool sayWhy)
    {
        await BackgroundTask.TryAwaitAsync(CloseInOrderAsync(end, sayWhy), Job);
        tunnel.Sender.Close();
        transport.Abort();
        await Task.WhenAll(Sending, Reading).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing); // 3
        tunnel.Sender.Release();
        await transport.DisposeAsync();
        Complete(); // 4
    }

    private void Complete() => _completion.TrySetResult(End!);

    private async Task CloseInOrderAsync(TunnelEnd end, bool sayWhy)
    {
        tunnel.StopResuming();
        // The steps below can run continuations of the calling loop.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        if (PingTimer is not null)
            await PingTimer.DisposeAsync();
        var isOrderly = end.Error is TunnelError.None or TunnelError.Disposed or TunnelError.Draining or TunnelError.Rebalance;
        FailStreams(end, sayWhy, isOrderly); // 1
        if (!sayWhy)
            return;

        // On a slow network, the last bytes of completed streams may still be in transit.
        var patience = isOrderly ? tunnel.Options.FlushTimeout : tunnel.Options.CloseTimeout;
        await Sending.WaitAsync(patience, tunnel.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing); // 2
        if (Sending.IsCompleted)
            await transport.CloseAsync(tunnel.Options.CloseTimeout);
    }

    private void FailStreams(TunnelEnd end, bool sayWhy, bool isOrderly)
    {
        TunnelLog.ReportEnd(logger, tunnel.Remote.Name, tunnel.RemoteAddress, end, isOrderly);
        tunnel.Credit.Budget.Leave(tunnel.Credit);
        tunnel.MarkUndelivered();
        var error = tunnel.BreaksStreamsWith;
        var streams = tunnel.Streams.BreakAll(end, error);
        try
        {
            lock (tunnel.Sender.Gate)
            {
                registrations.Fail(new TunnelException(end.Error, end.Message));
                if (sayWhy) // this may need a new block
                    tunnel.AppendGoAway(end.Error == TunnelError.Disposed ? TunnelError.None : end.Error, end.Message);
            }
        }
        finally
        {
            tunnel.Sender.Close();
            foreach (var stream in streams)
                StreamTable.FailStream(stream, error, $"the tunnel closed: {end.Message}", isPeers: true);
        }
    }
}
