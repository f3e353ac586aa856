using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Docs;
using Pico.IntegrationTests.Fixtures;

namespace Pico.ClusterTests.Docs;

/// <summary>A reader's shell in the root of a clone, after <c>make kit</c>. The folder has the samples, the packaged chart and the binaries.</summary>
internal sealed class Terminal : IAsyncDisposable
{
    private static readonly TimeSpan Longest = TimeSpan.FromMinutes(6);

    private readonly TempFolder _clone = new();
    private readonly TempFolder _home = new();
    private readonly List<BackgroundProcess> _jobs = [];
    private readonly IReadOnlyDictionary<string, string> _environment;
    private readonly (string Shown, string Here)[] _standIns;

    // Each command has a shell of its own, which first repeats every cd and export so far.
    private string _prelude;

    private Terminal(Kubectl kubectl, (string Shown, string Here)[] standIns)
    {
        _environment = kubectl.Environment;
        _standIns = [("~/", $"{_home.Path}/"), .. standIns];
        _prelude = $"set -eo pipefail\ncd '{_clone.Path}'\n";
    }

    /// <summary>The commands with which the manual leads to the working directory of its guides.</summary>
    public static IEnumerable<DocumentedCommand> ToWorkingDirectory => DocumentedCommand.Of("docs/install.md#prepare-a-working-directory");

    /// <summary>Prepares the folder. <paramref name="standIns"/> replace text in the pages' commands and files.</summary>
    public static async Task<Terminal> OpenAsync(PicoRelease pico, params (string Shown, string Here)[] standIns)
    {
        var terminal = new Terminal(await pico.ClusterAsync(), standIns);
        ProgramFolder.Fill(terminal._clone.File("artifacts/kit/bin"));
        var packed = await terminal.ExecuteAsync($"""
            cp -R '{Repository.Root}/charts' '{Repository.Root}/manifests' .
            sed -i 's#^  registry: ""#  registry: "{Images.Registry}"#' charts/pico/values.yaml
            helm package charts/pico --app-version {Images.Version} --destination artifacts/kit
            """);
        packed.Succeeded();
        return terminal;
    }

    /// <summary>Saves the files that a page shows in the current directory.</summary>
    public async Task SaveFilesAsync(string page)
    {
        var directory = (await ExecuteAsync("pwd")).Succeeded().Text.TrimEnd();
        foreach (var (name, text) in DocumentedCommand.FilesOf(page))
            _clone.Write(Path.Combine(directory, name), Localize(text));
    }

    /// <summary>Runs a command, which must succeed, and returns both its standard error and its output.</summary>
    public async Task<string> RunAsync(DocumentedCommand command)
    {
        var result = await ExecuteAsync(Localize(command.Text));
        var output = result.Error + result.Text;
        var report = $"{command.Where}: {command.Text}: exit code {result.ExitCode}\n{output}";
        TestContext.Current.SendDiagnosticMessage(report);
        Assert.True(result.ExitCode == 0, report);

        if (command.Text.Split(' ')[0] is "cd" or "export")
            _prelude += $"{Localize(command.Text)}\n";
        return output;
    }

    /// <summary>Starts a command in the background, and does not wait for it.</summary>
    public BackgroundProcess StartJob(DocumentedCommand command)
    {
        var job = BackgroundProcess.Start(Tool.Bash.Require(), ["-c", $"{_prelude}exec {Localize(command.Text).TrimEnd(' ', '&')}"], _environment);
        _jobs.Add(job);
        return job;
    }

    /// <summary>Stops all commands that run in the background.</summary>
    public async Task StopJobsAsync()
    {
        foreach (var job in _jobs)
            await job.DisposeAsync();
        _jobs.Clear();
    }

    public async ValueTask DisposeAsync()
    {
        await StopJobsAsync();
        _clone.Dispose();
        _home.Dispose();
    }

    private Task<CommandResult> ExecuteAsync(string script) =>
        new Command(Tool.Bash, "-c", _prelude + script) { Environment = _environment, Timeout = Longest }.RunAsync();

    private string Localize(string text) =>
        _standIns.Aggregate(text, (result, standIn) => result.Replace(standIn.Shown, standIn.Here, StringComparison.Ordinal));
}
