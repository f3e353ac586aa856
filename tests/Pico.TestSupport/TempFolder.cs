namespace Pico.TestSupport;

/// <summary>A folder that is gone with the test.</summary>
/// <param name="parent">Where it lies, if not among the temporary files.</param>
public sealed class TempFolder(string? parent = null) : IDisposable
{
    public string Path { get; } =
        (parent is null ? Directory.CreateTempSubdirectory("pico-") : Directory.CreateDirectory($"{parent}/pico-{Guid.NewGuid():N}")).FullName;

    /// <summary>Writes a file and gives its path.</summary>
    public string Write(string name, string text)
    {
        var path = File(name);
        Directory.CreateDirectory(System.IO.Path.GetDirectoryName(path)!);
        System.IO.File.WriteAllText(path, text);
        return path;
    }

    /// <summary>The path of a file in the folder.</summary>
    public string File(string name) => System.IO.Path.Combine(Path, name);

    public void Dispose() => Directory.Delete(Path, recursive: true);
}
