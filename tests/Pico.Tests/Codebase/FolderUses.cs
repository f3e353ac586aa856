using System.Text.RegularExpressions;

namespace Pico.Tests.Codebase;

/// <summary>
/// Finds which folder of a project uses the types of which other. It follows the types' names, because a file needs no import for the types of the
/// folders above it.
/// </summary>
internal static partial class FolderUses
{
    /// <summary>The code of each file, by its path in <paramref name="project"/>.</summary>
    public static Dictionary<string, string> ReadProject(string project)
    {
        var root = Path.Combine(Repository.Root, "src", project);
        return Directory.EnumerateFiles(root, "*.cs", SearchOption.AllDirectories)
            .Select(file => Path.GetRelativePath(root, file))
            .Where(file => file.Split('/')[0] is not ("bin" or "obj"))
            .ToDictionary(file => file, file => File.ReadAllText(Path.Combine(root, file)));
    }

    /// <summary>Describes each use of a folder that stands earlier in <paramref name="order"/> than that of the file.</summary>
    public static IEnumerable<string> FindBackward(Dictionary<string, string> files, string[] order)
    {
        var sources = files.Select(file => new Source(file.Key, Comment().Replace(file.Value, ""))).ToArray();
        return from user in sources
               from used in sources
               where order.IndexOf(used.Folder) < order.IndexOf(user.Folder)
               from type in used.Types
               where user.Names(type, used.Namespace)
               select $"{user.File} uses {type} of {used.File}";
    }

    [GeneratedRegex(@"^ *//.*", RegexOptions.Multiline)]
    private static partial Regex Comment();

    [GeneratedRegex(@"^namespace (?<name>[\w.]+);", RegexOptions.Multiline)]
    private static partial Regex NamespaceDeclaration();

    [GeneratedRegex(@"^(public|internal) [a-z ]*(class|struct|record|enum|interface|delegate \S+) (?<name>[A-Z]\w*)", RegexOptions.Multiline)]
    private static partial Regex TypeDeclaration();

    [GeneratedRegex(@"\w+")]
    private static partial Regex Word();

    private sealed class Source(string file, string code)
    {
        private readonly HashSet<string> _words = [.. Word().Matches(code).Select(word => word.Value)];

        public string File => file;

        public string Folder => Path.GetDirectoryName(file)!;

        public string Namespace { get; } = NamespaceDeclaration().Match(code).Groups["name"].Value;

        public string[] Types { get; } = [.. TypeDeclaration().Matches(code).Select(type => type.Groups["name"].Value)];

        /// <summary>True if the code has the type's name, and can mean that type by it.</summary>
        public bool Names(string type, string typeNamespace)
        {
            if (!_words.Contains(type))
                return false;
            var isInside = $"{Namespace}.".StartsWith($"{typeNamespace}.", StringComparison.Ordinal);
            var isImported = code.Contains($"using {typeNamespace};", StringComparison.Ordinal);
            var isQualified = Regex.IsMatch(code, $@"\b{typeNamespace.Split('.')[^1]}\.{type}\b");
            // A member may have the same name: after a dot, or as the label in a pattern.
            var standsAlone = Regex.IsMatch(code, $@"(?<![.\w]){type}\b(?!:)");
            return isQualified || (standsAlone && (isInside || isImported));
        }
    }
}
