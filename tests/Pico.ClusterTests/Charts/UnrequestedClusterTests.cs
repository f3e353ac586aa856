using Pico.ClusterTests.Scenarios;

namespace Pico.ClusterTests.Charts;

/// <summary>Starts this project as an IDE does. It is among the chart's tests because those run without a cluster.</summary>
public sealed class UnrequestedClusterTests
{
    [Fact]
    public async Task ClusterTest_WithoutARequest_IsSkippedWithItsCommand()
    {
        using var folder = new TempFolder();
        var test = typeof(InstallationTests);
        string[] report = ["-result-xml", folder.File("results.xml")]; // tests/run asks for one
        var run = new Command(new("dotnet", "dotnet-sdk-11.0"), [test.Assembly.Location, "-noColor", "-class", test.FullName!, .. report])
        {
            Environment = new Dictionary<string, string> { [TestRequest.Variable] = "", ["KUBECONFIG"] = folder.File("none") },
        };

        Assert.Contains($"make test-cluster ARGS=\"--filter-class {test.FullName}\"", (await run.RunAsync()).Succeeded().Text, StringComparison.Ordinal);
    }
}
