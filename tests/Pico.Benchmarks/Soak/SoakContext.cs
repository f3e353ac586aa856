using System.Net.Sockets;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks.Soak;

/// <summary>What all parts of a run share: its files, its time-outs, and its first failure, which stops all of them.</summary>
internal sealed class SoakContext(TargetContext target, CancellationToken cancellationToken) : IAsyncDisposable
{
    /// <summary>How long one step may take, on a machine that has other work too.</summary>
    public static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(90);

    private readonly CancellationTokenSource _stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
    private readonly DisposableStack _owned = new();
    private Exception? _failure;

    /// <summary>The workspace and the port of the HTTP service.</summary>
    public TargetContext Target => target;

    /// <summary>The programs under test.</summary>
    public PicoExecutables Pico => target.Pico!;

    /// <summary>The clock.</summary>
    public TimeProvider Time => target.Time;

    /// <summary>Cancelled at the first failure.</summary>
    public CancellationToken Stopping => _stop.Token;

    /// <summary>The first failure in <see cref="RunTogetherAsync"/>. Later ones are only its consequences.</summary>
    public Exception? Failure => Volatile.Read(ref _failure);

    /// <summary>The folder with the programs' logs, which outlasts the run.</summary>
    public string Logs { get; } = Directory.CreateDirectory(Path.Combine(target.Workspace.Artifacts, "soak")).FullName;

    /// <summary>Pico's programs.</summary>
    public IEnumerable<SoakProgram> Programs => _owned.Parts.OfType<SoakProgram>();

    /// <summary>True for a refusal or a cut. A wrong byte is a <see cref="BenchmarkException"/>, and is never tolerated.</summary>
    public static bool IsLoss(Exception failure) => failure is IOException or SocketException or HttpRequestException;

    /// <summary>Disposes of <paramref name="part"/> at the end of the run. Only for the set-up.</summary>
    public T Own<T>(T part)
        where T : IAsyncDisposable => _owned.Add(part);

    /// <summary>The path of a temporary file. Each has its own folder, since Pico reads some files again whenever their folder changes.</summary>
    public string PathOf(string name) => Path.Combine(Directory.CreateDirectory(Path.Combine(target.Workspace.Temporary, $"{name}.d")).FullName, name);

    /// <summary>Replaces a temporary file atomically, and gives its path. It is dated back, because Pico waits for a fresh file to be finished.</summary>
    public string Write(string name, string text)
    {
        var path = PathOf(name);
        File.WriteAllText($"{path}.new", text);
        File.SetLastWriteTimeUtc($"{path}.new", Time.GetUtcNow().UtcDateTime.AddSeconds(-2));
        File.Move($"{path}.new", path, overwrite: true);
        return path;
    }

    /// <summary>Waits, unless the run stops.</summary>
    public Task DelayAsync(TimeSpan delay) => Task.Delay(delay, Time, Stopping);

    /// <summary>Runs a step that must succeed in time. <paramref name="what"/> is the subject of the sentence that reports its failure.</summary>
    public async Task RunStepAsync(string what, Func<CancellationToken, Task> step)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(Stopping);
        deadline.CancelAfter(StepTimeout);
        try
        {
            await step(deadline.Token);
        }
        catch (Exception failure) when (!Stopping.IsCancellationRequested && (IsLoss(failure) || failure is OperationCanceledException))
        {
            var outcome = deadline.IsCancellationRequested ? $"took over {StepTimeout.TotalSeconds} s." : $"failed: {failure.GetBaseException().Message}";
            throw new BenchmarkException($"{what} {outcome}");
        }
    }

    /// <summary>Polls at growing intervals until <paramref name="findProblem"/> gives null. Throws with the last problem after the time-out.</summary>
    public async Task PollAsync(Func<Task<string?>> findProblem, TimeSpan? timeout = null)
    {
        var start = Time.GetTimestamp();
        while (await findProblem() is { } problem)
        {
            var waited = Time.GetElapsedTime(start);
            if (waited > (timeout ?? StepTimeout))
                throw new BenchmarkException($"{problem} This has lasted for {waited.TotalSeconds:0} s.");
            await DelayAsync(TimeSpan.FromMilliseconds(100) + (waited / 16));
        }
    }

    /// <summary>Waits for all of <paramref name="tasks"/>. The first that fails stops the run.</summary>
    public Task RunTogetherAsync(params IEnumerable<Task> tasks) => Task.WhenAll(tasks.Select(ObserveAsync));

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _owned.DisposeAsync();
        _stop.Dispose();
    }

    private async Task ObserveAsync(Task task)
    {
        try
        {
            await task;
        }
        catch (Exception failure) when (!Stopping.IsCancellationRequested)
        {
            Interlocked.CompareExchange(ref _failure, failure, null);
            await _stop.CancelAsync();
            throw;
        }
    }
}
