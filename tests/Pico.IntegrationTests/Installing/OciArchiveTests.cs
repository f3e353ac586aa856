using System.Text.Json.Nodes;
using static Pico.IntegrationTests.Installing.Installed;

namespace Pico.IntegrationTests.Installing;

/// <summary>What container engines and registries need in the archives of <c>release/oci</c>.</summary>
public sealed class OciArchiveTests
{
    private static readonly Tool Jq = new("jq", "jq");

    /// <summary>Docker, containerd and Podman 3 each read the name from a different field.</summary>
    [Theory]
    [InlineData("", "docker.io/library/pico-agent:1.2.3")]
    [InlineData("team", "docker.io/team/pico-agent:1.2.3")]
    [InlineData("registry.example.com:5000/team", "registry.example.com:5000/team/pico-agent:1.2.3")]
    public async Task Archive_ForEachEngine_HasTheFullName(string registry, string name)
    {
        using var folder = new TempFolder();

        await UnpackImageAsync(folder, registry);

        var annotations = Read(folder, "index.json")["manifests"]![0]!["annotations"]!;
        Assert.Equal(name, (string?)Read(folder, "manifest.json")[0]!["RepoTags"]![0]);
        Assert.Equal(name, (string?)annotations["io.containerd.image.name"]);
        Assert.Equal(name, (string?)annotations["org.opencontainers.image.ref.name"]);
    }

    /// <summary>Quay refuses an image in Docker's format without it.</summary>
    [Fact]
    public async Task Archive_ForItsLayer_HasAHistoryEntryWithTheTimeOfTheCommit()
    {
        using var folder = new TempFolder();

        await UnpackImageAsync(folder, "");

        var config = Read(folder, (string)Read(folder, "manifest.json")[0]!["Config"]!);
        Assert.Single(config["rootfs"]!["diff_ids"]!.AsArray());
        Assert.Equal("1970-01-02T00:00:00Z", (string?)Assert.Single(config["history"]!.AsArray())!["created"]);
    }

    private static async Task UnpackImageAsync(TempFolder folder, string registry)
    {
        Jq.Require();
        folder.Write("root/file", "content");
        await RunAsync(folder, $$"""
            export REGISTRY='{{registry}}' SOURCE_DATE_EPOCH=86400
            env --chdir '{{Repository.Root}}' release/oci "$PWD/root" pico-agent:1.2.3 amd64 '{}' gzip >image.tar
            tar --extract --file image.tar
            """);
    }

    private static JsonNode Read(TempFolder folder, string name) => JsonNode.Parse(File.ReadAllText(folder.File(name)))!;
}
