using Pico.Benchmarks.Processes;

namespace Pico.Benchmarks.Soak;

/// <summary>A node, an agent or the sidecar, with the chart's memory limit. It can be started again, and all of its processes share one log.</summary>
internal sealed class SoakProgram(SoakContext context, string name, bool isServer = false) : IAsyncDisposable
{
    private readonly TextWriter _log = TextWriter.Synchronized(new StreamWriter(Path.Combine(context.Logs, $"{name}.log")) { AutoFlush = true });
    private readonly Lock _lock = new();
    private BackgroundProcess? _process; // guarded by _lock; null from the moment at which its end is intended
    private volatile bool _handlesSignals;
    private volatile ExpectedLine? _expected;

    /// <summary>What reports call it.</summary>
    public string Name => name;

    /// <summary>The memory limit of its container in the chart, in bytes.</summary>
    public long MemoryLimit => (isServer ? 1024L : 128L) << 20;

    /// <summary>The ID of its latest process.</summary>
    public int ProcessId { get; private set; }

    /// <summary>Starts a process, and waits until that logs <paramref name="readyText"/>.</summary>
    public async Task StartAsync(string[] arguments, string readyText)
    {
        var environment = ContainerMemory.LimitTo(MemoryLimit);
        environment["TMPDIR"] = context.Target.Workspace.Temporary;
        var ready = WaitForLineAsync(readyText);
        lock (_lock)
        {
            _handlesSignals = false;
            _process = BackgroundProcess.StartDaemon(name, [isServer ? context.Pico.Server : context.Pico.Agent, .. arguments], environment, Record);
            ProcessId = _process.Id;
        }

        await ready;
        _handlesSignals = true;
    }

    /// <summary>Waits for the next line of its log that contains <paramref name="text"/>. One caller at a time.</summary>
    public Task WaitForLineAsync(string text)
    {
        var expected = _expected = new(text, new(TaskCreationOptions.RunContinuationsAsynchronously));
        return context.RunStepAsync($"The wait for \"{text}\" in the log of {name}", expected.Seen.Task.WaitAsync);
    }

    /// <summary>Makes it read its files now, unless it is starting or stopping.</summary>
    public void Reload()
    {
        lock (_lock)
        {
            if (_handlesSignals)
                _process?.Reload();
        }
    }

    /// <summary>Throws if its process has ended by itself.</summary>
    public void ThrowIfExited()
    {
        lock (_lock)
            _process?.ThrowIfExited();
    }

    /// <summary>Stops its process in order.</summary>
    public Task StopAsync() => context.RunStepAsync($"The stop of {name}", async cancellationToken =>
    {
        await using var process = Take()!;
        if (await process.StopAsync(cancellationToken) != 0)
            process.ThrowIfExited();
    });

    /// <summary>Ends its process as a crash does.</summary>
    public async Task KillAsync()
    {
        await using var process = Take();
        if (process is not null)
            await process.KillAsync();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        await _log.DisposeAsync();
    }

    private BackgroundProcess? Take()
    {
        lock (_lock)
        {
            var process = _process;
            _process = null;
            return process;
        }
    }

    private void Record(string line)
    {
        _log.WriteLine(line);
        if (_expected is { } expected && line.Contains(expected.Text, StringComparison.Ordinal))
            expected.Seen.TrySetResult();
    }

    private sealed record ExpectedLine(string Text, TaskCompletionSource Seen);
}
