using System.Text.RegularExpressions;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Fixtures.Cli;

/// <summary>What a test server says through <c>pico status</c> and its metrics.</summary>
internal static class StatusOutputs
{
    /// <summary>Runs <c>pico status</c> until its output matches, since another server can be late with its part.</summary>
    public static async Task ShowsAsync(this TestServer server, string arguments, string pattern)
    {
        string[] words = ["status", .. arguments.Split(' '), "--server", $"http://{server.Server.AdminAddress}"];
        var output = "";
        await Record.ExceptionAsync(() => Eventually.TrueAsync(async () => Regex.IsMatch(output = (await CommandLine.RunAsync(words)).Out, pattern)));
        Assert.True(Regex.IsMatch(output, pattern), $"{pattern} does not match:\n{output}");
    }

    /// <summary>A metric's series in order, each as its labels' values and its own, such as <c>offline east 1</c>.</summary>
    public static async Task<List<string>> SeriesAsync(this TestServer server, string metric)
    {
        using var response = await server.AdminAsync("/metrics");
        var text = await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
        var series = Regex.Matches(text, $$"""(?m)^{{metric}}\{(otel_\w+="[^"]*",|\w+="(?<value>[^"]*)",?)+\} (?<value>\S+)""");
        return [.. series.Select(match => string.Join(' ', match.Groups["value"].Captures)).Order(StringComparer.Ordinal)];
    }
}
