using Pico.Core;

namespace Pico.Configuration.Commands;

/// <summary>Quotes a path in a printed command, so that it stays one argument, and runs nothing, when the command is pasted.</summary>
public static class ShellArgument
{
    /// <summary>Quotes <paramref name="text"/> if it needs that: for PowerShell on Windows, and for a POSIX shell elsewhere.</summary>
    public static string Quote(string text) => Quote(text, OperatingSystem.IsWindows());

    /// <summary>Quotes <paramref name="text"/> if it needs that, for PowerShell or for a POSIX shell.</summary>
    internal static string Quote(string text, bool isPowerShell)
    {
        var punctuation = isPowerShell ? @"-_./:\" : "-_./:";
        if (text.Length > 0 && text.All(c => char.IsLetterOrDigit(c) || punctuation.Contains(c, StringComparison.Ordinal)))
            return text;
        return $"'{string.Concat(PrintableText.Of(text).Select(Escape))}'";

        // PowerShell also ends a string at a curly quote.
        string Escape(char c) => c switch
        {
            '\'' or (>= '\u2018' and <= '\u201B') when isPowerShell => $"{c}{c}",
            '\'' => @"'\''",
            _ => $"{c}",
        };
    }
}
