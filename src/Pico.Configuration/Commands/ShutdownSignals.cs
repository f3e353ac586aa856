using System.Runtime.InteropServices;
using Pico.Core.Files;

namespace Pico.Configuration.Commands;

/// <summary>
/// SIGINT and SIGTERM: the first asks for an orderly end, a second one ends the process at once. SIGHUP makes a long-running verb read its files again.
/// </summary>
internal sealed class ShutdownSignals : IDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private readonly PosixSignalRegistration _interrupt;
    private readonly PosixSignalRegistration _terminate;
    private readonly PosixSignalRegistration? _hangUp;
    private readonly bool _hadTerminal;
    private int _received;

    /// <summary>Takes the signals. Without <paramref name="isLongRunning"/>, SIGHUP ends the process as it ends any command.</summary>
    public ShutdownSignals(bool isLongRunning, IReadOnlyList<CancellationToken>? others = null)
    {
        // A process that logs to a file is meant to outlive its shell.
        _hadTerminal = isLongRunning && !OperatingSystem.IsWindows() && !Console.IsErrorRedirected && HasTerminal();
        _hangUp = isLongRunning && !OperatingSystem.IsWindows() ? PosixSignalRegistration.Create(PosixSignal.SIGHUP, OnHangUp) : null;
        _interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, OnSignal);
        _terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnSignal);
        for (var i = 0; i < others?.Count; i++)
            others[i].Register(OnSignal);
    }

    /// <summary>Raised just before <see cref="Stopping"/> is cancelled because the terminal has closed.</summary>
    public event Action? TerminalClosed;

    /// <summary>Raised just before <see cref="Stopping"/> is cancelled by SIGINT at a terminal.</summary>
    public event Action? Interrupted;

    /// <summary>Raised by the second signal, which ends the process when the handlers have returned. A third does not wait for them.</summary>
    public event Action? Halting;

    /// <summary>Cancelled by the first signal.</summary>
    public CancellationToken Stopping => _stopping.Token;

    public void Dispose()
    {
        _interrupt.Dispose();
        _terminate.Dispose();
        _hangUp?.Dispose();
        _stopping.Dispose();
    }

    private void OnSignal(PosixSignalContext context)
    {
        context.Cancel = true;
        if (context.Signal == PosixSignal.SIGINT && Volatile.Read(ref _received) == 0 && Interrupted is { } interrupted && Terminal.IsInForeground())
            interrupted();
        OnSignal();
    }

    private void OnSignal()
    {
        var received = Interlocked.Increment(ref _received);
        if (received == 2)
            Halting?.Invoke();
        if (received > 1)
            Environment.Exit(ExitCode.Failure);
        Stop();
    }

    private void OnHangUp(PosixSignalContext context)
    {
        context.Cancel = true;
        // Whoever closes the terminal of an agent does not expect that it goes on exposing a service.
        if (_hadTerminal && !HasTerminal())
        {
            TerminalClosed?.Invoke();
            Stop();
        }
        else
        {
            FileWatcher.PollAll();
        }
    }

    private static bool HasTerminal()
    {
        try
        {
            File.OpenHandle("/dev/tty", share: FileShare.ReadWrite).Dispose();
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private void Stop()
    {
        try
        {
            _ = _stopping.CancelAsync();
        }
        catch (ObjectDisposedException)
        {
            // The verb came to its end by itself just now.
        }
    }
}
