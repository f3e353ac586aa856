using System.ComponentModel;
using System.Text;

namespace Pico.Configuration.Commands;

/// <summary>Prints the cause when the process runs out of memory or threads and aborts. The runtime itself prints only a resource key, or nothing.</summary>
internal static class LastWords
{
    /// <summary>The message also mentions threads, because the runtime throws <c>OutOfMemoryException</c> if it cannot start a thread.</summary>
    public const string NoMemory =
        "out of memory or threads. Raise the limit on memory, on address space (ulimit -v) or on processes (ulimit -u, TasksMax).";

    private const int NoMemoryError = 12; // ENOMEM

    /// <summary>True if <see cref="NoMemory"/> explains <paramref name="failure"/>.</summary>
    public static bool IsNoMemory(Exception? failure) => failure?.GetBaseException() switch
    {
        Win32Exception { NativeErrorCode: NoMemoryError } => !OperatingSystem.IsWindows(),
        var cause => cause is OutOfMemoryException,
    };

    /// <summary>Describes an exception that ends a command. Only an unexpected one includes its stack trace.</summary>
    public static string Describe(Exception failure) => failure switch
    {
        _ when IsNoMemory(failure) => NoMemory,
        IOException or TimeoutException or UnauthorizedAccessException or HttpRequestException => failure.Message,
        _ => failure.ToString(),
    };

    /// <summary>Registers the crash handler and encodes its message now, since there may be no memory later.</summary>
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
