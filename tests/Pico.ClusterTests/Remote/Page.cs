using System.Text.RegularExpressions;
using Pico.IntegrationTests.Docs;
using Pico.Tests;

namespace Pico.ClusterTests.Remote;

/// <summary>The commands, files and recipes of the page on remote services. The tests take them from there, so the page cannot drift.</summary>
internal static partial class Page
{
    public const string Name = "docs/remote-services.md";

    /// <summary>The rows of the table of recipes.</summary>
    public static IEnumerable<(string Id, string Protocol, int Port, string Entry)> Recipes =>
        Recipe().Matches(File.ReadAllText(Path.Combine(Repository.Root, Name)))
            .Select(row => (row.Groups["id"].Value, row.Groups["protocol"].Value, int.Parse(row.Groups["port"].ValueSpan), row.Groups["entry"].Value));

    /// <summary>The one command that begins with <paramref name="start"/>.</summary>
    public static string Command(string start) => Assert.Single(DocumentedCommand.Of(Name), c => c.Text.StartsWith(start, StringComparison.Ordinal)).Text;

    /// <summary>The content of a file that the page shows.</summary>
    public static string Yaml(string name) => Assert.Single(DocumentedCommand.FilesOf(Name), file => file.Name == name).Text;

    [GeneratedRegex(@"\| `(?<protocol>\w+)` \| (?<port>\d+) \| `(?<entry>(?<id>[a-z-]+)/[^`]+)` \|")]
    private static partial Regex Recipe();
}
