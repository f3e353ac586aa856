using System.Xml.Linq;

namespace Pico.Tests.Codebase;

/// <summary>The tests do not build the Dockerfiles. These hold what they copy in step with the projects.</summary>
public sealed class DockerfileTests
{
    [Theory]
    [InlineData("Dockerfile.server", "Pico.Cli")]
    [InlineData("Dockerfile.agent", "Pico.AgentCli")]
    public void Dockerfile_CopiesTheProjectsOfItsProgram_AndNoOthers(string dockerfile, string program)
    {
        var lines = File.ReadAllLines(Path.Combine(Repository.Root, dockerfile));
        var restore = Array.IndexOf(lines, $"RUN dotnet restore src/{program}");
        var projects = WithReferences(program).Distinct().Order(StringComparer.Ordinal).ToArray();

        Assert.Equal(
            projects.Select(name => $"COPY src/{name}/{name}.csproj src/{name}/packages.lock.json src/{name}/"),
            lines[..restore].Where(line => line.Contains(".csproj", StringComparison.Ordinal)).Order(StringComparer.Ordinal));
    }

    /// <summary>A Dockerfile cannot include another. With the same stage, they also share its layers.</summary>
    [Fact]
    public void Dockerfiles_OfServerAndAgent_CompileInTheSameStage()
    {
        static string[] SourceStage(string dockerfile) =>
        [
            .. File.ReadLines(Path.Combine(Repository.Root, dockerfile)).SkipWhile(line => line.StartsWith('#')).TakeWhile(line => line != "COPY . ."),
        ];

        Assert.Equal(SourceStage("Dockerfile.server"), SourceStage("Dockerfile.agent"));
    }

    [Theory]
    [InlineData("Dockerfile.server")]
    [InlineData("Dockerfile.agent")]
    [InlineData("tests/Pico.TestService/Dockerfile")]
    public void Dockerfile_CopiesOnlyWhatExistsAndReachesTheBuilder(string dockerfile)
    {
        var admitted = File.ReadAllLines(Path.Combine(Repository.Root, ".dockerignore"));
        var sources = File.ReadLines(Path.Combine(Repository.Root, dockerfile))
            .Select(line => line.Split(' '))
            .Where(words => words[0] == "COPY" && !words[1].StartsWith("--from", StringComparison.Ordinal))
            .SelectMany(words => words[1..^1])
            .Where(source => source != ".");

        Assert.All(sources, source =>
        {
            Assert.True(Path.Exists(Path.Combine(Repository.Root, source)), $"There is no {source}.");
            Assert.Contains(admitted, line => $"!{source}/".StartsWith(line + "/", StringComparison.Ordinal));
        });
    }

    private static IEnumerable<string> WithReferences(string project) => XDocument.Load(Path.Combine(Repository.Root, "src", project, project + ".csproj"))
        .Descendants("ProjectReference")
        .SelectMany(reference => WithReferences(Path.GetFileNameWithoutExtension(reference.Attribute("Include")!.Value)))
        .Append(project);
}
