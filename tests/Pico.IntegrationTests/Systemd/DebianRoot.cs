namespace Pico.IntegrationTests.Systemd;

/// <summary>
/// Debian's least system and systemd, booted by systemd-nspawn in a folder of the test. It shares this machine's loopback, and nothing else of it.
/// debootstrap makes the system, unless PICO_TEST_DEBIAN_ROOT names one to copy.
/// </summary>
internal sealed class DebianRoot : IAsyncDisposable
{
    private const int Sigterm = 15;
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(15);

    // systemd-nspawn would leave its control groups beside this process's.
    private const string Boot = """
        groups=()
        for top in /sys/fs/cgroup /sys/fs/cgroup/unified /sys/fs/cgroup/systemd; do
          [[ ! -f $top/cgroup.procs ]] || { mkdir "$top/pico-test-$$"; groups+=("$top/pico-test-$$"); }
        done
        (for group in "${groups[@]}"; do echo $BASHPID >"$group/cgroup.procs"; done; exec "$@") &
        echo $! is the container
        trap 'kill $!; wait' TERM
        wait
        find "${groups[@]}" -depth -type d -delete
        """;

    private readonly TempFolder _folder = new();
    private BackgroundProcess? _container;
    private string _init = "";

    private DebianRoot()
    {
    }

    /// <summary>Boots it.</summary>
    public static async Task<DebianRoot> BootAsync()
    {
        if (!Environment.IsPrivilegedProcess)
            throw Tool.Lacking("Only root may boot a container.");
        var nspawn = new Tool("systemd-nspawn", "systemd-container").Require();
        var root = new DebianRoot();
        var fill = Environment.GetEnvironmentVariable("PICO_TEST_DEBIAN_ROOT") is { Length: > 0 } made
            ? new Command(new("cp", "coreutils"), "--archive", made, root.File("")) { Timeout = Patience }
            : new Command(new("debootstrap", "debootstrap"), "--variant=minbase", "--include=systemd", "bookworm", root.File("")) { Timeout = Patience };
        (await fill.RunAsync()).Succeeded();

        // Without timers, it does not look for updates.
        var container = root._container = BackgroundProcess.Start(
            Tool.Bash.Require(),
            [
                "-c", Boot, "boot", nspawn, "--quiet", "--register=no", "--keep-unit", "--console=passive", "--link-journal=no", "--resolv-conf=off",
                "--machine", $"pico-{Guid.NewGuid():N}", "--directory", root.File(""), "--boot", "systemd.mask=timers.target",
            ]);
        await container.WaitForLogAsync(" is the container");
        var id = container.Log.Split(' ')[0];
        await container.WaitUntilAsync("systemd runs", async token =>
        {
            // Until the container's first process is systemd, its root may still be this machine's.
            root._init = (await System.IO.File.ReadAllTextAsync($"/proc/{id}/task/{id}/children", token)).Trim();
            return root.IsBooted && (await root.RunAsync("systemctl is-system-running")).Text == "running\n";
        });
        return root;
    }

    private bool IsBooted => _init.Length > 0 && new FileInfo($"/proc/{_init}/exe").LinkTarget?.EndsWith("/systemd/systemd", StringComparison.Ordinal) == true;

    /// <summary>Where this machine sees <paramref name="path"/> of the root.</summary>
    public string File(string path) => _folder.File("root" + path);

    /// <summary>Runs shell commands as root, in <c>/root</c>, with no variable of this machine.</summary>
    public Task<CommandResult> RunAsync(string commands) => new Command(
        new("nsenter", "util-linux"), "--target", _init, "--all", "env", "--ignore-environment", "--chdir", "/root",
        "PATH=/usr/local/bin:/usr/bin:/usr/sbin:/bin:/sbin",
        "bash", "-e", "-c", commands)
    { Timeout = TimeSpan.FromMinutes(3) }.RunAsync();

    public async ValueTask DisposeAsync()
    {
        if (_container is { } container)
        {
            container.Signal(Sigterm);
            await container.WaitForExitAsync(TimeSpan.FromMinutes(3));
            await container.DisposeAsync();
        }

        _folder.Dispose();
    }
}
