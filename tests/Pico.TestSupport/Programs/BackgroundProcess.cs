using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Pico.TestSupport.Programs;

/// <summary>A program that runs beside a test or a benchmark until it is stopped. What it says is kept, the last lines of it.</summary>
public sealed class BackgroundProcess : IAsyncDisposable
{
    private const int MaxLines = 5_000;
    private const int LinesInComplaints = 40;
    private const int Sighup = 1, Sigterm = 15, Sigstop = 19;

    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);

    private readonly Process _process;
    private readonly Queue<string> _lines = [];
    private readonly Action<string>? _onLine;
    private readonly int? _stopSignal;
    private bool _disposed;

    private BackgroundProcess(string name, string[] command, IReadOnlyDictionary<string, string>? environment, Action<string>? onLine, int? stopSignal)
    {
        (Name, _onLine, _stopSignal) = (name, onLine, stopSignal);
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach (var (variable, value) in environment ?? new Dictionary<string, string>())
            start.Environment[variable] = value;

        _process = new() { StartInfo = start };
        _process.OutputDataReceived += (_, line) => Keep(line.Data);
        _process.ErrorDataReceived += (_, line) => Keep(line.Data);
        _process.Start();
        _process.StandardInput.Close();
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
        AppDomain.CurrentDomain.ProcessExit += OnTestsEnd;
    }

    /// <summary>How long a start may take. Managed programs compile themselves first, and many tests start theirs at once.</summary>
    public static TimeSpan StartPatience { get; } = TimeSpan.FromSeconds(90);

    /// <summary>What errors call it.</summary>
    public string Name { get; }

    /// <summary>The process ID.</summary>
    public int Id => _process.Id;

    /// <summary>True once the program has ended.</summary>
    public bool HasExited => _process.HasExited;

    /// <summary>The exit code of a program that has ended.</summary>
    public int ExitCode => _process.ExitCode;

    /// <summary>What the program has said on standard output and standard error.</summary>
    public string Log
    {
        get
        {
            lock (_lines)
                return string.Join('\n', _lines);
        }
    }

    /// <summary>Resident memory without what is mapped from files, in bytes.</summary>
    public long ResidentBytes => ProcessUsage.ReadOne(Id).AnonymousBytes;

    /// <summary>Starts a program that is killed when it is disposed of.</summary>
    public static BackgroundProcess Start(string program, IEnumerable<string> arguments, IReadOnlyDictionary<string, string>? environment = null)
    {
        string[] command = [program, .. arguments];
        return new($"`{string.Join(' ', command)}`", command, environment, onLine: null, stopSignal: null);
    }

    /// <summary>Starts a program that gets a signal, and a few seconds to end, when it is disposed of.</summary>
    /// <param name="name">What errors call it.</param>
    /// <param name="command">The program and its arguments.</param>
    /// <param name="environment">Variables that are added to its environment.</param>
    /// <param name="onLine">Receives each line that it writes.</param>
    /// <param name="stopSignal">The signal that ends it.</param>
    public static BackgroundProcess StartDaemon(
        string name, string[] command, IReadOnlyDictionary<string, string>? environment = null, Action<string>? onLine = null, int stopSignal = Sigterm) =>
        new(name, command, environment, onLine, stopSignal);

    /// <summary>The end of <see cref="Log"/>.</summary>
    public string LastLines() => string.Join('\n', Log.Split('\n').TakeLast(LinesInComplaints));

    /// <summary>Throws, with the end of its log, if the program has ended.</summary>
    public void ThrowIfExited()
    {
        if (HasExited)
            throw new ProgramException($"{Name} has ended with exit code {ExitCode}:\n{LastLines()}");
    }

    /// <summary>Sends a signal, such as SIGTERM (15), unless the program has ended.</summary>
    public void Signal(int signal)
    {
        if (HasExited || Kill(Id, signal) == 0)
            return;
        const int noSuchProcess = 3; // it has only just ended
        var error = Marshal.GetLastPInvokeError();
        if (error != noSuchProcess)
            throw new ProgramException($"Could not send signal {signal} to process {Id}: {Marshal.GetPInvokeErrorMessage(error)}");
    }

    /// <summary>Sends SIGHUP, on which Pico's programs read their files again.</summary>
    public void Reload() => Signal(Sighup);

    /// <summary>Sends SIGTERM, and returns the exit code.</summary>
    public async Task<int> StopAsync(CancellationToken cancellationToken)
    {
        Signal(Sigterm);
        await _process.WaitForExitAsync(cancellationToken);
        return ExitCode;
    }

    /// <summary>Ends the program and its children as a crash does.</summary>
    public async ValueTask KillAsync()
    {
        if (!HasExited)
            _process.Kill(entireProcessTree: HasChildren());
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(10), TimeProvider.System);
        await _process.WaitForExitAsync(deadline.Token);
    }

    /// <summary>Sends SIGSTOP and waits until every thread has stopped. Threads can run on for a moment after the signal.</summary>
    public Task FreezeAsync()
    {
        Signal(Sigstop);
        return WaitUntilAsync("all its threads have stopped", IsFrozen);
    }

    /// <summary>Waits until the program has ended and gives its exit code.</summary>
    public async Task<int> WaitForExitAsync(TimeSpan time)
    {
        using var deadline = Deadline.After(time);
        await _process.WaitForExitAsync(deadline.Token);
        return _process.ExitCode;
    }

    /// <summary>Waits until <paramref name="condition"/> holds; fails with the log when the program ends or the time is over.</summary>
    public async Task WaitUntilAsync(string what, Func<CancellationToken, Task<bool>> condition, TimeSpan? patience = null)
    {
        try
        {
            await Eventually.TrueAsync(what, patience ?? TimeSpan.FromSeconds(30), async token =>
            {
                if (HasExited)
                    throw new InvalidOperationException($"{Name} has ended with exit code {ExitCode}.");
                return await condition(token);
            });
        }
        catch (Exception e) when (e is InvalidOperationException or TimeoutException)
        {
            throw new ProgramException($"{e.Message}\n{Log}", e);
        }
    }

    /// <inheritdoc cref="WaitUntilAsync(string, Func{CancellationToken, Task{bool}}, TimeSpan?)"/>
    public Task WaitUntilAsync(string what, Func<bool> condition) => WaitUntilAsync(what, _ => Task.FromResult(condition()));

    /// <summary>Waits until the log has <paramref name="text"/>. A line arrives some time after its event, even after the program has ended.</summary>
    public async Task WaitForLogAsync(string text)
    {
        try
        {
            await WaitUntilAsync($"the log says '{text}'", HasText);
        }
        catch (ProgramException) when (HasExited)
        {
            // This waits for the end of its output.
            await ((Task)WaitForExitAsync(TimeSpan.FromSeconds(10))).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!HasText())
                throw;
        }

        bool HasText() => Log.Contains(text, StringComparison.Ordinal);
    }

    /// <summary>Ends the program. Idempotent.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_disposed)
            return;
        _disposed = true;
        AppDomain.CurrentDomain.ProcessExit -= OnTestsEnd;
        if (_stopSignal is { } signal)
        {
            Signal(signal);
            await ((Task)WaitForExitAsync(StopTimeout)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await KillAsync();
        _process.Dispose();
    }

    [DllImport("libc", EntryPoint = "kill", SetLastError = true)]
    private static extern int Kill(int process, int signal);

    private void Keep(string? line)
    {
        if (line is null)
            return;
        _onLine?.Invoke(line);
        lock (_lines)
        {
            _lines.Enqueue(line);
            if (_lines.Count > MaxLines)
                _lines.Dequeue();
        }
    }

    // To find a tree, .NET reads all processes of the machine and their threads; few of these programs have one.
    private bool HasChildren()
    {
        try
        {
            return Directory.EnumerateDirectories($"/proc/{_process.Id}/task").Any(thread => File.ReadAllText($"{thread}/children").Length > 0);
        }
        catch (IOException)
        {
            return true; // a thread has just ended, or the kernel does not tell
        }
    }

    private bool IsFrozen()
    {
        try
        {
            return Directory.EnumerateDirectories($"/proc/{_process.Id}/task").All(thread => File.ReadAllText($"{thread}/status").Contains("State:\tT", StringComparison.Ordinal));
        }
        catch (IOException)
        {
            return false; // a thread has just ended
        }
    }

    private void OnTestsEnd(object? sender, EventArgs e) => _process.Kill(entireProcessTree: true);
}
