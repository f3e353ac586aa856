namespace Pico.Benchmarks.Processes;

/// <summary>Imitates a container's memory limit.</summary>
internal static class ContainerMemory
{
    /// <summary>The chart's memory limit for a server, in bytes.</summary>
    public const long OfServer = 2048L * 1024 * 1024;

    /// <summary>The environment of a program with a limit of <paramref name="bytes"/>.</summary>
    /// <remarks>In a container, the heap gets three quarters of the limit. The number is hexadecimal, and a native program ignores it with "0x".</remarks>
    public static Dictionary<string, string> LimitTo(long bytes) => new() { ["DOTNET_GCHeapHardLimit"] = $"{bytes / 4 * 3:x}" };
}
