using Pico.Core.Files;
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
            // The library can report where the enclosing mapping began, so the last thing that it has read counts too.
            var line = Math.Max(parser.Current?.Start.Line ?? 1, e.Start.Line);
            var mistake = InputFile.FindTab(text, line) is { } tab ? $"line {tab}: found a tab; indent with spaces" : $"line {line}: {e.Message}";
            throw new FormatException($"{file}, {mistake}", e);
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
}
