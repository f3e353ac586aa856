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
}
