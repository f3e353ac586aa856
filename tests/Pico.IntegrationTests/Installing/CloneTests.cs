using Pico.IntegrationTests.Fixtures;
using static Pico.IntegrationTests.Installing.Installed;

namespace Pico.IntegrationTests.Installing;

/// <summary>A fresh clone of the last commit. It compiles both programs again, so <c>make test</c> leaves it out: <c>--filter-trait Runs=BeforeRelease</c>.</summary>
[Trait("Runs", "BeforeRelease")]
public sealed class CloneTests
{
    [Fact]
    public async Task Clone_RunsTheDemo_AndBuildsTheSameReleaseOffline()
    {
        var released = await File.ReadAllLinesAsync(Path.Combine(ReleaseFolder.Source, "SHA256SUMS"));
        var architectures = released.Any(line => line.Contains("arm64", StringComparison.Ordinal)) ? "x64 arm64" : "x64";
        using var clone = await CloneAsync();

        await AssertDemoAsync(clone, $"make run ARGS='{AnyPorts}'");
        await RunAsync(clone, $"for architecture in {architectures}; do release/sysroot $architecture; done");
        await RunAsync(clone, $"cp --archive '{Repository.Root}'/artifacts/tools/debian-13-* artifacts/tools");
        await RunAsync(clone, $"unshare --map-current-user --net make release OLD_OPENSSL=1 VERSION={ReleaseFolder.Version} ARCHITECTURES='{architectures}'");

        var again = await File.ReadAllLinesAsync(clone.File($"artifacts/release/{ReleaseFolder.Version}/SHA256SUMS"));
        Assert.True(released.SequenceEqual(again), "These differ:\n" + string.Join('\n', again.Except(released)));
    }

    /// <summary>The variable <c>BUILDER</c> names another builder than Docker. Each builder can write an image's files into a folder.</summary>
    [Fact]
    public async Task Clone_BuildsImages_WhoseProgramsRun()
    {
        using var clone = await CloneAsync();
        using var files = new TempFolder();
        var builder = Environment.GetEnvironmentVariable("BUILDER") ?? "docker build";

        // The shell of make's recipe expands $image to a new folder for each build.
        await RunAsync(clone, $"make images BUILDER='image=$$(mktemp -d -p {files.Path}); {builder} --output type=local,dest=$$image'");

        await AssertDemoAsync(files, $"./*/app/pico demo {AnyPorts}");
        Assert.Equal(await RunAsync(files, "./*/app/pico --version"), await RunAsync(files, "./*/usr/bin/pico-agent --version"));
    }

    /// <summary>The variable <c>ENGINE</c> chooses between Docker and Podman.</summary>
    [Fact]
    public async Task Clone_BuildsTheKit_WhoseChartNamesItsImages_AndWhoseProgramsRun()
    {
        using var clone = await CloneAsync();

        await RunAsync(clone, "make kit");

        var rendered = await RunAsync(clone, "helm template pico artifacts/kit/pico-*.tgz");
        foreach (var name in new[] { "pico-server", "pico-agent" })
        {
            var image = await RunAsync(clone, $"tar -xOf artifacts/kit/{name}.tar manifest.json | grep -o '{name}:[^\"]*'");
            Assert.Contains(image.Trim(), rendered, StringComparison.Ordinal);
            Assert.Contains("pkg:deb/debian/openssl@", await RunAsync(clone, $"cat artifacts/kit/{name}.tar.cdx.json"), StringComparison.Ordinal);
        }

        await RunAsync(clone, "cd artifacts/kit; tar -xzf pico-agent-*-linux-x64.tar.gz pico-agent customers.md");
        var glibc = await RunAsync(clone, "readelf --version-info artifacts/kit/pico-agent | grep -oP 'GLIBC_\\K[0-9.]+' | sort -V | tail -n 1");
        Assert.True(Version.Parse(glibc) <= new Version(2, 28), $"The customer's agent needs glibc {glibc}");

        await AssertDemoAsync(clone, $"artifacts/kit/bin/pico demo {AnyPorts}");
        Assert.Equal(await RunAsync(clone, "artifacts/kit/bin/pico --version"), await RunAsync(clone, "artifacts/kit/bin/pico-agent --version"));
    }

    private static async Task<TempFolder> CloneAsync()
    {
        var clone = new TempFolder();
        await RunAsync(clone, $"git clone --quiet 'file://{Repository.Root}' .");
        return clone;
    }
}
