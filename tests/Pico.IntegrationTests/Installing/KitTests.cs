using static Pico.IntegrationTests.Installing.Installed;

namespace Pico.IntegrationTests.Installing;

/// <summary>What <c>make kit</c> asks of the engine on other machines. Scripts stand for Docker, Helm and uname.</summary>
public sealed class KitTests
{
    private const string Arm = "pico:linux-arm64 pico-agent:linux-arm64", X64 = "pico:linux-x64 pico-agent:linux-x64";
    private const string Mac = "pico:osx-arm64 pico-agent:osx-arm64";

    [Theory]
    [InlineData("Linux", "x86_64", "make kit", $"linux-x64 {X64}")]
    [InlineData("Linux", "x86_64", "ARCHITECTURES=arm64 make kit", $"linux-x64 {X64}")]
    [InlineData("Linux", "x86_64", "make kit ARCHITECTURES=arm64", $"linux-x64 {Arm} pico-agent:linux-x64 pico:linux-x64")]
    [InlineData("Linux", "aarch64", "make kit", $"linux-arm64 {Arm} pico-agent:linux-x64")]
    [InlineData("Darwin", "arm64", "make kit", $"osx-arm64 {Arm} pico-agent:linux-x64 {Mac}")]
    [InlineData("Darwin", "arm64", "make kit ARCHITECTURES=x64", $"osx-arm64 {X64} {Mac}")]
    [InlineData("Darwin", "arm64", "DOCKER_DEFAULT_PLATFORM=linux/amd64 make kit", $"osx-arm64 {X64} {Mac}")]
    public async Task Kit_BuildsForTheCluster_ForACustomer_AndForThisMachine(string system, string machine, string command, string builds) =>
        Assert.Contains($"release/container kit {builds}\n", await RunUntilTheCompilerAsync(system, machine, 3800, command), StringComparison.Ordinal);

    [Theory]
    [InlineData(1950, "make kit", "podman machine set --memory 4096")]
    [InlineData(3800, "make kit ARCHITECTURES=riscv64", "x64 and arm64, but not riscv64")]
    [InlineData(3800, "make kit REGISTRY=https://registry.example.com", "is not a name such as")]
    public async Task Kit_ThatCannotSucceed_SaysWhatToSet_BeforeItBuilds(int mebibytes, string command, string advice)
    {
        var output = await RunUntilTheCompilerAsync("Darwin", "arm64", mebibytes, command);

        Assert.Contains(advice, output, StringComparison.Ordinal);
        Assert.DoesNotContain("docker build", output, StringComparison.Ordinal);
    }

    /// <summary>Podman can be installed under the name docker. Each of the two refuses the other's fields in <c>info</c>.</summary>
    [Theory]
    [InlineData("{{.Host.MemTotal}}", true)]
    [InlineData("{{.MemTotal}}", false)]
    public async Task Kit_WhenComplete_AdvisesToClearTheBuildCache_OnlyWithDocker(string refusedField, bool isDocker)
    {
        var engine = $"""
            *'{refusedField}'*) exit 1 ;;
            info*) echo {4L << 30} x86_64 ;;
            cp*)
              mkdir -p "$3/bin" && cd "$3" && touch bin/pico ../pico-1.2.3.tgz
              for part in server agent; do touch pico-$part-1.2.3-linux-x64.oci.tar pico-$part-1.2.3-linux-x64.oci.tar.cdx.json; done ;;
            """;

        var output = await RunWithEngineAsync("Linux", "x86_64", engine, "make kit VERSION=1.2.3");

        Assert.Contains("docker volume rm pico-kit", output, StringComparison.Ordinal);
        Assert.Equal(isDocker, output.Contains("docker builder prune", StringComparison.Ordinal));
    }

    private static Task<string> RunUntilTheCompilerAsync(string system, string machine, long mebibytes, string command)
    {
        var engine = $"""
            *.Host.* | create*) exit 1 ;;
            info*) echo {mebibytes << 20} {machine} ;;
            """;
        return RunWithEngineAsync(system, machine, engine, $"! {command} 2>&1");
    }

    private static async Task<string> RunWithEngineAsync(string system, string machine, string engineCases, string command)
    {
        using var folder = new TempFolder();
        folder.Write("helm", "#!/bin/sh\n");
        folder.Write("uname", $"#!/bin/sh\nif [ $1 = -s ]; then echo {system}; else echo {machine}; fi\n");
        folder.Write("docker", $"""
            #!/bin/sh
            echo "docker $*" >&2
            case "$*" in
            {engineCases}
            esac
            """);
        return await RunAsync(folder, $"""
            chmod +x docker helm uname
            for part in Makefile Directory.Build.props release charts; do cp -R '{Repository.Root}'/$part .; done
            unset MAKEFLAGS ENGINE DOCKER_DEFAULT_PLATFORM
            PATH=$PWD:$PATH
            {command}
            """);
    }
}
