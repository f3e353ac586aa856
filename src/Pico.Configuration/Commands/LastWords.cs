using System.ComponentModel;
using System.Text;

namespace Pico.Configuration.Commands;

/// <summary>Names the cause when the process aborts for want of memory or threads. The runtime prints only the name of a resource then, or nothing.</summary>
internal static class LastWords
{
    /// <summary>The runtime throws the same exception if it cannot start a thread.</summary>
    public const string NoMemory =
        "the system gives no more memory or threads. Raise the limit on memory, on address space (ulimit -v) or on processes (ulimit -u, TasksMax).";

    private const int NoMemoryError = 12; // ENOMEM

    /// <summary>True if <see cref="NoMemory"/> explains <paramref name="failure"/>.</summary>
    public static bool IsNoMemory(Exception? failure) => failure?.GetBaseException() switch
    {
        Win32Exception { NativeErrorCode: NoMemoryError } => !OperatingSystem.IsWindows(),
        var cause => cause is OutOfMemoryException,
    };

    /// <summary>Makes the line now, since there may be no memory for it later.</summary>
    public static void Prepare(string program)
    {
        var line = Encoding.UTF8.GetBytes($"{program}: {NoMemory}\n");
        var error = Console.OpenStandardError();
        AppDomain.CurrentDomain.UnhandledException += (_, unhandled) =>
        {
            if (IsNoMemory(unhandled.ExceptionObject as Exception))
                error.Write(line);
        };
    }
}
