namespace Pico.Core.Files;

/// <summary>Detects Windows network paths. Merely checking that such a file exists makes Windows authenticate to the other machine as the user.</summary>
public static class UncPath
{
    /// <summary>True if this is Windows, and <paramref name="path"/> may lead to another machine.</summary>
    public static bool Is(string path) => OperatingSystem.IsWindows() && HasForm(path);

    /// <summary>True for <c>\\host\share</c>, and for device paths, which can also name a share.</summary>
    internal static bool HasForm(string path) => path.TrimStart() is ['\\' or '/', '\\' or '/' or '?', ..];
}
