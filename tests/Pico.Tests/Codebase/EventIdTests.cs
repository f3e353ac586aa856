using System.Text.RegularExpressions;

namespace Pico.Tests.Codebase;

/// <summary>Keeps event ids unique, so that a log line can be found and filtered by its number.</summary>
public sealed partial class EventIdTests
{
    [Fact]
    public void EventIds_OfAllProjects_AreUnique()
    {
        var sources = Directory.EnumerateFiles(Path.Combine(Repository.Root, "src"), "*.cs", SearchOption.AllDirectories)
            .Where(f => !f.Contains("/obj/", StringComparison.Ordinal));

        var ids = sources.SelectMany(f => Id().Matches(File.ReadAllText(f)).Select(m => (Id: m.Groups[1].Value, File: Path.GetFileName(f)))).ToList();

        // So no way to write an ID escapes the pattern.
        Assert.Equal(sources.Sum(f => File.ReadAllText(f).AsSpan().Count("[LoggerMessage(")), ids.Count(id => id.File != "ConsoleLog.cs"));
        Assert.Contains(ids, id => id.File == "ConsoleLog.cs");
        Assert.NotEmpty(ids);
        Assert.Empty(ids.GroupBy(i => i.Id).Where(g => g.Count() > 1).Select(g => $"{g.Key}: {string.Join(", ", g.Select(i => i.File))}"));
    }

    // A peer's or the system's text may be a clause or several sentences, so nothing can follow it.
    [Fact]
    public void QuotedText_EndsItsMessage() => Assert.Empty(JoinedText().Matches(ProductSource.Read()).Select(match => match.Value));

    [GeneratedRegex(@"\[LoggerMessage\([^\]]*: \{(Reason|Message|Detail)\}[.;)][^""]*")]
    private static partial Regex JoinedText();

    [GeneratedRegex(@"(?:LoggerMessage\(\s*(?:EventId = )?|const int \w+EventId = )(\d+)[,;]")]
    private static partial Regex Id();
}
