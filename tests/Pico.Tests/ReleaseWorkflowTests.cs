using System.Reflection;
using System.Text.Json.Nodes;
using YamlDotNet.RepresentationModel;

namespace Pico.Tests;

/// <summary>The workflow's restore is locked, and the SDK chooses the version of the native compiler. So it needs the SDK of the lock files.</summary>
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

    /// <summary>CI allows no skipped test, so there it also fails when only the workflow has kept an older SDK.</summary>
    [Theory]
    [InlineData("Pico.Cli")]
    [InlineData("Pico.AgentCli")]
    public void LockFile_HasTheCompilerThatTheWorkflowsSdkAsksFor(string project)
    {
        Assert.SkipUnless(
            BuiltWith("Sdk") == WorkflowSdk,
            $"This is SDK {BuiltWith("Sdk")}, and .github/actions/tools installs {WorkflowSdk}. Change that when you commit lock files of another SDK.");

        var lockFile = JsonNode.Parse(File.ReadAllText(Path.Combine(Repository.Root, "src", project, "packages.lock.json")))!;

        Assert.Equal(BuiltWith("SdkPackages"), (string?)lockFile["dependencies"]![0]!["Microsoft.DotNet.ILCompiler"]!["resolved"]);
    }

    private static string? BuiltWith(string key) =>
        typeof(ReleaseWorkflowTests).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>().Single(metadata => metadata.Key == key).Value;

    private static IEnumerable<YamlMappingNode> SdkSteps(string file)
    {
        var yaml = new YamlStream();
        yaml.Load(new StringReader(File.ReadAllText(file)));
        return yaml.Documents[0].AllNodes.OfType<YamlMappingNode>()
            .Where(step => step.Children.TryGetValue("uses", out var action) && action.ToString().StartsWith("actions/setup-dotnet@", StringComparison.Ordinal));
    }
}
