namespace Pico.Tests.Codebase;

/// <summary>The workflows of GitHub Actions, beyond what actionlint checks.</summary>
public sealed class WorkflowTests
{
    /// <summary>A label such as <c>ubuntu-latest</c> changes its Helm and Docker without any commit.</summary>
    [Fact]
    public void Workflows_NameTheVersionOfEachRunner()
    {
        var workflows = Directory.GetFiles(Path.Combine(Repository.Root, ".github", "workflows"));

        Assert.NotEmpty(workflows);
        Assert.All(workflows, file => Assert.DoesNotMatch("(ubuntu|windows|macos)-latest", File.ReadAllText(file)));
    }
}
