using System.Text.RegularExpressions;

namespace Pico.IntegrationTests.ClientProxy;

/// <summary>The code blocks of the client proxy's page, or of another, and the samples that it links to, as a reader would copy them.</summary>
internal static partial class Guide
{
    /// <summary>The blocks in <paramref name="language"/> between <paramref name="heading"/> and the next heading. There is at least one.</summary>
    public static string[] Blocks(string heading, string language = "sh", string page = "many-customers.md")
    {
        var text = File.ReadAllText(Path.Combine(Repository.Root, "docs", page));
        var section = Assert.Single(Heading().Split(text), section => section.StartsWith(heading + "\n", StringComparison.Ordinal));
        string[] blocks = [.. Block().Matches(section).Where(block => block.Groups["language"].Value == language).Select(block => block.Groups["text"].Value)];
        Assert.NotEmpty(blocks);
        return blocks;
    }

    /// <summary>All shell blocks under <paramref name="heading"/>, as one script.</summary>
    public static string Script(string heading) => string.Concat(Blocks(heading));

    /// <summary>The text of the file at <paramref name="path"/> in the folder <c>samples</c>.</summary>
    public static string Sample(string path) => File.ReadAllText(Path.Combine(Repository.Root, "samples", path));

    [GeneratedRegex("^#+ ", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"^```(?<language>[a-z]+)\n(?<text>.*?)^```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Block();
}
