using System.Text.Json.Nodes;
using System.Xml.Linq;
using YamlDotNet.RepresentationModel;

namespace Pico.Tests.Codebase;

/// <summary>A release can be built again to the same bytes only with the same SDK and the same runtime.</summary>
public sealed class ReleaseWorkflowTests
{
    private static readonly string GitHub = Path.Combine(Repository.Root, ".github");

    private static string WorkflowSdk => Assert.Single(SdkSteps(Path.Combine(GitHub, "actions", "tools", "action.yml")))["with"]["dotnet-version"].ToString();

    [Fact]
    public void Workflows_InEveryJob_InstallOneExactSdk()
    {
        Assert.Matches(@"^\d+\.\d+\.\d{3}$", WorkflowSdk);
        Assert.All(Directory.GetFiles(Path.Combine(GitHub, "workflows")), workflow => Assert.Empty(SdkSteps(workflow)));
    }

    /// <summary>Otherwise only CI and a release would find that <c>make lock</c> was forgotten.</summary>
    [Theory]
    [InlineData("Pico.Cli")]
    [InlineData("Pico.AgentCli")]
    public void LockFile_OfANativeProgram_HasTheCompilerOfTheBuiltInRuntime(string project)
    {
        var runtime = XDocument.Load(Path.Combine(Repository.Root, "Directory.Build.targets")).Descendants("BuiltInRuntime").First().Value;

        var lockFile = JsonNode.Parse(File.ReadAllText(Path.Combine(Repository.Root, "src", project, "packages.lock.json")))!;

        Assert.Equal(runtime, (string?)lockFile["dependencies"]![0]!["Microsoft.DotNet.ILCompiler"]!["resolved"]);
    }

    [Fact]
    public void Publishing_WaitsForTheAudit_WhichAlsoRunsOnASchedule()
    {
        var jobs = Load(Path.Combine(GitHub, "workflows", "release.yml"))["jobs"];
        var audit = Load(Path.Combine(Repository.Root, jobs["audit"]["uses"].ToString()));

        Assert.Contains("audit", ((YamlSequenceNode)jobs["publish"]["needs"]).Select(job => job.ToString()));
        Assert.NotEmpty((YamlSequenceNode)audit["on"]["schedule"]);
    }

    private static YamlNode Load(string file)
    {
        var yaml = new YamlStream();
        yaml.Load(new StringReader(File.ReadAllText(file)));
        return yaml.Documents[0].RootNode;
    }

    private static IEnumerable<YamlMappingNode> SdkSteps(string file)
    {
        return Load(file).AllNodes.OfType<YamlMappingNode>()
            .Where(step => step.Children.TryGetValue("uses", out var action) && action.ToString().StartsWith("actions/setup-dotnet@", StringComparison.Ordinal));
    }
}
