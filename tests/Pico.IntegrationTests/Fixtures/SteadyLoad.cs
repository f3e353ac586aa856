using System.Collections.Concurrent;

namespace Pico.IntegrationTests.Fixtures;

/// <summary>Starts requests at a fixed rate, without waiting for earlier ones, up to a number of open ones. Counts them and keeps every failure.</summary>
internal sealed class SteadyLoad : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _running = [];
    private readonly Task _starting;
    private int _count;

    private SteadyLoad(int perSecond, Func<int, Task> request, int maxOpen) => _starting = RunAsync(perSecond, request, maxOpen);

    /// <summary>Why requests failed.</summary>
    public ConcurrentQueue<string> Failures { get; } = [];

    /// <summary>How many requests were started.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <summary>How long it has run, once stopped.</summary>
    public TimeSpan Duration { get; private set; }

    /// <summary>Starts it.</summary>
    /// <param name="perSecond">The rate.</param>
    /// <param name="request">Gets the request's number, from 0.</param>
    /// <param name="maxOpen">
    /// While so many requests are open, those that are due are left out. A high rate needs this on a busy machine: each late request takes a new
    /// connection, which makes the next one later, until no test of the process gets an answer.
    /// </param>
    public static SteadyLoad Start(int perSecond, Func<int, Task> request, int maxOpen = int.MaxValue) => new(perSecond, request, maxOpen);

    /// <summary>Starts no more, and waits until the last request has ended. Idempotent.</summary>
    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        await _starting;
        await Task.WhenAll(_running);
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _stop.Dispose();
    }

    private async Task RunAsync(int perSecond, Func<int, Task> request, int maxOpen)
    {
        var start = TimeProvider.System.GetTimestamp();
        var turn = 0;
        while (!_stop.IsCancellationRequested)
        {
            _running.RemoveAll(r => r.IsCompleted);
            // What a busy machine made late is caught up, as far as there is room.
            for (var due = (int)(TimeProvider.System.GetElapsedTime(start).TotalSeconds * perSecond); turn < due; turn++)
            {
                if (_running.Count < maxOpen)
                    _running.Add(TryAsync(request, Interlocked.Increment(ref _count) - 1));
            }

            await Task.Delay(TimeSpan.FromMilliseconds(5), TimeProvider.System, CancellationToken.None);
        }

        Duration = TimeProvider.System.GetElapsedTime(start);
    }

    private async Task TryAsync(Func<int, Task> request, int number)
    {
        await Task.Yield();
        try
        {
            await request(number);
        }
        catch (Exception e)
        {
            Failures.Enqueue(e.ToString());
        }
    }
}
