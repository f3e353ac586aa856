using Microsoft.Extensions.Logging;

namespace Pico.AgentCommands.Logs;

/// <summary>systemd's journal, which stores a line as information unless it begins with a level (systemd.exec, <c>SyslogLevelPrefix</c>).</summary>
internal static class Journal
{
    /// <summary>
    /// True if standard error goes to the journal. <c>JOURNAL_STREAM</c> alone is no proof, because a child with redirected output inherits it too.
    /// </summary>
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

    /// <summary>Returns the level's syslog priority prefix, which the journal strips from the line.</summary>
    public static ReadOnlySpan<byte> PrefixOf(LogLevel level) => level switch
    {
        LogLevel.Trace or LogLevel.Debug => "<7>"u8,
        LogLevel.Information => "<6>"u8,
        LogLevel.Warning => "<4>"u8,
        _ => "<3>"u8,
    };
}
