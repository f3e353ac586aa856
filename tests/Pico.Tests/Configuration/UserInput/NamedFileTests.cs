using Pico.Cli.Settings;
using Pico.Tests.Fixtures.Cli;

namespace Pico.Tests.Configuration.UserInput;

/// <summary>An option names a file that is missing, a directory, or empty.</summary>
public sealed class NamedFileTests : IDisposable
{
    private const string IsDirectory = "is a directory, not a file";
    private const string SetsNothing = "sets no options";

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task EveryFileOfTheServer_IsToldFromADirectory()
    {
        var files = ServerSettings.Definitions.Definitions.Where(option => option.Allowed.EndsWith("existing file", StringComparison.Ordinal));
        string[] names = ["config", .. files.Select(option => option.Name)];
        Directory.CreateDirectory(_folder.File("folder"));

        Assert.Contains("cluster.key-files", names);
        foreach (var name in names)
        {
            await _folder.ExpectAsync($"pico server --print-config --{name} @folder", 2, $"'folder' {IsDirectory}");
            await _folder.ExpectAsync($"pico server --print-config --{name} @gone/file", 2, "'gone/file' does not exist");
        }
    }

    [Fact]
    public Task CaFileOfForward_IsToldFromADirectory() =>
        _folder.ExpectAsync($"pico forward --print-config --server wss://localhost --server-tls.ca-file {_folder.Path}", 2, IsDirectory);

    [Theory]
    [InlineData("", "", 2, "server.yaml: the configuration file is empty")]
    [InlineData("\uFEFF \r\n\n", " --node-id a", 2, "server.yaml: the configuration file is empty")]
    [InlineData("# Managed by Ansible\n---\n", "", 0, "server.yaml: the configuration file sets no options")]
    [InlineData("{}\n", "", 0, "server.yaml: the configuration file sets no options")]
    public Task Configuration_ThatSetsNothing_IsAcceptedWithAWarning_UnlessItIsEmpty(string yaml, string flags, int exitCode, string message)
    {
        _folder.Write("server.yaml", yaml);

        return _folder.ExpectAsync($"pico server --print-config --config @server.yaml{flags}", exitCode, message);
    }

    [Theory]
    [InlineData("# node-id: b\n", " --node-id a")]
    [InlineData("# The name.\nnode-id: a\n", "")]
    public async Task Configuration_WithCommentsBesideOptions_GetsNoWarning(string yaml, string flags)
    {
        _folder.Write("server.yaml", yaml);

        var printed = await _folder.ExpectAsync($"pico server --print-config --config @server.yaml{flags}", 0, "node-id");

        Assert.DoesNotContain(SetsNothing, printed, StringComparison.Ordinal);
    }

    [Fact]
    public async Task SharedConfiguration_WithOnlyAnotherVerbsOptions_GetsNoWarning()
    {
        var variables = new Dictionary<string, string> { ["PICO_CONFIG"] = _folder.Write("pico.yaml", "node-id: a\n") };

        var printed = await _folder.ExpectAsync("pico status --print-config", 0, "server", variables);

        Assert.DoesNotContain(SetsNothing, printed, StringComparison.Ordinal);
    }
}
