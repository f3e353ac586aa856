using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Delivery;

/// <summary>Asks a program for its health five times a second, and records each answer. So the checks know when it really ran.</summary>
internal sealed class PulseMonitor : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    private readonly CancellationTokenSource _stop = new();
    private readonly Task _asking;

    /// <summary>Starts to ask. <paramref name="findAdmin"/> gives the program's admin port, which changes when an agent restarts.</summary>
    public PulseMonitor(string program, Func<Uri> findAdmin, History history) => _asking = AskAsync(program, findAdmin, history, _stop.Token);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _asking;
        _stop.Dispose();
    }

    private static async Task AskAsync(string program, Func<Uri> findAdmin, History history, CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            var askedAt = history.ReadClock();
            if (await IsHealthyAsync(findAdmin(), cancellationToken))
                history.Record(new Pulse(program, askedAt));
            await Task.Delay(Interval, TimeProvider.System, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static async Task<bool> IsHealthyAsync(Uri admin, CancellationToken cancellationToken)
    {
        // A program that is killed while it is asked can fail the request in many ways. Each is a missing pulse.
        var asking = Readiness.IsOkAsync(new(admin, "/health"), cancellationToken);
        await ((Task)asking).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return asking.IsCompletedSuccessfully && await asking;
    }
}
