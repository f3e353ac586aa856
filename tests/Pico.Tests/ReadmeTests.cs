using System.Text.RegularExpressions;

namespace Pico.Tests;

/// <summary>The README's figures follow the benchmarks. Whether they are a fair choice, no test can tell.</summary>
public sealed partial class ReadmeTests
{
    [Fact]
    public void Figure_OfTheReadme_StandsInTheSectionOfTheBenchmarksThatItsLineLinksTo()
    {
        var claims = Code().Replace(Read("README.md"), "").Split('\n').Where(line => Figures(line).Length > 0).ToArray();
        var sections = Read("docs/benchmarks.md").Split("\n## ").ToDictionary(section => section.Split('\n')[0].ToLowerInvariant().Replace(' ', '-'));

        Assert.InRange(claims.Length, 1, 3); // more belong in the benchmarks
        Assert.All(claims, claim =>
        {
            var section = Assert.Contains(BenchmarkLink().Match(claim).Groups["anchor"].Value, sections);
            Assert.Empty(Figures(claim).Except(Figures(section)));
        });
    }

    [Fact]
    public void Changelog_BeginsWithThisVersion()
    {
        var newest = Read("CHANGELOG.md").Split('\n').First(line => line.StartsWith("## ", StringComparison.Ordinal));

        Assert.Contains($"<Version>{newest[3..]}</Version>", Read("Directory.Build.props"), StringComparison.Ordinal);
    }

    private static string Read(string path) => File.ReadAllText(Path.Combine(Repository.Root, path));

    private static string[] Figures(string text) => [.. Figure().Matches(text).Select(match => match.Value)];

    // A number that is no part of a name such as x64, HTTP/1.1 or .NET 10.
    [GeneratedRegex(@"(?<![\w/.,]|\.NET )\d+(,\d{3})*(\.\d+)?")]
    private static partial Regex Figure();

    [GeneratedRegex(@"\(docs/benchmarks\.md#(?<anchor>[\w-]+)\)")]
    private static partial Regex BenchmarkLink();

    [GeneratedRegex(@"```.*?```|`[^`\n]*`", RegexOptions.Singleline)]
    private static partial Regex Code();
}
