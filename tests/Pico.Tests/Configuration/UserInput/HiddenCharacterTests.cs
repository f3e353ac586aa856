using System.Text.Json.Nodes;
using Pico.Cli;
using Pico.Configuration.Commands;
using Pico.Configuration.Loading;
using Pico.Core;
using Pico.Server.Admin.Metrics;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;

namespace Pico.Tests.Configuration.UserInput;

/// <summary>Text of users and vendors stays text: no output moves a terminal's cursor, reverses a line, or runs when it is pasted.</summary>
public sealed class HiddenCharacterTests : IDisposable
{
    private const string Hidden = "a\e[2J\u009B\u202E\U000E0041z";
    private const string HiddenInYaml = @"a\e[2J\u009B\u202E\U000E0041z";

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData($"\"{HiddenInYaml}\": 1")]
    [InlineData($"connections: \"{HiddenInYaml}\"")]
    [InlineData($"endpoints: [\"{HiddenInYaml}/1\"]")]
    [InlineData($"server: \"{HiddenInYaml}\"")]
    public async Task ConfigurationError_ShowsAVendorsTextHarmlessly(string line)
    {
        _folder.Write("acme.yaml", line);

        AssertPrintable(await _folder.ExpectAsync("pico-agent check --config @acme.yaml", 2, "a?[2"));
    }

    [Fact]
    public async Task UnknownCommandAndFailure_ShowTheirTextHarmlessly()
    {
        AssertPrintable(await _folder.ExpectAsync($"pico {Hidden}", 2, "a?[2J???z"));
        _folder.Write(Hidden, "not a folder");
        AssertPrintable(await _folder.ExpectAsync($"pico token key --out @{Hidden}/keys", 1, "a?[2J???z"));
    }

    [Fact]
    public async Task PrintedConfig_EscapesThem()
    {
        var environment = new Dictionary<string, string> { ["PICO_PROXY_AUTH_ISSUER"] = Hidden, ["PICO_PROXY_AUTH_SECRET"] = TokenMint.Secret };

        AssertPrintable(await _folder.ExpectAsync("pico server --print-config", 0, @"a\u001B[2J\u009B\u202E\U000E0041z", environment));
    }

    [Theory]
    [InlineData(Hidden)]
    [InlineData("a\u202Ez")]
    [InlineData("a\u202E\n\tz\n")]
    public void Yaml_EscapesThem_AndIsReadBackAsItWas(string text)
    {
        var document = new JsonObject { [text] = text };
        using var yaml = new StringWriter();

        YamlJson.Write(yaml, document);

        AssertPrintable(yaml.ToString());
        Assert.True(JsonNode.DeepEquals(document, JsonNode.Parse(YamlDocuments.Read(yaml.ToString()).Single().Value.GetRawText())), yaml.ToString());
    }

    [Theory]
    [InlineData(Hidden, "a?[2J???z")]
    [InlineData("Zürich \"1\"\n", @"Zürich \""1\""\n")]
    public void MetricLabel_HidesThem_AndKeepsOtherText(string value, string shown) =>
        Assert.Equal($",subject=\"{shown}\"", SeriesText.NextLabel("subject", value));

    [Theory]
    [InlineData("/etc/pico-agent/acme.yaml", false, "/etc/pico-agent/acme.yaml")]
    [InlineData("my files/$(id).yaml", false, "'my files/$(id).yaml'")]
    [InlineData("ann's.yaml", false, @"'ann'\''s.yaml'")]
    [InlineData(@"a\b", false, @"'a\b'")]
    [InlineData(@"C:\acme.yaml", true, @"C:\acme.yaml")]
    [InlineData("ann's \u2019;.yaml", true, "'ann''s \u2019\u2019;.yaml'")]
    public void Path_InACommand_IsQuotedOnlyIfItMustBe(string path, bool isPowerShell, string quoted) =>
        Assert.Equal(quoted, ShellArgument.Quote(path, isPowerShell));

    [Fact]
    public Task TokenKey_PrintsCommandsWithQuotedPaths() => _folder.ExpectAsync("pico token key --out @a;b", 0, "pico token mint --key 'a;b/pico.key' ");

    private static void AssertPrintable(string output) => Assert.Equal(PrintableText.OfLines(output), output);
}
