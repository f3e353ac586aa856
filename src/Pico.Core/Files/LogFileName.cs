namespace Pico.Core.Files;

/// <summary>Detects a log file name that was probably meant as a keyword, such as <c>off</c>. Only <c>stdout</c> is a keyword.</summary>
public static class LogFileName
{
    /// <summary>Returns a warning if the name looks like a keyword; otherwise null. <paramref name="toSwitchOff"/> says how to disable this log.</summary>
    public static string? FindDoubt(string name, string toSwitchOff)
    {
        ArgumentNullException.ThrowIfNull(name);
        var advice = string.Concat(name.Select(Narrow)).Trim().TrimEnd('.').ToLowerInvariant() switch
        {
            _ when name == LogOutput.StandardOutput => null,
            "off" or "none" or "false" or "no" or "disabled" or "null" or "0" => $"To disable the log, {toSwitchOff}",
            "on" or "true" or "yes" or "enabled" or "1" or "-" or "console" or "stderr" or "stdout" => "For standard output, use 'stdout'",
            _ => null,
        };
        return advice is null ? null : $"the log goes to a file named '{name}'. {advice}. If you intended that file name, use ./{name}";
    }

    // East Asian keyboards type full-width letters, so convert those to ASCII.
    private static char Narrow(char letter) => letter is >= '\uFF01' and <= '\uFF5E' ? (char)(letter - '\uFF01' + '!') : letter;
}
