using System.Text.RegularExpressions;
using Pico.Cli.Reference;

namespace Pico.Tests.Compatibility;

/// <summary>docs/reference.json lists the categories that the code logs with, so <see cref="ReleasedNamesTests"/> notices one that a move changes.</summary>
public sealed partial class LogCategoryTests
{
    [Fact]
    public void Categories_OfTheCode_AreThoseOfTheList()
    {
        var types = ProductSource.LoadAssemblies().SelectMany(assembly => assembly.GetTypes()).ToLookup(type => type.Name);
        var sources = Directory.EnumerateFiles(Path.Combine(Repository.Root, "src"), "*.cs", SearchOption.AllDirectories).Select(File.ReadAllText);

        var used = sources.SelectMany(source => FindCategories(source, types)).ToHashSet();

        Assert.Empty(LogCategories.All.Except(used));
        Assert.Empty(used.Except(LogCategories.All));
    }

    private static IEnumerable<string> FindCategories(string source, ILookup<string, Type> types)
    {
        foreach (Match match in NamedCategory().Matches(source))
            yield return match.Groups["name"].Value;

        foreach (Match match in TypedLogger().Matches(source))
        {
            // Of two types with one name, the file means the one whose namespace it declares or imports. The framework's types have no candidate.
            var type = types[match.Groups["type"].Value].MaxBy(candidate => source.Contains($" {candidate.Namespace};", StringComparison.Ordinal));
            if (type is not null)
                yield return type.FullName!;
        }
    }

    [GeneratedRegex(@"(CreateLogger\(|Category = )""(?<name>Pico[\w.]*)""")]
    private static partial Regex NamedCategory();

    [GeneratedRegex(@"(ILogger|CreateLogger)<(?<type>\w+)>")]
    private static partial Regex TypedLogger();
}
