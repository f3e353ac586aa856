using System.Text;
using System.Text.RegularExpressions;
using Pico.Configuration.Reference;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;
using YamlDotNet.RepresentationModel;

namespace Pico.Tests.Docs;

/// <summary>Writes the chart's values as Markdown tables. The comment directly above a key is its description.</summary>
internal static partial class ChartValueTables
{
    private const string Header = "\n| Value | Default | Description |\n|---|---|---|\n";

    /// <summary>One table for the single values at the top level of <paramref name="yaml"/>, and one for each group there.</summary>
    public static string Write(string yaml)
    {
        using var reader = new StringReader(yaml);
        var stream = new YamlStream();
        stream.Load(reader);
        var values = ReadGroup(stream.Documents[0].RootNode, "", yaml.Split('\n'));

        var text = new StringBuilder("\n### General\n").Append(Header);
        WriteRows(text, values.Where(value => !value.IsGroup));
        foreach (var group in values.Where(value => value.IsGroup))
        {
            text.Append($"\n### {group.Path}\n");
            if (group.Description.Length > 0)
                text.Append($"\n{group.Description}\n");
            WriteRows(text.Append(Header), group.Children);
        }

        return text.ToString();
    }

    private static void WriteRows(StringBuilder text, IEnumerable<Value> values)
    {
        foreach (var value in values)
        {
            if (!value.IsGroup)
                text.Append($"| `{value.Path}` | `{Format(value.Default)}` | {value.Description} |\n");
            else if (value.Description.Length > 0)
                text.Append($"| `{value.Path}.*` | | {value.Description} |\n");
            WriteRows(text, value.Children);
        }
    }

    // A mapping in braces counts as one value.
    private static List<Value> ReadGroup(YamlNode node, string prefix, string[] lines)
    {
        if (node is not YamlMappingNode { Style: MappingStyle.Block } group)
            return [];

        var values = new List<Value>();
        foreach (var (key, child) in group.Children)
            values.Add(new($"{prefix}{key}", child, Describe(key, lines), ReadGroup(child, $"{prefix}{key}.", lines)));
        return values;
    }

    private static string Describe(YamlNode key, string[] lines)
    {
        var above = lines.Take((int)key.Start.Line - 1).Reverse();
        var comment = above.TakeWhile(line => CommentStart().IsMatch(line)).Reverse().Select(line => CommentStart().Replace(line, "")).ToArray();

        // Indented lines are an example in YAML, which does not fit into a cell.
        var prose = comment.Where(line => !line.StartsWith(' ')).ToArray();
        var description = OptionTable.Escape(string.Join(' ', prose));
        if (prose.Length < comment.Length)
            description = $"{description.TrimEnd(':', '.')}. See the example in [values.yaml](values.yaml).";
        return ManualPage().Replace(description, "[$0](../../$0)");
    }

    private static string Format(YamlNode node) => node switch
    {
        YamlMappingNode mapping => $"{{{string.Join(", ", mapping.Select(entry => $"{entry.Key}: {Format(entry.Value)}"))}}}",
        YamlSequenceNode sequence => $"[{string.Join(", ", sequence.Select(Format))}]",
        YamlScalarNode { Style: ScalarStyle.Plain } => $"{node}",
        _ => $"\"{node}\"",
    };

    [GeneratedRegex("^ *#( --)? ?")]
    private static partial Regex CommentStart();

    [GeneratedRegex(@"docs/[a-z-]+\.md(#[\w-]+)?")]
    private static partial Regex ManualPage();

    private sealed record Value(string Path, YamlNode Default, string Description, List<Value> Children)
    {
        public bool IsGroup => Children.Count > 0;
    }
}
