namespace Pico.Options.Files;

/// <summary>Windows logs in at another machine, as the user, as soon as a program looks whether a file is there.</summary>
public static class NetworkPath
{
    /// <summary>True if this is Windows, and <paramref name="path"/> may lead to another machine.</summary>
    public static bool Is(string path) => OperatingSystem.IsWindows() && HasForm(path);

    /// <summary>True for <c>\\host\share</c>, and for the paths of devices, which can stand for it.</summary>
    internal static bool HasForm(string path) => path.TrimStart() is ['\\' or '/', '\\' or '/' or '?', ..];
}
