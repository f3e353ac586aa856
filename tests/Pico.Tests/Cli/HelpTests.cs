using System.Text.RegularExpressions;
using Pico.AgentCommands;
using Pico.Cli.Bench;
using Pico.Cli.Verbs;
using Pico.Configuration.Commands;
using Pico.Tests.Fixtures.Cli;

namespace Pico.Tests.Cli;

public sealed class HelpTests
{
    [Theory]
    [InlineData("server")]
    [InlineData("agent")]
    [InlineData("drain")]
    [InlineData("controller")]
    [InlineData("cleanup")]
    [InlineData("forward")]
    [InlineData("status")]
    [InlineData("status check")]
    [InlineData("bench")]
    [InlineData("completion")]
    [InlineData("token")]
    [InlineData("token key")]
    [InlineData("token mint")]
    [InlineData("token inspect")]
    [InlineData("demo")]
    [InlineData("version")]
    public async Task Help_OfAVerb_TeachesWithExamplesAndNamesTheDocs(string verb)
    {
        var (exitCode, output, error) = await CommandLine.RunAsync([.. verb.Split(' '), "--help"]);

        Assert.Equal((0, ""), (exitCode, error));
        Assert.Contains("Examples:", output, StringComparison.Ordinal);
        Assert.Contains($"  pico {verb}", output, StringComparison.Ordinal);
        Assert.Contains("Documentation: ", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Help_OfTheProgram_ListsEveryVerbButTheHiddenOne()
    {
        var (exitCode, output, _) = await CommandLine.RunAsync("--help");

        Assert.Equal(0, exitCode);
        Assert.All(["server", "agent", "drain", "controller", "cleanup", "forward", "status", "token", "demo", "version"], verb => Assert.Contains($"  {verb} ", output, StringComparison.Ordinal));
        Assert.DoesNotContain("reference", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Help_OfTheProgram_GroupsEachVerbOnce_FromTheFirstStepsToTheChartsOwn()
    {
        var (_, output, _) = await CommandLine.RunAsync("--help");

        var names = PicoVerbs.CreateAll().Where(verb => !verb.IsHidden).Select(verb => verb.Text.Name).ToList();
        var listed = Regex.Matches(output, "(?m)^  ([a-z][a-z-]+)  ").Select(row => row.Groups[1].Value).ToList();
        Assert.Equal(names.Order(), listed.Order());
        Assert.Equal(["demo", "status", "agent"], listed[..3]);
        Assert.Equal(["controller", "cleanup", "drain", "probe"], listed[^4..]);
        Assert.DoesNotMatch("(?m)^Commands:", output);
    }

    [Fact]
    public async Task Help_BesideMistakes_IsShownAllTheSame()
    {
        var (exitCode, output, _) = await CommandLine.RunAsync("server", "--no-such-flag", "--help");

        Assert.Equal(0, exitCode);
        Assert.Contains("--proxy.bind-addr <address>", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Help_OfAnOptionWithManyChoices_ListsThemInItsDescription()
    {
        var (_, output, _) = await CommandLine.RunAsync("status", "--help");

        Assert.Matches("--cause <choice> {2,40}Only customers", output);
        Assert.Contains("old_agent", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("pico")]
    [InlineData("pico-agent")]
    public async Task Help_OfEveryVerb_FitsAPipe_AndKeepsEachTextFlagAndExampleWhole(string name)
    {
        var verbs = name == "pico" ? PicoVerbs.CreateAll() : AgentVerbs.Create(name);
        foreach (var verb in verbs.SelectMany(v => v.Below.Prepend(v)).Where(v => !v.IsHidden))
        {
            using var output = new StringWriter { NewLine = "\n" };
            string[] arguments = [.. verb.Path.Split(' '), "--help", "all"];
            await new PicoProgram(name, "", verbs).RunAsync(arguments, new Dictionary<string, string>(), output, output, PacedClock.Shared);
            var lines = $"{output}".Split('\n');
            var examples = verb.Text.Examples.SelectMany(example => $"  {example.CommandLine}".Split('\n')).ToArray();
            var words = Regex.Replace($"{output}", @"\s+", " ");

            Assert.All(lines.Except(examples), line => Assert.True(line.Length < HelpLayout.UsualWidth && line == line.TrimEnd(), line));
            Assert.All(examples, example => Assert.Contains(example, lines));
            Assert.All(
                verb.AllOptions.SelectMany(option => new[] { $" {option.Flag} ", option.Description }).Append(verb.Text.Details),
                text => Assert.Contains(text, words, StringComparison.Ordinal));
        }
    }

    [Theory]
    [InlineData(30, "  --a\n      Is short.\n  --proxy.allow-unauthenticated-tls\n    <file>\n      Has a text that is\n      longer than the rest.")]
    [InlineData(60, "  --a  Is short.\n  --proxy.allow-unauthenticated-tls <file>\n       Has a text that is longer than the rest.")]
    public void Flag_ThatIsTooLongForItsColumn_GetsItsOwnLine(int width, string expected)
    {
        using var output = new StringWriter { NewLine = "\n" };

        new HelpLayout(output, width).WriteSection(
            "Options:", [("--a", "Is short."), ("--proxy.allow-unauthenticated-tls <file>", "Has a text that is longer than the rest.")]);

        Assert.Equal($"Options:\n{expected}\n\n", $"{output}");
    }

    [Fact]
    public async Task Help_OfBench_NamesEveryMemberOfItsJson()
    {
        var (_, help, _) = await CommandLine.RunAsync("bench", "--help");
        using var json = new StringWriter();

        BenchText.WriteJson(json, new(), new());

        var named = help[help.IndexOf("JSON fields", StringComparison.Ordinal)..];
        Assert.All(Regex.Matches($"{json}", "\"(.+?)\":").Select(member => member.Groups[1].Value), name => Assert.Matches($@"[ (]{name}\b", named));
    }
}
