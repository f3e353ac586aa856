using System.Reflection;

namespace Pico.Tests.Fixtures;

/// <summary>Reads the product's C# source, for tests that look for a text in it.</summary>
internal static class ProductSource
{
    /// <summary>The code of <paramref name="project"/>, or of all projects, without comment lines.</summary>
    public static string Read(string project = "")
    {
        var files = Directory.EnumerateFiles(Path.Combine(Repository.Root, "src", project), "*.cs", SearchOption.AllDirectories);
        return string.Join('\n', files.SelectMany(File.ReadLines).Where(line => !line.AsSpan().TrimStart().StartsWith("//", StringComparison.Ordinal)));
    }

    /// <summary>The assemblies of <c>pico</c>: its own, and those of all the projects that it uses.</summary>
    public static IEnumerable<Assembly> LoadAssemblies() =>
        Directory.EnumerateDirectories(Path.Combine(Repository.Root, "src")).Select(folder => Path.GetFileName(folder))
            .Where(project => File.Exists(Path.Combine(AppContext.BaseDirectory, $"{project}.dll")))
            .Append("pico")
            .Select(name => Assembly.Load(name));
}
