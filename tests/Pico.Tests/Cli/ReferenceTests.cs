using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Pico.Cli.Metrics;
using Pico.Server.Admin.Metrics;
using Pico.Tests.Fixtures.Cli;

namespace Pico.Tests.Cli;

public sealed class ReferenceTests
{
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
    public void Instruments_ThatMayHaveManySeries_AreThoseWithTheLabelEndpoint() =>
        Assert.Equal(MetricLabels.With("endpoint").Order(StringComparer.Ordinal), SeriesLimits.PerEndpoint.Order(StringComparer.Ordinal));
}
