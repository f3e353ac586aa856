using System.Text.RegularExpressions;

namespace Pico.Tests.Docs;

/// <summary>Each page of the manual stays short enough to be read. Words are counted as <c>wc -w</c> counts them.</summary>
public sealed partial class ManualSizeTests
{
    private const int MaxWordsOfPage = 3_000;

    private const string Remedy = "Delete facts by the rules in docs/development.md#the-manual, and do not squeeze sentences.";

    // They are generated, or a test holds them to the chart. So they grow with the product.
    private static readonly string[] References = ["docs/configuration.md", "docs/metrics.md", "docs/permissions.md"];

    private static readonly string[] ForContributors = ["docs/architecture.md", "docs/development.md", "docs/protocol.md", "docs/testing.md"];

    [Fact]
    public void PagesForUsers_Each_StaysWithinItsBound()
    {
        var tooLong = ListPagesForUsers().Where(page => CountWords(page) > MaxWordsOfPage).Select(page => $"{page} ({CountWords(page)})").ToArray();

        Assert.True(tooLong.Length == 0, $"These pages have more than {MaxWordsOfPage} words: {string.Join(", ", tooLong)}. {Remedy}");
    }

    [Fact]
    public void Readme_StaysUnder900Words() => Assert.InRange(CountWords("README.md"), 1, 899);

    private static string[] ListPagesForUsers()
    {
        var pages = Directory.EnumerateFiles(Path.Combine(Repository.Root, "docs"), "*.md").Select(path => $"docs/{Path.GetFileName(path)}");
        return [.. pages.Append("README.md").Except(References).Except(ForContributors)];
    }

    private static int CountWords(string page)
    {
        var written = GeneratedPart().Replace(File.ReadAllText(Path.Combine(Repository.Root, page)), "");
        return Word().Count(written);
    }

    // The markers of GeneratedSection.
    [GeneratedRegex("<!-- generated: .*?<!-- end of generated -->", RegexOptions.Singleline)]
    private static partial Regex GeneratedPart();

    [GeneratedRegex(@"\S+")]
    private static partial Regex Word();
}
