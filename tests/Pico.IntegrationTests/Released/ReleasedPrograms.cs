using Pico.IntegrationTests.Fixtures;
using Pico.Tests;

namespace Pico.IntegrationTests.Released;

/// <summary>
/// The programs of the first release, as its users still run them: from the archive in the folder that PICO_TEST_RELEASED names, else built from the repository's history. Without either, the test is
/// skipped. What was built is kept in <c>artifacts/released</c>, since that takes minutes and the commit never changes.
/// </summary>
internal static class ReleasedPrograms
{
    /// <summary>The commit that was released.</summary>
    public const string Commit = "55c4bf5";

    private static readonly TimeSpan BuildTime = TimeSpan.FromMinutes(10);
    private static readonly TempFolder Folder = new();
    private static readonly Lazy<Task<string>> Made = new(MakeAsync);

    static ReleasedPrograms() => AppDomain.CurrentDomain.ProcessExit += static (_, _) => Folder.Dispose();

    /// <summary>The surroundings in which the released programs are started.</summary>
    public static async Task<Surroundings> GetAsync()
    {
        var folder = await Made.Value;
        return Surroundings.Here with { Programs = new([Path.Combine(folder, "server/pico")], Path.Combine(folder, "agent/pico-agent")) };
    }

    private static async Task<string> MakeAsync()
    {
        if (Environment.GetEnvironmentVariable("PICO_TEST_RELEASED") is { Length: > 0 } archives)
        {
            (await Command.RunAsync(new("tar", "tar xz-utils"), "--extract", "--xz", "--file", Path.Combine(archives, Commit + ".tar.xz"), "--directory", Folder.Path)).Succeeded();
            return Folder.Path;
        }

        var kept = Path.Combine(Directory.CreateDirectory(Path.Combine(Repository.Root, "artifacts/released")).FullName, Commit);
        await using var onlyOne = await LockAsync(kept + ".lock");
        if (!Directory.Exists(kept))
        {
            await BuildAsync(kept + ".new");
            Directory.Move(kept + ".new", kept);
        }

        return kept;
    }

    // Another test process may be building them.
    private static async Task<FileStream> LockAsync(string path)
    {
        FileStream? held = null;
        await Deadline.UntilAsync("no other process builds the released programs", 2 * BuildTime, () =>
            Record.Exception(() => held = new(path, FileMode.OpenOrCreate, FileAccess.Write, FileShare.None)) is null);
        return held!;
    }

    private static async Task BuildAsync(string target)
    {
        var root = Repository.Root;
        if ((await Command.RunAsync(Tool.Git, "-C", root, "cat-file", "-e", Commit + "^{commit}")).ExitCode != 0)
            throw Tool.Lacking($"The history has no commit {Commit}, as in a shallow clone, and PICO_TEST_RELEASED names no folder with its programs.");
        var source = Folder.File("source");
        Directory.CreateDirectory(source);
        (await Command.RunAsync(Tool.Git, "-C", root, "archive", "--output", Folder.File("source.tar"), Commit)).Succeeded();
        (await Command.RunAsync(new("tar", "tar"), "--extract", "--file", Folder.File("source.tar"), "--directory", source)).Succeeded();
        await PublishAsync("src/Pico.Cli", "server");
        await PublishAsync("src/Pico.AgentCli", "agent", "-p:PublishAot=false");

        async Task PublishAsync(string project, string output, params string[] options) =>
            (await new Command(new("dotnet", "dotnet-sdk-10.0"), ["publish", project, "--output", Path.Combine(target, output), "--nologo", "-p:RunAnalyzers=false", .. options])
            {
                WorkingDirectory = source,
                Timeout = BuildTime,
            }.RunAsync()).Succeeded();
    }
}
