using System.Text.Json.Nodes;
using Pico.IntegrationTests.Fixtures;
using static Pico.IntegrationTests.Installing.Installed;

namespace Pico.IntegrationTests.Installing;

/// <summary>A vendor may hand a program on, because the licences of what is built into it come with it.</summary>
public sealed class NoticesTests
{
    private const string Notices = "THIRD-PARTY-NOTICES.txt";
    private const string Mit = "Permission is hereby granted, free of charge";
    private const string Apache = "TERMS AND CONDITIONS FOR USE, REPRODUCTION, AND DISTRIBUTION";
    private static readonly Tool Jq = new("jq", "jq");

    [Theory]
    [InlineData("*-linux-*.tar.gz", Mit, Apache, "The OpenSSL Project Authors", "Yann Collet", ".NET Runtime uses third-party libraries")]
    [InlineData("*.oci.tar", Mit, Apache, "The OpenSSL Project Authors", "GNU LESSER GENERAL PUBLIC LICENSE", "GCC RUNTIME LIBRARY EXCEPTION")]
    [InlineData("*.any.*.nupkg", Mit, "Antoine Aubry")]
    [NeedsRelease]
    public async Task Program_OfARelease_HasTheLicenceOfEachComponentInItsSbom(string pattern, params string[] texts)
    {
        var files = Directory.GetFiles(ReleaseFolder.Source, pattern);

        Assert.NotEmpty(files);
        foreach (var file in files)
        {
            var notices = await ReadNoticesAsync(file);
            AssertListsTheSbom(notices, file);
            Assert.All(texts, text => Assert.Contains(text, notices, StringComparison.Ordinal));
        }
    }

    [Fact]
    [NeedsRelease]
    public async Task AgentForWindows_HasTheLicenceOfEachComponentInItsSbom()
    {
        var file = Path.Combine(ReleaseFolder.Source, $"pico-agent-{ReleaseFolder.Version}-win-x64.zip");

        var notices = await ReadNoticesAsync(file);

        AssertListsTheSbom(notices, file);
        Assert.Contains("\nMicrosoft.NETCore.App.Runtime.win-x64 ", notices, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("pico")]
    [InlineData("pico-agent")]
    [NeedsRelease]
    public async Task NativeTool_HasTheNoticesOfItsArchive(string tool)
    {
        var (version, runtime) = (ReleaseFolder.Version, $"linux-{ReleaseFolder.Architecture}");

        var ofTheTool = await ReadNoticesAsync(Path.Combine(ReleaseFolder.Source, $"{tool}.{runtime}.{version}.nupkg"));

        Assert.Equal(await ReadNoticesAsync(Path.Combine(ReleaseFolder.Source, $"{tool}-{version}-{runtime}.tar.gz")), ofTheTool);
    }

    [Theory]
    [InlineData("""<license type="expression">MIT</license>""", "README.md", Mit)]
    [InlineData("""<license type="expression">ISC</license>""", "License.md", "The package's own text.")]
    [InlineData("""<license type="expression">MIT</license>""", "NOTICE", "The package's own text.")]
    [InlineData("""<license type="file">legal\terms.txt</license>""", "legal/terms.txt", "The package's own text.")]
    public async Task Package_WithALicence_GivesItsTextAndItsCopyright(string licence, string file, string text)
    {
        using var project = WriteProject(licence, file);

        (await GatherAsync(project)).Succeeded();

        var notices = await File.ReadAllTextAsync(project.File(Notices));
        Assert.Contains("Copyright: One & Other\n", notices, StringComparison.Ordinal);
        Assert.Contains(text, notices, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("<licenseUrl>https://example.com/terms</licenseUrl>", "Some.Library 1.2.3 declares no licence.")]
    [InlineData("""<license type="expression">ISC</license>""", "Some.Library 1.2.3 has no text of its licence ISC.")]
    [InlineData("""<license type="file">terms.txt</license>""", "Some.Library 1.2.3 has no text of its licence")]
    public async Task Package_WithoutALicenceOrItsText_FailsTheRelease(string licence, string error)
    {
        using var project = WriteProject(licence, "README.md");

        var result = await GatherAsync(project);

        Assert.Equal(1, result.ExitCode);
        Assert.Contains(error, result.Error, StringComparison.Ordinal);
        Assert.False(File.Exists(project.File(Notices)));
    }

    private static void AssertListsTheSbom(string notices, string file)
    {
        var libraries = JsonNode.Parse(File.ReadAllText(file + ".cdx.json"))!["components"]!.AsArray().Where(c => (string)c!["type"]! == "library").ToArray();

        Assert.NotEmpty(libraries);
        Assert.All(libraries, library =>
        {
            var licence = (string)library!["licenses"]![0]!["expression"]!;
            Assert.NotEmpty(licence);
            Assert.Contains($"\n{library["name"]} {library["version"]}\n  Licence:   {licence}\n", notices, StringComparison.Ordinal);
        });
    }

    private static async Task<string> ReadNoticesAsync(string file)
    {
        if (Path.GetExtension(file) is ".zip" or ".nupkg")
        {
            await using var archive = await System.IO.Compression.ZipFile.OpenReadAsync(file);
            using var reader = new StreamReader(await Assert.Single(archive.Entries, entry => entry.Name == Notices).OpenAsync());
            return await reader.ReadToEndAsync();
        }

        using var folder = new TempFolder();
        var layer = $"$(tar -xOf {file} manifest.json | {Jq.Require()} --raw-output '.[0].Layers[0]')";
        var isImage = file.EndsWith(".oci.tar", StringComparison.Ordinal);
        return await RunAsync(folder, isImage ? $"tar -xOf {file} {layer} | tar -xzO ./usr/share/doc/pico/{Notices}" : $"tar -xzOf {file} {Notices}");
    }

    // A restored project with one package, which has one file beside its description.
    private static TempFolder WriteProject(string licence, string file)
    {
        var project = new TempFolder();
        project.Write("obj/project.assets.json", $$"""
            {
              "targets": { "net11.0": { "Some.Library/1.2.3": { "type": "package", "runtime": {} } } },
              "packageFolders": { "{{project.File("the packages")}}/": {} },
              "project": { "frameworks": {} }
            }
            """);
        project.Write("the packages/some.library/1.2.3/some.library.nuspec", $"<metadata>\n{licence}\n<copyright>One &amp; Other</copyright>\n</metadata>\n");
        project.Write($"the packages/some.library/1.2.3/{file}", "The package's own text.");
        return project;
    }

    private static Task<CommandResult> GatherAsync(TempFolder project)
    {
        Jq.Require();
        return Command.RunAsync(Tool.Bash, Path.Combine(Repository.Root, "release", "notices"), project.Path, project.Path);
    }
}
