namespace Pico.IntegrationTests.Docs;

/// <summary>Reads a page of the manual, or one section of it, by an address such as <c>docs/publish.md#create-a-test-token</c>.</summary>
internal static class ManualPage
{
    /// <summary>The file that an address names, from the repository's root.</summary>
    public static string FileOf(string address) => address.Split('#')[0];

    /// <summary>The page's lines. Those outside the section and its subsections are blank, so that the others keep their numbers.</summary>
    public static string[] Read(string address)
    {
        var lines = File.ReadAllLines(Path.Combine(Repository.Root, FileOf(address)));
        if (address.Split('#') is not [_, var anchor])
            return lines;

        var start = Array.FindIndex(lines, line => LevelOf(line) is not null && MarkdownAnchor.Of(line) == anchor);
        Assert.True(start >= 0, $"There is no heading for {address}.");
        var next = Array.FindIndex(lines, start + 1, line => LevelOf(line) <= LevelOf(lines[start]));
        return [.. Enumerable.Repeat("", start), .. next < 0 ? lines[start..] : lines[start..next]];
    }

    // A line with a single # is the page's title, or a comment in a block of code.
    private static int? LevelOf(string line) => line.StartsWith("##", StringComparison.Ordinal) ? line.TakeWhile(c => c == '#').Count() : null;
}
