using System.Text.RegularExpressions;

namespace Pico.Tests.Codebase;

/// <summary>Whatever a reader can click in the manual, and each address of it that a program prints, leads somewhere.</summary>
public sealed partial class DocsTests
{
    public static TheoryData<string> Pages { get; } =
        [.. Directory.EnumerateFiles(Path.Combine(Repository.Root, "docs"), "*.md", SearchOption.AllDirectories).Concat(Directory.EnumerateFiles(Repository.Root, "*.md"))
            .Select(path => Path.GetRelativePath(Repository.Root, path)).Concat(["charts/pico/README.md", "manifests/README.md"])
            .Order(StringComparer.Ordinal)];

    private static readonly Lazy<string[]> Sources = new(() =>
    [
        .. new[] { "src", "tests" }.SelectMany(folder => Directory.EnumerateFiles(Path.Combine(Repository.Root, folder), "*.cs", SearchOption.AllDirectories))
            .Select(path => Path.GetRelativePath(Repository.Root, path)),
    ]);

    [Theory]
    [MemberData(nameof(Pages))]
    public void Page_EveryLinkIntoTheRepository_LeadsToAFileAndAHeadingOfIt(string page)
    {
        var path = Path.Combine(Repository.Root, page);
        var broken = new List<string>();
        foreach (Match link in Link().Matches(WithoutCode(File.ReadAllText(path))))
        {
            var target = link.Groups["target"].Value;
            if (target.Contains("://", StringComparison.Ordinal) || target.StartsWith("mailto:", StringComparison.Ordinal))
                continue;
            var (file, anchor) = target.Split('#', 2) is [var before, var after] ? (before, after) : (target, null);
            var linked = file.Length == 0 ? path : Path.GetFullPath(Path.Combine(Path.GetDirectoryName(path)!, file));
            if (!Path.Exists(linked))
                broken.Add($"{target}: there is no {file}");
            else if (anchor is not null && !Anchors(linked).Contains(anchor))
                broken.Add($"{target}: {Path.GetFileName(linked)} has no heading #{anchor}");
        }

        Assert.True(broken.Count == 0, $"{page} has broken links:\n{string.Join('\n', broken)}");
    }

    [Theory]
    [MemberData(nameof(Pages))]
    public void Page_EveryFileOfCodeThatItNames_IsThere(string page)
    {
        var named = SourceFile().Matches(File.ReadAllText(Path.Combine(Repository.Root, page))).Select(m => m.Groups["path"].Value);

        var missing = named.Where(path => !Sources.Value.Any(file => ("/" + file).EndsWith("/" + path, StringComparison.Ordinal)));
        Assert.Empty(missing);
    }

    /// <summary>An interactive zsh, which is the shell of macOS, passes a pasted comment to the command as arguments.</summary>
    [Theory]
    [MemberData(nameof(Pages))]
    public void Page_ItsShellCommands_HaveNoComments(string page)
    {
        var blocks = CodeBlock().Matches(File.ReadAllText(Path.Combine(Repository.Root, page))).Select(block => block.Value.TrimStart().Split('\n'));
        var commands = blocks.SelectMany(lines => lines.Where(line => lines[0] == "```sh" || line.StartsWith("$ ", StringComparison.Ordinal)));

        Assert.All(commands, command => Assert.DoesNotMatch("(^| )# ", command));
    }

    [Fact]
    public void Readme_LeadsToTheIndex_AndThatToEveryPage()
    {
        var docs = Path.Combine(Repository.Root, "docs");
        var index = File.ReadAllText(Path.Combine(docs, "README.md"));
        var pages = Directory.EnumerateFiles(docs, "*.md", SearchOption.AllDirectories).Select(page => Path.GetRelativePath(docs, page)).Except(["README.md"]);

        Assert.Contains("(docs/README.md)", File.ReadAllText(Path.Combine(Repository.Root, "README.md")), StringComparison.Ordinal);
        Assert.All(pages, page => Assert.Matches($@"(?m)^(\*|\d\.) \[[^\]]+\]\({Regex.Escape(page)}\)", index));
    }

    [Fact]
    public void Example_OfTheManifests_IsLinkedFromAPage()
    {
        var manifests = Path.Combine(Repository.Root, "manifests");
        var manual = string.Concat(Pages.Select(page => File.ReadAllText(Path.Combine(Repository.Root, page.Data))));
        var examples = Directory.EnumerateFiles(Path.Combine(manifests, "examples"), "*", SearchOption.AllDirectories);

        Assert.All(examples, example => Assert.Contains($"{Path.GetRelativePath(manifests, example)})", manual, StringComparison.Ordinal));
    }

    [Fact]
    public void Address_ThatTheProgramsOrTheChartName_LeadsToAPageAndAHeadingOfIt()
    {
        var files = Sources.Value.Where(file => file.StartsWith("src", StringComparison.Ordinal)).Select(file => Path.Combine(Repository.Root, file))
            .Concat(Directory.EnumerateFiles(Path.Combine(Repository.Root, "charts"), "*", SearchOption.AllDirectories));
        var addresses = files.SelectMany(file => Address().Matches(File.ReadAllText(file))).Select(m => m.Groups["address"].Value).Distinct().ToArray();

        Assert.Contains("runbook.md#piconoserver", addresses); // the pattern finds them
        Assert.All(addresses, AssertIsInTheManual);
    }

    /// <summary>Installed alerts and status pages link to these sections of the runbook. The list has those of 0.15.0.</summary>
    [Fact]
    public void Address_ThatAReleasePrints_IsStillInTheManual() =>
        Assert.All(File.ReadAllLines(Path.Combine(Repository.Root, "tests/Pico.Tests/Compatibility/released-links.txt")), AssertIsInTheManual);

    private static void AssertIsInTheManual(string address)
    {
        var parts = address.Split('#', 2);
        var page = Path.Combine(Repository.Root, "docs", parts[0]);

        Assert.True(File.Exists(page), $"docs/ has no {parts[0]}.");
        Assert.True(parts.Length == 1 || Anchors(page).Contains(parts[1]), $"docs/{parts[0]} has no heading for {address}.");
    }

    // GitHub numbers the anchors of repeated headings.
    private static HashSet<string> Anchors(string page)
    {
        var anchors = new HashSet<string>(StringComparer.Ordinal);
        foreach (Match heading in Heading().Matches(WithoutBlocks(File.ReadAllText(page))))
        {
            var anchor = MarkdownAnchor.Of(Link().Replace(heading.Groups["text"].Value, "${text}"));
            var unique = anchor;
            for (var number = 1; !anchors.Add(unique); number++)
                unique = $"{anchor}-{number}";
        }

        return anchors;
    }

    private static string WithoutBlocks(string text) => CodeBlock().Replace(text, "");

    private static string WithoutCode(string text) => Code().Replace(WithoutBlocks(text), "");

    [GeneratedRegex(@"docs/(?<address>[a-z/-]+\.md(#[\w-]+)?)|(?<address>[a-z-]+\.md#[\w-]+)")]
    private static partial Regex Address();

    [GeneratedRegex(@"`(?<path>[\w./-]+\.cs)`")]
    private static partial Regex SourceFile();

    // Markdown shows a link with a blank in its target as plain text. It matches here, so that it counts as broken.
    [GeneratedRegex(@"\[(?<text>[^\]]*)\]\((?<target>[^)\n]+)\)")]
    private static partial Regex Link();

    [GeneratedRegex(@"^#{1,6} +(?<text>.+?)\s*$", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"^ *```.*?^ *```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex CodeBlock();

    [GeneratedRegex("`[^`\n]*`")]
    private static partial Regex Code();
}
