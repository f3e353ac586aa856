using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Pico.Cli.Metrics;
using Pico.Server.Upstreams.Metrics;

namespace Pico.Tests.Cli;

public sealed class ReferenceTests
{
    [Fact]
    public async Task ConfigurationPage_InTheRepository_IsWhatTheOptionsGive()
    {
        var (exitCode, output, _) = await CommandLine.RunAsync("reference");

        Assert.Equal(0, exitCode);
        var page = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs", "configuration.md"), TestContext.Current.CancellationToken);
        Assert.True(page == output, "docs/configuration.md is not in step with the options: run `make docs`.");
    }

    [Fact]
    public async Task ConfigurationPage_NamesEveryOptionAtItsVerb_AndRepeatsNoRow()
    {
        var (_, page, _) = await CommandLine.RunAsync("reference");
        var (_, names, _) = await CommandLine.RunAsync("reference-data", "--repository", Repository.Root);
        var sections = page.Split("\n## ").ToDictionary(section => section.Split('\n')[0].Replace(' ', '-'));

        foreach (var (program, key) in new[] { ("pico", "verbs"), ("pico-agent", "agentOptions") })
        {
            foreach (var (verb, definition) in JsonNode.Parse(names)![key]!.AsObject())
            {
                var section = sections[Regex.Match(page, $@"Commands of `{program}`: .*\[{verb}\]\(#([a-z-]+)\)").Groups[1].Value];
                Assert.All(definition!["options"]!.AsObject(), option => Assert.Contains($"`--{option.Key}`", section, StringComparison.Ordinal));
            }
        }

        Assert.Distinct(page.Split('\n').Where(line => line.StartsWith("| `--", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task MetricsPage_InTheRepository_IsWhatTheInstrumentsGive()
    {
        var (exitCode, output, _) = await CommandLine.RunAsync("metrics-reference");

        Assert.Equal(0, exitCode);
        var page = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs", "metrics.md"), TestContext.Current.CancellationToken);
        Assert.True(page == output, "docs/metrics.md is not in step with the instruments: run `make docs`.");
    }

    [Fact]
    public void Instruments_ThatMayHaveManySeries_AreThoseWithTheLabelEndpoint() =>
        Assert.Equal(MetricLabels.With("endpoint").Order(StringComparer.Ordinal), SeriesLimits.PerEndpoint.Order(StringComparer.Ordinal));
}
