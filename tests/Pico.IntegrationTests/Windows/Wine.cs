using System.Runtime.InteropServices;

namespace Pico.IntegrationTests.Windows;

/// <summary>A Windows machine of the tests' own under Debian's Wine, made by the first test that asks. It shares loopback with this one.</summary>
public sealed class Wine : IAsyncDisposable
{
    // Debian's /usr/bin/wine is a script that wants the 32-bit half too.
    private static readonly Tool Loader = new("/usr/lib/wine/wine64", "wine wine64");
    private static readonly Tool Server = new("/usr/lib/wine/wineserver64", "wine wine64");
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    private readonly TempFolder _folder = new();
    private readonly Lazy<Task> _started;
    private readonly Dictionary<string, string> _environment;

    /// <summary>Starts nothing yet.</summary>
    public Wine()
    {
        _started = new(BootAsync);
        _environment = new()
        {
            ["WINEPREFIX"] = _folder.Path,
            ["WINEARCH"] = "win64",
            ["WINEDEBUG"] = "-all",
            // No menu entries, no download of a browser, and no debugger that would keep a crashed program alive.
            ["WINEDLLOVERRIDES"] = "winemenubuilder.exe=d;winedbg.exe=d;mshtml=d",
        };
        // These would lead Windows programs to a display, to Linux's .NET or to a proxy.
        foreach (var name in "DISPLAY WAYLAND_DISPLAY DOTNET_ROOT DOTNET_ROOT_X64 http_proxy https_proxy all_proxy no_proxy".Split(' '))
            _environment[name] = _environment[name.ToUpperInvariant()] = "";
    }

    /// <summary>The drive C:, where commands run and the released program lies.</summary>
    internal string Drive => _folder.File("drive_c");

    /// <summary>The verb <c>install</c> with a stand-in for rights.</summary>
    internal static string Installer
    {
        get
        {
            var output = Path.GetRelativePath(Path.Combine(Repository.Root, "tests", "Pico.IntegrationTests"), AppContext.BaseDirectory);
            var program = Path.Combine(Repository.Root, "tests", "Pico.WindowsInstaller", output, "win-x64", "Pico.WindowsInstaller.exe");
            return File.Exists(program) ? program : throw Tool.Lacking($"{program} is not built: run make build");
        }
    }

    /// <summary>Waits until the machine runs.</summary>
    internal Task StartAsync() => _started.Value;

    /// <summary>Runs a Windows program to its end.</summary>
    internal Task<CommandResult> RunAsync(params string[] command) => RunInAsync("", command);

    /// <summary>The same in a folder of the drive.</summary>
    internal Task<CommandResult> RunInAsync(string folder, params string[] command) =>
        new Command(Loader, command) { Environment = _environment, WorkingDirectory = Path.Combine(Drive, folder), Timeout = Patience }.RunAsync();

    /// <summary>Starts a Windows program that stays.</summary>
    internal BackgroundProcess Start(params string[] command) => BackgroundProcess.Start(Loader.Program, command, _environment);

    /// <summary>Ends all programs of the machine, services too, and deletes it.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Directory.Exists(Drive))
            await ShellAsync($"{Server.Program} -k || true; {Server.Program} -w");
        _folder.Dispose();
    }

    private async Task BootAsync()
    {
        if (RuntimeInformation.OSArchitecture != Architecture.X64)
            Assert.Skip("The agent for Windows is for x64.");
        var (wine, server) = (Loader.Require(), Server.Require());
        using var unpacked = new TempFolder();
        var program = WindowsProgram.CopyTo(unpacked.Path);

        // Wine would offer to download Mono while it makes the machine. Later mscoree must be on, since .NET's libraries import it.
        // Services end with Wine's server. It stays for ten minutes after the last command, so a test run that is killed leaves none for ever.
        await ShellAsync($"""
            WINEDLLOVERRIDES="$WINEDLLOVERRIDES;mscoree=d" {wine} wineboot --init
            {wine} winecfg -v win10
            {server} -k || true
            {server} -w
            {server} -p600
            {wine} cmd /c exit
            """);
        File.Copy(program, Path.Combine(Drive, "pico-agent.exe"));
    }

    // Wine's own programs stay, and would keep the pipes of the command that has started them open.
    private async Task ShellAsync(string script)
    {
        var log = _folder.File("wine.log");
        var result = await new Command(Tool.Bash, "-ec", $"exec </dev/null >>{log} 2>&1\n{script}") { Environment = _environment, Timeout = Patience }
            .RunAsync();
        Assert.True(result.ExitCode == 0, await File.ReadAllTextAsync(log));
    }
}
