using Pico.Configuration.Loading;
using Pico.Core;

namespace Pico.Configuration.Commands;

/// <summary>What a running verb is given beside its options.</summary>
/// <param name="Verb">Executable and verb, as messages begin.</param>
/// <param name="Out">What the verb was asked for goes here.</param>
/// <param name="Error">What people should know goes here.</param>
/// <param name="Effective">Every option with its value and source, secrets not shown.</param>
/// <param name="Warnings">What may be a mistake in the configuration, for the verb's log; empty if the verb has none, since people were told already.</param>
/// <param name="Stopping">Cancelled by the first SIGINT or SIGTERM: finish what runs, then return.</param>
public sealed record VerbContext(
    string Verb, TextWriter Out, TextWriter Error, IReadOnlyList<EffectiveOption> Effective, IReadOnlyList<ConfigurationProblem> Warnings, CancellationToken Stopping)
{
    /// <summary>The file that <c>--config</c> names; null if there is none.</summary>
    public string? ConfigFile { get; init; }

    /// <summary>The bytes of <see cref="ConfigFile"/>, as they were read.</summary>
    public ReadOnlyMemory<byte> ConfigContent { get; init; }

    /// <summary>If set, gets each message of <see cref="Warn"/> (with false) and <see cref="Fail"/> (with true), to keep text out of a JSON log.</summary>
    public Action<string, bool>? Reporter { get; set; }

    internal ShutdownSignals? Signals { get; init; }

    /// <summary>Calls <paramref name="report"/> before the verb is stopped because its terminal has closed.</summary>
    public void OnTerminalClosed(Action report)
    {
        if (Signals is { } signals)
            signals.TerminalClosed += report;
    }

    /// <summary>Calls <paramref name="prepare"/> before the verb is stopped by Ctrl-C at a terminal, but not by a supervisor's SIGINT.</summary>
    public void OnInterrupted(Action prepare)
    {
        if (Signals is { } signals)
            signals.Interrupted += prepare;
    }

    /// <summary>Calls <paramref name="halt"/> at the second SIGINT or SIGTERM, on a thread that may wait. The process exits when it returns.</summary>
    public void OnSecondSignal(Action halt)
    {
        if (Signals is { } signals)
            signals.Halting += halt;
    }

    /// <summary>Completes at the first SIGINT or SIGTERM.</summary>
    public async Task WaitForStopAsync()
    {
        var stop = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var registration = Stopping.UnsafeRegister(_ => stop.TrySetResult(), null);
        await stop.Task;
    }

    /// <summary>Tells people something that does not end the verb.</summary>
    public void Warn(string message) => Report(message, isFailure: false);

    /// <summary>Says why the verb failed, and gives the exit code.</summary>
    public int Fail(string message, int exitCode = ExitCode.Failure)
    {
        Report(message, isFailure: true);
        return exitCode;
    }

    private void Report(string message, bool isFailure)
    {
        if (Reporter is { } reporter)
            reporter(message, isFailure);
        else
            Error.WriteLine($"{Verb}: {PrintableText.OfLines(message)}");
    }
}
