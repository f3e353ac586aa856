using System.Globalization;
using System.Text.RegularExpressions;

namespace Pico.Tests;

/// <summary>The README is short, and promises only what was measured.</summary>
public sealed partial class ReadmeTests
{
    private const string Row = "| 50 ms, 1 % loss | 1 download, Mbit/s | 2.61 | 46 |";

    [Fact]
    public void Readme_EveryFigure_StandsInTheBenchmarks()
    {
        var claims = Sentences(Read("README.md")).Where(sentence => Figure().IsMatch(sentence)).ToArray();
        var lines = Read("docs/benchmarks.md").Split('\n');

        Assert.NotEmpty(claims);
        Assert.All(claims, claim => Assert.True(lines.Any(line => Supports(line, claim)), $"No line of docs/benchmarks.md has the figures of: {claim}"));
    }

    [Theory]
    [InlineData("At 1 % loss, a download reaches 46 Mbit/s against 2.6", true)]
    [InlineData("At 1 % loss, a download reaches 47 Mbit/s against 2.6", false)]
    [InlineData("At 1 % loss, a download reaches 46 Mbit/s against 2.7", false)]
    [InlineData("An idle agent has 46 MB", false)]
    public void Claim_WithAnotherFigureOrSubject_IsNotSupported(string claim, bool isSupported) => Assert.Equal(isSupported, Supports(Row, claim));

    [Fact]
    public void Readme_HasAtMost700Words() => Assert.InRange(Read("README.md").Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries).Length, 1, 700);

    [Fact]
    public void Changelog_BeginsWithThisVersion()
    {
        var newest = Read("CHANGELOG.md").Split('\n').First(line => line.StartsWith("## ", StringComparison.Ordinal));

        Assert.Contains($"<Version>{newest[3..]}</Version>", Read("Directory.Build.props"), StringComparison.Ordinal);
    }

    private static string Read(string path) => File.ReadAllText(Path.Combine(Repository.Root, path));

    private static string[] Sentences(string page) => SentenceEnd().Split(CodeOrLinkTarget().Replace(page, ""));

    /// <summary>True if the line has each figure of the claim, which may be rounded, and shares two words with it.</summary>
    private static bool Supports(string line, string claim)
    {
        var measured = Figures(line).ToArray();
        var hasFigures = Figures(claim).All(figure => measured.Any(m => decimal.Round(m, figure.Scale, MidpointRounding.AwayFromZero) == figure));
        return hasFigures && Words(line).Intersect(Words(claim), StringComparer.OrdinalIgnoreCase).Count() >= 2;
    }

    private static IEnumerable<decimal> Figures(string text) =>
        Figure().Matches(text).Select(match => decimal.Parse(match.Value, NumberStyles.Number, CultureInfo.InvariantCulture));

    private static IEnumerable<string> Words(string text) => Word().Matches(text).Select(match => match.Value);

    // A number that is no part of a name such as x64, HTTP/1.1 or .NET 10.
    [GeneratedRegex(@"(?<![\w/.,]|\.NET )\d+(,\d{3})*(\.\d+)?")]
    private static partial Regex Figure();

    [GeneratedRegex("[A-Za-z]{4,}")]
    private static partial Regex Word();

    [GeneratedRegex(@"```.*?```|`[^`\n]*`|(?<=\])\([^)\s]*\)", RegexOptions.Singleline)]
    private static partial Regex CodeOrLinkTarget();

    [GeneratedRegex(@"\.\** |\n")]
    private static partial Regex SentenceEnd();
}
