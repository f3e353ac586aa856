using Pico.Benchmarks.Processes;

namespace Pico.Benchmarks;

/// <summary>The folders of a run: the repository's root, its artifacts, and a temporary folder that goes with the run.</summary>
internal sealed class Workspace : IDisposable
{
    public Workspace()
    {
        Artifacts = Directory.CreateDirectory(Path.Combine(Root, "artifacts")).FullName;
        Temporary = Directory.CreateTempSubdirectory("pico-bench-").FullName;
        // nginx's workers, which run as another user when started by root, must get in.
        File.SetUnixFileMode(Temporary, (UnixFileMode)0b111_101_101);
        Credentials = Credentials.Create(Temporary, TimeProvider.System);
        KeyExchange.Choose(Temporary);
    }

    /// <summary>The benchmarks' own executable, which also has the verbs of their services.</summary>
    public static string ThisProgram { get; } = Path.Combine(AppContext.BaseDirectory, "Pico.Benchmarks");

    public string Root { get; } = Repository.Root;

    public string Artifacts { get; }

    public string Temporary { get; }

    /// <summary>What secures ports and tunnels in this run.</summary>
    public Credentials Credentials { get; }

    /// <summary>Where the service logs how many bytes it has read of each upload.</summary>
    public string UploadLog => Path.Combine(Temporary, "uploads.log");

    /// <summary>Makes the files that the service serves, of random bytes, and gives their folder.</summary>
    public string CreateServiceFiles()
    {
        var folder = Directory.CreateDirectory(Path.Combine(Temporary, "files")).FullName;
        var random = new Random(1);
        foreach (var scenario in Scenario.All)
        {
            var content = new byte[scenario.IsUpload ? 0 : scenario.Bytes];
            random.NextBytes(content);
            File.WriteAllBytes(folder + scenario.Path, content);
        }

        return folder;
    }

    public void Dispose() => Directory.Delete(Temporary, recursive: true);
}
