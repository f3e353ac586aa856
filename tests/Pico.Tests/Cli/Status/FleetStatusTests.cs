using System.Text.Json;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Cli.Status;

/// <summary><c>pico status</c> asks one node about customers whose agents are at another.</summary>
public sealed class FleetStatusTests
{
    [Fact]
    public async Task Status_WithAnOfflineCustomer_ShowsItFirstInEveryList()
    {
        await using var scene = await FleetScene.StartAsync();
        await scene.LoseBoltAsync();

        await ShowsAsync(scene, "", @"\APROBLEM[^\n]*\ncustomer bolt +offline +\w+ +The agent closed its connection(?s:.*)customers: +3, of which 2 offline");
        await ShowsAsync(
            scene, "customers", @"\ACUSTOMER[^\n]*\nbolt +offline +\w+ +0 +0/2 +127\.0\.0\.1 [^\n]*\ncora +offline +- [^\n]*\nacme +connected +\w+ +1 +2/2");
        await ShowsAsync(scene, "customer bolt", @"last seen: +2[^\n]*bolt-host \(pico-agent/1\.2\.3\) at 127\.0\.0\.1(?s:.*)bolt-db +offline +tcp +private");
        await ShowsAsync(scene, "endpoints --state unhealthy", @"\AENDPOINT[^\n]*\nbolt-\w+ +offline [^\n]*for \w+: The agent");
        await ShowsAsync(scene, "endpoint bolt-web", @"state: +offline\ncustomer: +bolt\n(?s:.*)offline since: 2[^\n]*\nlast agent: +2[^\n]*bolt-host");
        await ShowsAsync(scene, "agents", @"\AAGENT[^\n]*\nacme-host +acme +open +127\.0\.0\.1 [^\n]*node-1[^\n]*\n\z");
        await ShowsAsync(scene, "events --customer bolt --level warning", "Endpoint bolt-db has lost its last upstream");
        await ShowsAsync(scene, "endpoints --node node-0", @"\AENDPOINT[^\n]*\nacme-db [^\n]*\nacme-web [^\n]*\n\z");
        using var one = JsonDocument.Parse((await RunAsync(scene, "customer cora --output json")).Out);
        Assert.Equal("offline", one.RootElement.GetProperty("state").GetString());
        var check = await RunAsync(scene, $"check cora-web --proxy http://{scene.Cluster[0].Server.ProxyAddress}");
        Assert.Contains("cora-web has been waiting for an agent since 2", check.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Status_WithAWrongNameOrFilter_SaysWhatWouldBeRight()
    {
        await using var scene = await FleetScene.StartAsync();

        (string Arguments, int ExitCode, string Advice)[] mistakes =
        [
            ("customer nobody", 1, "unknown customer 'nobody'"),
            ("customer", 2, "specify a customer."),
            ("customers --state healthy", 1, "one of connected, degraded, offline, suspended, unhealthy"),
            ("agents --level error", 2, "which accepts --search, --customer, --zone, --endpoint"),
        ];
        foreach (var (arguments, exitCode, advice) in mistakes)
        {
            var result = await RunAsync(scene, arguments);
            Assert.Equal((exitCode, ""), (result.ExitCode, result.Out));
            Assert.Contains(advice, result.Error, StringComparison.Ordinal);
        }
    }

    private static async Task<(int ExitCode, string Out, string Error)> RunAsync(FleetScene scene, string arguments)
    {
        string[] words = ["status", .. arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries),
            "--server", $"http://{scene.Cluster[0].Server.AdminAddress}"];
        var (exitCode, output, error) = await CommandLine.RunAsync(words);
        return (exitCode, output, error);
    }

    // On a busy machine the other node can be late with its part.
    private static async Task ShowsAsync(FleetScene scene, string arguments, string pattern)
    {
        var output = "";
        await Record.ExceptionAsync(() => Eventually.TrueAsync(async () =>
            System.Text.RegularExpressions.Regex.IsMatch(output = (await RunAsync(scene, arguments)).Out, pattern)));
        Assert.Matches(pattern, output);
    }
}
