namespace Pico.Tests.Codebase;

/// <summary>A file has one job. One that outgrows this length is split into types.</summary>
public sealed class FileLengthTests
{
    private const int MostLines = 400;

    [Fact]
    public void Source_HasNoLongFile() => Assert.Empty(
        from file in Directory.EnumerateFiles(Path.Combine(Repository.Root, "src"), "*.cs", SearchOption.AllDirectories)
        where !file.Contains("/obj/", StringComparison.Ordinal) && File.ReadLines(file).Count() > MostLines
        select Path.GetRelativePath(Repository.Root, file));
}
