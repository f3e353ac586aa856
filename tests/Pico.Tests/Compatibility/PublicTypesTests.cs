namespace Pico.Tests.Compatibility;

/// <summary>
/// A public type keeps its full name, also if its file moves to another folder. public-types.txt lists them all, and <c>PICO_TEST_ACCEPT=1</c> only adds
/// to it. Pico.AspNetCore has a list of its own, PublicAPI.Shipped.txt.
/// </summary>
public sealed class PublicTypesTests
{
    private const string List = "tests/Pico.Tests/Compatibility/public-types.txt";

    [Fact]
    public void PublicTypes_KeepTheirFullNames()
    {
        var listed = File.ReadAllLines(Path.Combine(Repository.Root, List));
        var types = ProductSource.LoadAssemblies().SelectMany(assembly => assembly.GetExportedTypes());
        var names = types.Where(type => type is { IsNested: false, Namespace: not null })
            .Select(type => type.FullName).Order(StringComparer.Ordinal).ToArray();

        Assert.Empty(listed.Except(names));
        StoredFile.Check(List, string.Join('\n', names) + "\n", "Make the new type internal, or run this test with PICO_TEST_ACCEPT=1.");
    }
}
