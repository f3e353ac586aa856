using Microsoft.Win32.SafeHandles;

namespace Pico.Core.Files;

/// <summary>Standard output and standard error, as the logs write to them. A service of Windows has neither, and puts files in their place.</summary>
public static class StandardStreams
{
    private static Stream? _output;
    private static Stream? _error;

    /// <summary>Redirects the logs' standard output and error. Call it before any log is opened. Both streams must accept writes after disposal.</summary>
    public static void Replace(Stream output, Stream error) => (_output, _error) = (output, error);

    /// <summary>
    /// Opens <c>/dev/null</c> for standard streams that the parent process has closed. Call it first, or the console would throw,
    /// or a new socket would reuse the descriptor and receive the log.
    /// </summary>
    public static void FillClosed()
    {
        if (OperatingSystem.IsLinux())
            Descriptor.FillStandard();
    }

    /// <summary>Standard output.</summary>
    public static Stream OpenOutput() => _output ?? Console.OpenStandardOutput();

    /// <summary>True if standard output is known to go into a file, and not to a pipe or a terminal.</summary>
    public static bool IsOutputAFile()
    {
        if (OperatingSystem.IsWindows() || !Console.IsOutputRedirected)
            return false;
        using var output = new FileStream(new SafeFileHandle(1, ownsHandle: false), FileAccess.Write, bufferSize: 0);
        return output.CanSeek;
    }

    /// <summary>
    /// Completes when the reader of standard output closes the pipe, which <c>Console</c> does not report.
    /// Uses a dedicated thread, and completes only on Linux.
    /// </summary>
    public static Task WhenOutputClosesAsync()
    {
        var closed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        new Thread(Wait) { IsBackground = true }.Start();
        return closed.Task;

        void Wait()
        {
            if (OperatingSystem.IsLinux() && Descriptor.WaitUntilOutputCloses())
                closed.SetResult();
        }
    }

    /// <summary>Standard error.</summary>
    public static Stream OpenError() => _error ?? Console.OpenStandardError();
}
