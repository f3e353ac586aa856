using Pico.Options.Files;
using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace Pico.Kubernetes.Resources.Client;

/// <summary>A part of a kubeconfig file. A missing part is empty.</summary>
/// <param name="Node">The part's YAML.</param>
/// <param name="Folder">The file's folder: relative paths start there.</param>
internal readonly record struct KubeConfigPart(YamlNode? Node, string Folder)
{
    /// <summary>The part's text; null if it has none.</summary>
    public string? Text => Node is YamlScalarNode { Value.Length: > 0 } scalar and not { Style: ScalarStyle.Plain, Value: "null" or "~" } ? scalar.Value : null;

    /// <summary>The file that the part names; null if it names none.</summary>
    public string? File => Text is { } path ? Path.GetFullPath(path, Folder) : null;

    /// <summary>The member of that name.</summary>
    public KubeConfigPart this[string name] => new(Node is YamlMappingNode members && members.Children.TryGetValue(name, out var member) ? member : null, Folder);

    /// <summary>Reads a whole file. Throws <see cref="FormatException"/> if it is not YAML.</summary>
    public static KubeConfigPart Read(string file)
    {
        var yaml = new YamlStream();
        var text = InputFile.Decode(InputFile.ReadBytes(file));
        var parser = new Parser(new StringReader(text));
        try
        {
            yaml.Load(new MergingParser(parser));
        }
        catch (YamlException e)
        {
            throw new FormatException($"{file}, {Locate(e, text, parser.Current?.Start.Line ?? 1)}", e);
        }
        catch (Exception e) when (e is InvalidOperationException or ArgumentException or OverflowException or IndexOutOfRangeException)
        {
            // YamlDotNet's scanner throws these for some broken texts.
            throw new FormatException($"{file} is not valid YAML", e);
        }

        return new(yaml.Documents.FirstOrDefault()?.RootNode, Path.GetDirectoryName(Path.GetFullPath(file))!);
    }

    /// <summary>The items of a list.</summary>
    public IEnumerable<KubeConfigPart> Items()
    {
        var folder = Folder;
        return Node is YamlSequenceNode items ? items.Select(item => new KubeConfigPart(item, folder)) : [];
    }

    // The library often reports where the enclosing mapping began. The mistake is at or after the last thing that it has read.
    private static string Locate(YamlException mistake, string text, long lastRead)
    {
        var line = (int)Math.Max(lastRead, mistake.Start.Line);
        var following = text.ReplaceLineEndings("\n").Split('\n').Skip(line - 1).ToList();
        var tab = following.FindIndex(each => each.TrimStart(' ').StartsWith('\t'));
        var isOfTab = tab is 0 or 1 || (tab > 1 && mistake.Message.Contains("tab", StringComparison.Ordinal));
        return isOfTab ? $"line {line + tab}: found a tab; indent with spaces" : $"line {line}: {mistake.Message}";
    }
}
