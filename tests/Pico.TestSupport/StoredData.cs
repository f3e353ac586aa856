namespace Pico.TestSupport;

/// <summary>What the releases have written, in <c>tests/stored</c>. Its README says what each format added.</summary>
public static class StoredData
{
    private const int Newest = 13;

    /// <summary>The formats from <paramref name="first"/> to the newest.</summary>
    public static IEnumerable<int> FormatsFrom(int first) => Enumerable.Range(first, Newest - first + 1);

    /// <summary>Where a file of that format is.</summary>
    public static string PathOf(int format, string name) => Path.Combine(Repository.Root, "tests", "stored", $"{format}", name);

    /// <summary>The text of a file of that format.</summary>
    public static string Read(int format, string name) => File.ReadAllText(PathOf(format, name));
}
