using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Pico.AgentCommands.Installing.Systemd;

/// <summary>This machine's service manager and kernel.</summary>
internal static class Machine
{
    /// <summary>The kernel module of BBR.</summary>
    public const string BbrModule = "tcp_bbr";

    /// <summary>The error message for a machine without systemd.</summary>
    public const string NoSystemd = "this machine does not run systemd; configure its service manager to run: pico-agent agent --config FILE";

    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Why services cannot be set up or removed here; null if they can.</summary>
    public static string? Problem =>
        !Directory.Exists("/run/systemd/system") ? NoSystemd
        : !Environment.IsPrivilegedProcess ? "only root can manage services: run this with sudo"
        : null;

    /// <summary>Runs <c>systemctl</c>. Throws <see cref="IOException"/> with the command's output if it fails.</summary>
    /// <param name="arguments">The arguments, separated by spaces.</param>
    /// <param name="stopTimeout">How long the service may take to stop, if the command waits for that.</param>
    public static async Task SystemctlAsync(string arguments, TimeSpan stopTimeout = default)
    {
        var (isDone, output) = await RunAsync("systemctl", arguments, CommandTimeout + stopTimeout);
        if (!isDone)
            throw new IOException($"systemctl {arguments} failed: {output}");
    }

    /// <summary>Runs <c>systemctl</c> and returns true if it succeeds. Use it for queries, and for commands that fail when they have nothing to do.</summary>
    public static async Task<bool> TrySystemctlAsync(string arguments) => (await RunAsync("systemctl", arguments, CommandTimeout)).IsDone;

    /// <summary>Runs <c>systemctl</c> and returns its output, even if it fails.</summary>
    public static async Task<string> AskSystemctlAsync(string arguments) => (await RunAsync("systemctl", arguments, CommandTimeout)).Output;

    /// <summary>The last lines that <paramref name="service"/> has logged.</summary>
    public static async Task<string> ReadJournalAsync(string service) =>
        (await RunAsync("journalctl", $"--unit {service} --lines 10 --output cat --no-pager", CommandTimeout)).Output;

    /// <summary>Loads the BBR module, which the service has no permission to do. Returns false in a container, or if the kernel lacks the module.</summary>
    public static async Task<bool> TryLoadBbrAsync() =>
        !File.Exists("/run/systemd/container") && (await RunAsync("modprobe", BbrModule, CommandTimeout)).IsDone;

    /// <summary>
    /// Lets this process outlive its terminal, which may be an SSH session through the agent that it stops.
    /// Unlike a handler, an ignored signal is inherited by <c>systemctl</c>, which gets the terminal's SIGHUP too.
    /// </summary>
    public static void IgnoreHangUp()
    {
        const int HangUp = 1;
        const nint Ignore = 1;
        _ = SetSignalAction(HangUp, Ignore);
    }

    [DllImport("libc", EntryPoint = "signal")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern nint SetSignalAction(int signal, nint action);

    private static async Task<(bool IsDone, string Output)> RunAsync(string program, string arguments, TimeSpan limit)
    {
        using var process = new Process { StartInfo = new(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true } };
        using var timeout = new CancellationTokenSource(limit, TimeProvider.System);
        try
        {
            process.Start();
            var texts = await Task.WhenAll(process.StandardOutput.ReadToEndAsync(timeout.Token), process.StandardError.ReadToEndAsync(timeout.Token));
            await process.WaitForExitAsync(timeout.Token);
            return (process.ExitCode == 0, string.Concat(texts).Trim());
        }
        catch (Win32Exception)
        {
            return (false, $"{program} cannot be started");
        }
        catch (OperationCanceledException)
        {
            process.Kill();
            return (false, $"it did not finish within {limit.TotalSeconds:0} s");
        }
    }
}
