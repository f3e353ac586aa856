using System.IO.Compression;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Windows;

/// <summary>The agent for Windows: the file that PICO_TEST_WINDOWS_AGENT names, or else the release's.</summary>
internal static class WindowsProgram
{
    /// <summary>Puts it into <paramref name="folder"/>, and gives its path.</summary>
    public static string CopyTo(string folder)
    {
        var program = Path.Combine(folder, "pico-agent.exe");
        if (Environment.GetEnvironmentVariable("PICO_TEST_WINDOWS_AGENT") is { Length: > 0 } named)
            File.Copy(named, program);
        else
            ZipFile.ExtractToDirectory(Path.Combine(ReleaseFolder.Source, $"pico-agent-{ReleaseFolder.Version}-win-x64.zip"), folder);
        return program;
    }
}
