namespace Pico.Tests.Fixtures;

/// <summary>A file of the repository that holds what a test gets. With <c>PICO_TEST_ACCEPT=1</c>, the test writes the file.</summary>
internal static class StoredFile
{
    /// <summary>Fails unless the file holds <paramref name="text"/>. The path begins at the repository's root.</summary>
    public static void Check(string path, string text, string advice)
    {
        var file = Path.Combine(Repository.Root, path);
        if (File.Exists(file) && File.ReadAllText(file) == text)
            return;
        Assert.True(Environment.GetEnvironmentVariable("PICO_TEST_ACCEPT") == "1", $"{path} is out of date. {advice}");
        File.WriteAllText(file, text);
    }
}
