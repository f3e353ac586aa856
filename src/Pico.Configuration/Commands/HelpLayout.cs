namespace Pico.Configuration.Commands;

/// <summary>
/// Writes help in lines that fit a width, and never cuts a word. System.CommandLine's layout would cut long flags in a terminal,
/// and write lines of any length into a pipe.
/// </summary>
internal sealed class HelpLayout(TextWriter output, int width)
{
    /// <summary>The width where there is no terminal.</summary>
    public const int UsualWidth = 80;

    // Longer lines are hard to read, however wide the terminal is.
    private const int MaxWidth = 120;

    // Below this width, a column of option or command names leaves too little space for their descriptions.
    private const int MinWidthForColumns = 60;

    private const string Indent = "  ";
    private const string DeepIndent = "      ";

    /// <summary>The layout for the terminal that shows <paramref name="output"/>, also through a pager.</summary>
    public static HelpLayout For(TextWriter output) =>
        new(output, ReferenceEquals(output, Console.Out) && FindTerminalWidth() is > 0 and var columns ? Math.Min(columns, MaxWidth) : UsualWidth);

    /// <summary>Writes a line without wrapping, so that users can copy a command in one piece.</summary>
    public void WriteWhole(string line = "") => output.WriteLine(line);

    /// <summary>Writes a text, with <paramref name="prefix"/> before each line.</summary>
    public void WriteText(string text, string prefix = "") => Wrap(text, prefix, prefix);

    /// <summary>Writes a title, the text below it, and an empty line.</summary>
    public void WriteSection(string title, string text)
    {
        output.WriteLine(title);
        WriteText(text, Indent);
        output.WriteLine();
    }

    /// <summary>Writes a section of terms and descriptions, unless it is empty. A term that is too long for its column gets its own line.</summary>
    public void WriteSection(string title, IReadOnlyList<(string Term, string Text)> rows)
    {
        if (rows.Count == 0)
            return;
        var terms = rows.Select(row => Indent + row.Term + Indent).ToArray();
        var maxColumn = width < MinWidthForColumns ? 0 : width * 2 / 5;
        var column = new string(' ', terms.Select(term => term.Length).Where(length => length <= maxColumn).Append(DeepIndent.Length).Max());
        output.WriteLine(title);
        foreach (var (term, row) in terms.Zip(rows))
        {
            var fits = term.Length <= column.Length;
            if (!fits)
                Wrap(row.Term, Indent, Indent + Indent);
            Wrap(row.Text, fits ? term.PadRight(column.Length) : column, column);
        }

        output.WriteLine();
    }

    // Returns 0 without a terminal. If only the output is redirected, .NET gets the width from the terminal of standard input.
    private static int FindTerminalWidth()
    {
        try
        {
            return Console.IsOutputRedirected && Console.IsInputRedirected ? 0 : Console.WindowWidth;
        }
        catch (IOException)
        {
            return 0; // Windows, without a console
        }
    }

    private void Wrap(string text, string firstPrefix, string prefix)
    {
        var words = text.Split(' ');
        var line = firstPrefix + words[0];
        foreach (var word in words.AsSpan(1))
        {
            // Leave the last column free, because some terminals add an empty line after a full line.
            var fits = line.Length + 1 + word.Length < width;
            if (!fits)
                output.WriteLine(line);
            line = fits ? $"{line} {word}" : prefix + word;
        }

        output.WriteLine(line);
    }
}
