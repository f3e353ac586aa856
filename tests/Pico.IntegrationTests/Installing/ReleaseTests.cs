using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Pico.IntegrationTests.Fixtures;
using static Pico.IntegrationTests.Installing.Installed;

namespace Pico.IntegrationTests.Installing;

/// <summary>The files of <c>make release</c>, copied out of the checkout and used as docs/install.md says.</summary>
[NeedsRelease]
public sealed class ReleaseTests
{
    [Fact]
    public async Task Folder_HasAChecksumForEachFile_AndAnSbomForEachProgram()
    {
        using var folder = ReleaseFolder.Copy("*");

        var checkedFiles = await RunAsync(folder, "sha256sum --check SHA256SUMS");

        Assert.Equal(Directory.GetFiles(folder.Path).Length - 1, checkedFiles.Count('\n'));
        Assert.All(Directory.GetFiles(folder.Path, "*.tar").Concat(Directory.GetFiles(folder.Path, "*.tar.gz")), file =>
        {
            var names = JsonNode.Parse(File.ReadAllText(file + ".cdx.json"))!["components"]!.AsArray().Select(c => (string)c!["name"]!).ToArray();
            Assert.Contains("openssl", names);
            Assert.Contains("YamlDotNet", names);
        });
    }

    [Theory]
    [InlineData("pico-server")]
    [InlineData("pico-agent")]
    public async Task Image_HoldsAnSbom_WithTheComponentsOfTheOneBesideIt(string name)
    {
        using var folder = ReleaseFolder.Copy($"{name}-*-linux-{ReleaseFolder.Architecture}.oci.tar*");

        var held = await RunAsync(
            folder, $"tar -xOf *.tar $(tar -xOf *.tar manifest.json | jq -r .[0].Layers[0]) | tar -xzO ./usr/share/doc/pico/{name}.cdx.json | jq .components");

        Assert.Equal(await RunAsync(folder, "jq .components *.cdx.json"), held);
    }

    /// <summary>Trivy needs the component, and other scanners need the qualifier.</summary>
    [Fact]
    public async Task Sbom_WithPackagesOfTheDistribution_NamesThatDistribution()
    {
        using var folder = ReleaseFolder.Copy($"*-linux-{ReleaseFolder.Architecture}.*.cdx.json");
        var debian = $"$({Path.Combine(Repository.Root, "release", "debian")} {ReleaseFolder.Architecture})";
        var version = await RunAsync(folder, $"source {debian}/etc/os-release; printf %s $VERSION_ID");

        Assert.All(Directory.GetFiles(folder.Path), file =>
        {
            var components = JsonNode.Parse(File.ReadAllText(file))!["components"]!.AsArray();
            var system = Assert.Single(components, c => (string)c!["type"]! == "operating-system")!;
            Assert.Equal(("debian", version), ((string)system["name"]!, (string)system["version"]!));
            var packages = components.Select(c => (string?)c!["purl"] ?? "").Where(purl => purl.StartsWith("pkg:deb/", StringComparison.Ordinal)).ToArray();
            Assert.NotEmpty(packages);
            Assert.All(packages, purl => Assert.Matches($@"^pkg:deb/debian/[^@]+@[^?]+\?arch=(amd64|arm64|all)&distro=debian-{version}$", purl));
        });
    }

    /// <summary>The variable makes the SDK choose its packages as it does on Alpine.</summary>
    [Theory]
    [InlineData("pico", "linux-musl-x64")]
    [InlineData("pico-agent", "linux-musl-arm64")]
    public async Task Tool_InstalledOnAlpine_IsTheManagedProgram(string tool, string runtime)
    {
        using var folder = ReleaseFolder.Copy("*.nupkg");

        await RunAsync(
            folder,
            $"DOTNET_RUNTIME_ID={runtime} NUGET_PACKAGES=$PWD/cache dotnet tool install {tool} --tool-path tools --source . --version {ReleaseFolder.Version}");

        Assert.NotEmpty(Directory.GetFiles(folder.File("tools"), $"{tool}.dll", new EnumerationOptions { RecurseSubdirectories = true, AttributesToSkip = 0 }));
        Assert.Contains(ReleaseFolder.Version, await RunAsync(folder, $"tools/{tool} version"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Tools_InstalledFromTheFolder_RunTheDemo()
    {
        using var folder = ReleaseFolder.Copy("*.nupkg");

        foreach (var tool in (string[])["pico", "pico-agent"])
            await RunAsync(folder, $"NUGET_PACKAGES=$PWD/cache dotnet tool install {tool} --tool-path tools --source . --version {ReleaseFolder.Version}");

        Assert.Contains(ReleaseFolder.Version, await RunAsync(folder, "tools/pico-agent version"), StringComparison.Ordinal);
        await AssertDemoAsync(folder, $"tools/pico demo {AnyPorts}");
    }

    [Fact]
    public async Task ToolForOtherPlatforms_Unpacked_RunsTheDemo()
    {
        using var folder = ReleaseFolder.Copy("pico.any.*.nupkg");

        await System.IO.Compression.ZipFile.ExtractToDirectoryAsync(Directory.GetFiles(folder.Path)[0], folder.Path);

        await AssertDemoAsync(folder, $"dotnet tools/*/any/pico.dll demo {AnyPorts}");
    }

    [Fact]
    public async Task AgentArchive_OnASystemWithOnlyGlibc_NamesTheMissingAuthorities_AndServesByWssWithThem()
    {
        using var root = ReleaseFolder.Copy($"pico-agent-*-linux-{ReleaseFolder.Architecture}.tar.gz");
        await RunAsync(root, @"tar -xzf *.tar.gz; mkdir proc dev etc; echo root:x:0:0::/root: >etc/passwd; cp --parents $(ldd pico-agent | grep -oE '/\S*/(libc|libm|libdl|libpthread|librt|ld-linux[^/]*)\.so\S*') .");
        using var secrets = new TempFolder();
        var tls = TestCertificate.WriteSelfSigned(secrets, "localhost");
        await using var service = await WebService.StartAsync(app => app.Run(context => context.Response.WriteAsync("served")));
        await using var server = await ServerProcess.StartAsync("--upstream.tls.certificate-file", tls.Certificate, "--upstream.tls.key-file", tls.Key);

        await using (var untrusting = StartAgent())
            await untrusting.WaitUntilAsync("it names the file", () => untrusting.Log.Contains("/etc/ssl/certs/ca-certificates.crt is missing", StringComparison.Ordinal));
        await RunAsync(root, $"install -D {tls.Certificate} etc/ssl/certs/ca-certificates.crt");
        await using var agent = StartAgent();

        await agent.WaitUntilAsync("it serves", async _ => (await Command.RunAsync(Tool.Curl, "-s", "--noproxy", "*", "-H", "x-pico-endpoint: web", $"{server.Proxy}")).Text == "served");

        BackgroundProcess StartAgent() => BackgroundProcess.Start("unshare",
        [
            "--map-root-user", "--mount", "sh", "-ec",
            $"cd {root.Path}; mount --rbind /proc proc; mount --rbind /dev dev; exec env -i /usr/sbin/chroot . "
            + $"/pico-agent agent --server wss://127.0.0.1:{server.Upstream.Port} --endpoints web/127.0.0.1:{service.Port}",
        ]);
    }
}
