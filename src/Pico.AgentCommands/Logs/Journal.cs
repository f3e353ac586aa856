using Microsoft.Extensions.Logging;

namespace Pico.AgentCommands.Logs;

/// <summary>systemd's journal, which stores a line as information unless it begins with a level (systemd.exec, <c>SyslogLevelPrefix</c>).</summary>
internal static class Journal
{
    /// <summary>True if standard error leads to the journal. The variable alone does not tell: a child inherits it, whatever output it gets.</summary>
    public static bool TakesStandardError()
    {
        try
        {
            return Environment.GetEnvironmentVariable("JOURNAL_STREAM")?.Split(':') is [_, var inode]
                && new FileInfo("/proc/self/fd/2").LinkTarget == $"socket:[{inode}]";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <summary>The level as syslog numbers it. The journal removes it from the line.</summary>
    public static ReadOnlySpan<byte> PrefixOf(LogLevel level) => level switch
    {
        LogLevel.Trace or LogLevel.Debug => "<7>"u8,
        LogLevel.Information => "<6>"u8,
        LogLevel.Warning => "<4>"u8,
        _ => "<3>"u8,
    };
}
