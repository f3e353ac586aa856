using System.Text;
using Pico.Core;
using Pico.Options.Definitions;

namespace Pico.Configuration.Reference;

/// <summary>Writes options as a Markdown table. Options that differ only in their group, such as each port's certificate, share a row.</summary>
internal static class OptionTable
{
    // Error messages spell out the syntax of a value. The page explains it once, at its top.
    private static readonly (string Full, string Brief)[] Abbreviations =
    [
        (BindAddress.Rule, "[host]:port"),
        ("a duration such as 30s, 5m, 1h30m or 250ms, from ", ""),
        ("a size such as 512, 64KiB, 16MiB or 1GiB, from ", ""),
        ("a whole number from 0 to 2147483647", "number"),
        ("0 to 9223372036854775807", "size"),
        ("a whole number from ", ""),
        ("a list in which each item is ", "list: "),
        ("the path to an existing file", "existing file"),
        ("the path to a file", "file"),
        ("one of ", ""),
        ("any text", "text"),
    ];

    /// <summary>Appends the table of <paramref name="options"/>.</summary>
    public static void Write(StringBuilder page, IEnumerable<OptionDefinition> options)
    {
        page.Append("\n| option | default | meaning (*values*) |\n| --- | --- | --- |\n");
        foreach (var row in options.GroupBy(o => o.Name.Split('.')[^1] + Cells(o)))
            page.Append("| ").AppendJoin("<br>", row.Select(o => $"`{o.Flag}`")).Append($" | {Cells(row.First())} |\n");
    }

    /// <summary>The cells after an option's name.</summary>
    public static string Cells(OptionDefinition option)
    {
        var text = option.DefaultText;
        var byDefault = text.Length == 0 || text.Contains(' ', StringComparison.Ordinal) ? Escape(text) : $"`{text}`";
        var allowed = Abbreviations.Aggregate(option.Allowed, (all, a) => all.Replace(a.Full, a.Brief, StringComparison.Ordinal));
        var values = option.IsSwitch ? "" : $" (*{Escape(allowed)}{(option.IsSecret ? "; never shown" : "")}*)";
        return $"{byDefault} | {Escape(option.Description)}{values}";
    }

    /// <summary>A text as a cell can hold it.</summary>
    public static string Escape(string text) => new StringBuilder(text).Replace("|", "\\|").Replace("*", "\\*").Replace("<", "\\<").ToString();
}
