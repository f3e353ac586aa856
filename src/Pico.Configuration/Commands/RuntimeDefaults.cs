using System.Globalization;
using System.Runtime.InteropServices;

namespace Pico.Configuration.Commands;

/// <summary>
/// Sets the threads and pages of a process that is Pico's own. The runtime reads these settings once, so call it before the first socket or task.
/// What the operator has set stays in force.
/// </summary>
internal static class RuntimeDefaults
{
    private const string InlineCompletionsVariable = "DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS";
    private const string SocketThreadsVariable = "DOTNET_SYSTEM_NET_SOCKETS_THREAD_COUNT";
    private const string MinPoolThreadsSetting = "System.Threading.ThreadPool.MinThreads";
    private const int DisableHugePages = 41; // PR_SET_THP_DISABLE

    /// <summary>A sidecar sees all cores of a large machine, but has few tunnels. More threads would only cost each pod memory and CPU.</summary>
    private const int MaxSidecarThreads = 4;

    // One thread for each two cores sees the events: fewer threads find more events each time they wake.
    private static int _defaultSocketThreads = (Environment.ProcessorCount + 1) / 2;

    /// <summary>How many threads serve the sockets.</summary>
    public static int SocketThreads =>
        int.TryParse(Environment.GetEnvironmentVariable(SocketThreadsVariable), CultureInfo.InvariantCulture, out var count) ? count : _defaultSocketThreads;

    /// <summary>Makes an agent or a forwarder cost the same on any machine.</summary>
    internal static void LimitForSidecar()
    {
        _defaultSocketThreads = Math.Min(_defaultSocketThreads, MaxSidecarThreads);

        // A burst of work starts this many threads at once, by default one for each core. SetMinThreads would leave that first goal as it is.
        if (AppContext.GetData(MinPoolThreadsSetting) is null && Environment.ProcessorCount > MaxSidecarThreads)
            AppContext.SetData(MinPoolThreadsSetting, MaxSidecarThreads.ToString(CultureInfo.InvariantCulture));

        // With transparent_hugepage=always, Linux before 6.7 gives about every seventh thread 2 MiB for its stack. A kernel that refuses changes nothing.
        if (OperatingSystem.IsLinux())
            _ = ControlProcess(DisableHugePages, 1, 0, 0, 0);
    }

    /// <summary>Has each socket's event handled on the thread that saw it.</summary>
    internal static void CompleteInline()
    {
        SetDefault(InlineCompletionsVariable, "1");
        SetDefault(SocketThreadsVariable, _defaultSocketThreads.ToString(CultureInfo.InvariantCulture));
    }

    private static void SetDefault(string variable, string value)
    {
        if (Environment.GetEnvironmentVariable(variable) is null)
            Environment.SetEnvironmentVariable(variable, value);
    }

    [DllImport("libc", EntryPoint = "prctl")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int ControlProcess(int option, nuint value, nuint third, nuint fourth, nuint fifth);
}
