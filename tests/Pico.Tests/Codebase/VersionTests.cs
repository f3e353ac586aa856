using System.Xml.Linq;

namespace Pico.Tests.Codebase;

public sealed class VersionTests
{
    [Theory]
    [InlineData("version")]
    [InlineData("appVersion")]
    public void Chart_AfterMakeManifests_HasTheProgramsVersion(string key)
    {
        var version = XDocument.Load(Path.Combine(Repository.Root, "Directory.Build.props")).Descendants("Version").Single().Value;

        Assert.Contains($"{key}: {version}", File.ReadAllLines(Path.Combine(Repository.Root, "charts", "pico", "Chart.yaml")));
    }
}
