using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Pico.IntegrationTests.Fixtures;
using static Pico.IntegrationTests.Installing.Installed;

namespace Pico.IntegrationTests.Installing;

/// <summary>The release's Linux programs on machines that differ from the one that built them.</summary>
[NeedsRelease]
public sealed partial class LinuxProgramTests
{
    private static readonly Version OldestGlibc = new(2, 28);
    private static readonly Tool Qemu = new("qemu-aarch64", "qemu-user");

    [Fact]
    public async Task Programs_OfEachArchitecture_NeedNoGlibcAfterThatOfRhel8()
    {
        using var folder = ReleaseFolder.Copy("*-linux-*.tar.gz");

        foreach (var archive in Directory.GetFiles(folder.Path))
        {
            var needs = await RunAsync(folder, $"tar -xzOf {archive} $(tar -tzf {archive} | grep ^pico) >program; readelf --version-info program");

            var newest = GlibcVersion().Matches(needs).Max(match => Version.Parse(match.Groups[1].Value));
            Assert.True(newest is not null && newest <= OldestGlibc, $"{Path.GetFileName(archive)} needs glibc {newest}.");
        }
    }

    /// <summary>The machine that builds them has an OpenSSL too, which the linker must not take.</summary>
    [Fact]
    public async Task Programs_OfEachArchitecture_HoldTheOpenSslThatTheirSbomNames()
    {
        using var folder = ReleaseFolder.Copy("*-linux-*.tar.gz*");

        foreach (var archive in Directory.GetFiles(folder.Path, "*.tar.gz"))
        {
            var components = JsonNode.Parse(await File.ReadAllTextAsync(archive + ".cdx.json"))!["components"]!.AsArray();
            var named = (string)components.Single(component => (string)component!["name"]! == "openssl")!["version"]!;

            var held = await RunAsync(folder, $"tar -xzOf {archive} $(tar -tzf {archive} | grep ^pico) | grep -aoE 'OpenSSL [0-9]+[.][0-9]+[.][0-9]+ [0-9]'");

            Assert.StartsWith($"OpenSSL {named.Split('-')[0]} ", held, StringComparison.Ordinal);
        }
    }

    [Fact]
    public Task Programs_WithTheGlibcOfRhel8_CarryHttpAndTcp() => AssertTrafficAsync(ReleaseFolder.Architecture);

    /// <summary>It needs a release for both architectures, and what <c>release/tools</c> installs. Emulation shows neither speed nor faults of memory ordering.</summary>
    [Fact]
    [Trait("Runs", "BeforeRelease")]
    public Task Arm64Programs_UnderQemu_CarryHttpAndTcp() => AssertTrafficAsync("arm64", Qemu.Require());

    [GeneratedRegex(@"\bGLIBC_([0-9.]+)")]
    private static partial Regex GlibcVersion();

    private static async Task<string> SystemRootAsync(string architecture)
    {
        using var folder = new TempFolder();
        return (await RunAsync(folder, $"{Path.Combine(Repository.Root, "release", "sysroot")} {architecture}")).Trim();
    }

    /// <summary>Starts the release's server and agent with glibc 2.28. They meet by <c>wss://</c> and a host name, which needs its resolver.</summary>
    private static async Task AssertTrafficAsync(string architecture, params string[] emulator)
    {
        // Without the path, the loader would take this machine's libraries.
        var libraries = Path.Combine(await SystemRootAsync(architecture), "lib64");
        string[] launcher = [.. emulator, Path.Combine(libraries, "ld-2.28.so"), "--library-path", libraries];
        using var folder = ReleaseFolder.Copy($"*-linux-{architecture}.tar.gz");
        await RunAsync(folder, "for archive in *.tar.gz; do tar -xzf $archive; done");
        var surroundings = new Surroundings { Programs = new([.. launcher, folder.File("pico")], Agent: null) };
        var agentProgram = new Surroundings { Programs = new([.. launcher, folder.File("pico-agent")], Agent: null) };
        var tls = TestCertificate.WriteSelfSigned(folder, "localhost");
        await using var service = await WebService.StartAsync(app => app.Run(context => context.Request.Body.CopyToAsync(context.Response.Body)));
        var port = Ports.Free();
        string[] options =
        [
            "--cluster.bind-addr", "127.0.0.1:0", "--proxy.ports", $"raw=127.0.0.1:{port}",
            "--upstream.tls.certificate-file", tls.Certificate, "--upstream.tls.key-file", tls.Key,
        ];
        await using var server = ServerProcess.Launch(ServerAddresses.Free(options), surroundings, options);
        await server.WaitUntilReadyAsync();
        await using var agent = AgentProcess.Launch(
            new($"wss://localhost:{server.Upstream.Port}"), $"web/127.0.0.1:{service.Port},raw/tcp://127.0.0.1:{service.Port}", agentProgram,
            "--server-tls.ca-file", tls.Certificate, "--http-proxy", "none");
        await agent.Process.WaitUntilAsync("it is ready", token => Readiness.IsOkAsync(new(agent.Admin, "/ready"), token), BackgroundProcess.StartPatience);

        await RunAsync(folder, $"""
            head --bytes 1M /dev/urandom >sent
            curl --silent --fail --noproxy '*' --data-binary @sent --header 'x-pico-endpoint: web' {server.Proxy} | cmp - sent
            curl --silent --fail --noproxy '*' --data-binary @sent 127.0.0.1:{port} | cmp - sent
            """);
    }
}
