namespace Pico.Core.Tasks;

/// <summary>
/// Work that the whole process depends on. If it fails, that is logged, and it starts again after a pause.
/// The process does not end, since all servers read the same input, and would end together.
/// </summary>
public sealed class ProcessLoop
{
    /// <summary>A loop that has failed again and again for this long makes the process unhealthy.</summary>
    public static readonly TimeSpan UnhealthyAfter = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(15);

    /// <summary>A loop has recovered once it has run for this long.</summary>
    private static readonly TimeSpan RecoveredAfter = TimeSpan.FromMinutes(1);

    // The lock guards the set, and the loops' times.
    private static readonly Lock Gate = new();
    private static readonly HashSet<ProcessLoop> Restarted = [];

    private readonly string _job;
    private readonly TimeProvider _time;
    private TimeSpan _pause;
    private long _firstFailure;
    private long? _lastFailure;

    private ProcessLoop(string job, TimeProvider time) => (_job, _time) = (job, time);

    private bool IsFailing => _lastFailure is { } last && _time.GetElapsedTime(last) < _pause + RecoveredAfter;

    private bool IsUnhealthy => IsFailing && _time.GetElapsedTime(_firstFailure, _lastFailure!.Value) >= UnhealthyAfter;

    /// <summary>The answer of a failing <c>/health</c>, which names the loops. Null while the process is healthy.</summary>
    public static string? FindProblem()
    {
        string[] jobs;
        lock (Gate)
            jobs = [.. Restarted.Where(static loop => loop.IsUnhealthy).Select(static loop => loop._job).Distinct()];
        return jobs.Length == 0
            ? null
            : $"An internal error has recurred for {UnhealthyAfter.TotalMinutes} minutes while {string.Join(", and while ", jobs)}. See the log.";
    }

    /// <summary>As <see cref="RunAsync"/>, for a caller that does not wait for the loop's end.</summary>
    public static void Start(string job, Func<Task> run, TimeProvider time, CancellationToken stop) =>
        BackgroundTask.Watch(RunAsync(job, run, time, stop), job);

    /// <summary>Calls <paramref name="run"/> until it returns, or <paramref name="stop"/> is cancelled. Never throws.</summary>
    /// <param name="job">What it does, such as <c>accepting clients</c>.</param>
    /// <param name="run">The work. It must be safe to call again after it has thrown.</param>
    /// <param name="time">The clock.</param>
    /// <param name="stop">Ends the restarts. The work has to watch it too.</param>
    public static Task RunAsync(string job, Func<Task> run, TimeProvider time, CancellationToken stop) => new ProcessLoop(job, time).RepeatAsync(run, stop);

    private async Task RepeatAsync(Func<Task> run, CancellationToken stop)
    {
        while (true)
        {
            try
            {
                if (_lastFailure is not null)
                    await PauseAsync(stop);
                await run();
                break;
            }
            catch (Exception) when (stop.IsCancellationRequested)
            {
                break;
            }
            catch (Exception failure)
            {
                RecordFailure();
                TaskLog.Report(_job, failure, _pause);
            }
        }

        lock (Gate)
            Restarted.Remove(this);
    }

    // It allocates nothing, since the failure may be a lack of memory.
    private void RecordFailure()
    {
        lock (Gate)
        {
            var now = _time.GetTimestamp();
            if (!IsFailing)
                (_firstFailure, _pause) = (now, FirstPause / 2);
            _pause = 2 * _pause < LongestPause ? 2 * _pause : LongestPause;
            _lastFailure = now;
        }
    }

    private Task PauseAsync(CancellationToken stop)
    {
        lock (Gate)
            Restarted.Add(this);
        return Task.Delay(_pause, _time, stop);
    }
}
