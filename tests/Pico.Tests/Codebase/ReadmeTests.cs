using System.Text.RegularExpressions;

namespace Pico.Tests.Codebase;

/// <summary>The README's figures follow the benchmarks, and its manifests the sample. Whether the figures are a fair choice, no test can tell.</summary>
public sealed partial class ReadmeTests
{
    [Fact]
    public void Figure_OfTheReadme_StandsInTheSectionOfTheBenchmarksThatItsLineLinksTo()
    {
        var performance = Assert.Single(Read("README.md").Split("\n## "), section => section.StartsWith("Performance\n", StringComparison.Ordinal));
        var claims = Code().Replace(performance, "").Split('\n').Where(line => Figures(line).Length > 0).ToArray();
        var sections = Read("docs/benchmarks.md").Split("\n## ").ToDictionary(section => section.Split('\n')[0].ToLowerInvariant().Replace(' ', '-'));

        Assert.InRange(claims.Length, 1, 3); // more belong in the benchmarks
        Assert.All(claims, claim =>
        {
            var section = Assert.Contains(BenchmarkLink().Match(claim).Groups["anchor"].Value, sections);
            var inMilliseconds = Seconds().Replace(claim, ",000 ms");
            Assert.Empty(Figures(inMilliseconds).Except(Figures(section)));
        });
    }

    [Fact]
    public void QuickStart_ItsManifests_AreExcerptsOfTheSample()
    {
        var samples = Unindent(Read("manifests/examples/quickstart/shop.yaml"));
        var excerpts = Read("README.md").Split("```yaml\n").Skip(1).Select(rest => Unindent(rest.Split("```")[0])).ToArray();

        Assert.NotEmpty(excerpts);
        Assert.All(excerpts, excerpt => Assert.Contains(excerpt, samples, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("README.md")]
    [InlineData("docs/install.md")]
    [InlineData("docs/connect-a-customer.md")]
    [InlineData("manifests/README.md")]
    public void Page_ItsCommands_NameThisVersion(string page)
    {
        var version = Assert.Single(NamedVersion().Matches(Read(page)).Select(match => match.Value).Distinct());

        Assert.Contains($"<Version>{version}</Version>", Read("Directory.Build.props"), StringComparison.Ordinal);
    }

    [Fact]
    public void Changelog_BeginsWithThisVersion()
    {
        var newest = Read("CHANGELOG.md").Split('\n').First(line => line.StartsWith("## ", StringComparison.Ordinal));

        Assert.Contains($"<Version>{newest.Split(' ')[1]}</Version>", Read("Directory.Build.props"), StringComparison.Ordinal);
    }

    private static string Read(string path) => File.ReadAllText(Path.Combine(Repository.Root, path));

    private static string[] Figures(string text) => [.. Figure().Matches(text).Select(match => match.Value)];

    private static string Unindent(string text) => string.Join('\n', text.Split('\n', StringSplitOptions.TrimEntries));

    [GeneratedRegex(@"(?<=pico-|pico-agent:|VERSION=)\d+\.\d+\.\d+")]
    private static partial Regex NamedVersion();

    // A number that is no part of a name such as x64, HTTP/1.1 or .NET 11.
    [GeneratedRegex(@"(?<![\w/.,]|\.NET )\d+(,\d{3})*(\.\d+)?")]
    private static partial Regex Figure();

    [GeneratedRegex(@"(?<=\d) s\b")]
    private static partial Regex Seconds();

    [GeneratedRegex(@"\(docs/benchmarks\.md#(?<anchor>[\w-]+)\)")]
    private static partial Regex BenchmarkLink();

    [GeneratedRegex(@"```.*?```|`[^`\n]*`", RegexOptions.Singleline)]
    private static partial Regex Code();
}
