using System.Runtime.Versioning;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Cli;

/// <summary>A program cannot get at a file that it needs, and says why.</summary>
[SupportedOSPlatform("linux")]
public sealed class MissingFileTests : IDisposable
{
    private static readonly Tool Unshare = new("unshare", "util-linux");

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("server", "config")]
    [InlineData("server", "proxy.tls.certificate-file")]
    [InlineData("server", "cluster.key-files")]
    [InlineData("forward", "server-tls.ca-file")]
    public async Task File_InADirectoryThatTheUserMayNotEnter_IsNotCalledMissing(string verb, string option)
    {
        var closed = Directory.CreateDirectory(_folder.File("private"));
        var file = _folder.Write("private/file", "content");
        closed.UnixFileMode = UnixFileMode.None;
        // Without these capabilities, root obeys the permissions too.
        string[] asUser = Environment.IsPrivilegedProcess ? ["--bounding-set=-dac_override,-dac_read_search"] : [];

        var result = await Command.RunAsync(Tool.SetPriv, [.. asUser, .. PicoProgram.Pico, verb, "--print-config", $"--{option}", file]);

        closed.UnixFileMode = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
        Assert.Equal(2, result.ExitCode);
        Assert.Contains("cannot be accessed: permission denied", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Server_WithAnEmptyConfiguration_DoesNotStart_AndNamesTheFile()
    {
        var file = _folder.Write("server.yaml", "");

        await using var server = ServerProcess.Launch(ServerAddresses.Free([]), Surroundings.Here, "--config", file);

        Assert.Equal(2, await server.Process.WaitForExitAsync(BackgroundProcess.StartPatience));
        await server.Process.WaitForLogAsync($"{file}: the configuration file is empty");
    }

    [Fact]
    public async Task AccessLog_ThatIsADirectory_IsNotCalledForbidden()
    {
        await using var server = await ServerProcess.StartAsync("--proxy.access-log.enabled", "--proxy.access-log.output", _folder.Path);

        await Curl.RunAsync(["-H", "x-pico-endpoint: nobody", $"{server.Proxy}"]);

        await server.Process.WaitForLogAsync("is a directory, not a file");
    }

    [Theory]
    [InlineData("controller")]
    [InlineData("cleanup")]
    public async Task Verb_WithoutAKubeconfig_SaysThatItFoundNone(string verb)
    {
        // It goes on to try localhost:8080, so it gets a network of its own.
        string[] alone = ["--net", "--map-root-user"];
        if ((await Command.RunAsync(Unshare, [.. alone, "true"])).ExitCode != 0)
            throw Tool.Lacking("This user may not make network namespaces.");
        var environment = new Dictionary<string, string> { ["HOME"] = _folder.Path, ["KUBECONFIG"] = "", ["KUBERNETES_SERVICE_HOST"] = "" };

        await using var pico = BackgroundProcess.Start(Unshare.Require(), [.. alone, .. PicoProgram.Pico, verb], environment);

        await pico.WaitForLogAsync("Found no kubeconfig");
        Assert.Contains($"{_folder.File(".kube/config")} does not exist", pico.Log, StringComparison.Ordinal);
    }
}
