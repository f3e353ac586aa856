using Pico.Tests.Fixtures.Cli;

namespace Pico.Tests.Docs;

/// <summary>The manual says what the programs and the chart say. <c>make docs</c> runs this class, and lets it write the files.</summary>
public sealed class GeneratedPagesTests
{
    [Fact]
    public async Task Configuration_IsWhatTheOptionsGive() => Check("docs/configuration.md", await PrintAsync("reference"));

    [Fact]
    public void Resources_AreWhatTheirDefinitionsGive() => Check("docs/resources.md", ResourceFields.Write());

    [Fact]
    public async Task Metrics_IsWhatTheInstrumentsGive() => Check("docs/metrics.md", await PrintAsync("metrics-reference"));

    [Fact]
    public async Task Names_AreWhatTheProgramsAndTheChartGive() =>
        Check("docs/reference.json", await PrintAsync("reference-data", "--repository", Repository.Root));

    [Fact]
    public void Runbook_IsWhatTheErrorsAndTheAlertsGive() =>
        Check("docs/runbook.md", RunbookParts.Fill(File.ReadAllText(Path.Combine(Repository.Root, "docs", "runbook.md"))));

    [Fact]
    public void ChartReadme_IsWhatTheValuesGive()
    {
        var chart = Path.Combine(Repository.Root, "charts", "pico");
        var tables = ChartValueTables.Write(File.ReadAllText(Path.Combine(chart, "values.yaml")));

        Check("charts/pico/README.md", GeneratedSection.Replace(File.ReadAllText(Path.Combine(chart, "README.md")), "values.yaml", tables));
    }

    private static void Check(string path, string text) => StoredFile.Check(path, text, "Run `make docs`.");

    private static async Task<string> PrintAsync(params string[] arguments)
    {
        var (exitCode, output, error) = await CommandLine.RunAsync(arguments);
        Assert.True(exitCode == 0, error);
        return output;
    }
}
