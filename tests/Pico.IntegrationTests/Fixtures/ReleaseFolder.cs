using System.Runtime.InteropServices;

namespace Pico.IntegrationTests.Fixtures;

/// <summary>The folder that <c>make release</c> has filled. PICO_TEST_ARTIFACTS names it.</summary>
internal static class ReleaseFolder
{
    /// <summary>The folder. A test that asks without one is skipped.</summary>
    public static string Source => Environment.GetEnvironmentVariable("PICO_TEST_ARTIFACTS") is { Length: > 0 } folder
        ? Path.TrimEndingDirectorySeparator(folder)
        : throw Tool.Lacking("There is no release to test: run make release, and set PICO_TEST_ARTIFACTS to its folder.");

    /// <summary>The release's version.</summary>
    public static string Version => Path.GetFileName(Source);

    /// <summary>This machine's architecture, as the files name it.</summary>
    public static string Architecture => RuntimeInformation.OSArchitecture.ToString().ToLowerInvariant();

    /// <summary>Copies files to an empty folder outside the checkout.</summary>
    public static TempFolder Copy(string pattern)
    {
        var files = Directory.GetFiles(Source, pattern);
        Assert.NotEmpty(files);
        var folder = new TempFolder();
        foreach (var file in files)
            File.Copy(file, folder.File(Path.GetFileName(file)));
        return folder;
    }
}
