using Pico.Configuration.Commands;
using Pico.Options.Definitions;
using Pico.Options.Types;

namespace Pico.Tests.Configuration.Commands;

public sealed class VerbTests
{
    [Theory]
    [InlineData("first", "first")]
    [InlineData("first --help", "first")]
    [InlineData("--help", "")]
    [InlineData("neither", "")]
    public async Task Options_OfVerbsThatALineDoesNotName_AreNotDefined(string line, string defined)
    {
        var asked = new List<string>();
        var program = new PicoProgram("sample", "For tests.", [Create("first", asked), Create("second", asked)]);

        await program.RunAsync(line.Split(' '), new Dictionary<string, string>(), TextWriter.Null, TextWriter.Null, PacedClock.Shared);

        Assert.Equal(defined, string.Join(' ', asked));
    }

    [Fact]
    public async Task Variable_OfAnotherVerbsOption_IsAllowed()
    {
        var asked = new List<string>();
        var program = new PicoProgram("sample", "For tests.", [Create("first", asked), Create("second", asked)]);

        Assert.Equal(ExitCode.Clean, await program.RunAsync(["first"], new Dictionary<string, string> { ["PICO_SECOND_COUNT"] = "1" }, TextWriter.Null, TextWriter.Null, PacedClock.Shared));
    }

    [Theory]
    [InlineData(false, false, "sample first: PICO_SDK_PATH (environment): no such option; it is ignored\n", "")]
    [InlineData(false, true, "sample first: PICO_SDK_PATH (environment): no such option; it is ignored\n", "")]
    [InlineData(true, false, "", "PICO_SDK_PATH (environment): no such option; it is ignored")]
    [InlineData(true, true, "sample first: PICO_SDK_PATH (environment): no such option; it is ignored\n", "")]
    public async Task Variable_ThatIsUnknown_IsWarnedOfOnce_InTheLogOfAVerbThatKeepsOne(bool hasLog, bool printsOnly, string error, string logged)
    {
        var warnings = new List<string>();
        var program = new PicoProgram("sample", "For tests.", [Create("first", [], hasLog, warnings)]);
        using var output = new StringWriter();
        using var errors = new StringWriter();

        var exitCode = await program.RunAsync(
            printsOnly ? ["first", "--print-config"] : ["first"], new Dictionary<string, string> { ["PICO_SDK_PATH"] = "/opt/pico-sdk" }, output, errors, PacedClock.Shared);

        Assert.Equal(ExitCode.Clean, exitCode);
        Assert.DoesNotContain("PICO_SDK_PATH", output.ToString(), StringComparison.Ordinal);
        Assert.Equal((error, logged), (errors.ToString().ReplaceLineEndings("\n"), string.Join('\n', warnings)));
    }

    private static Verb<Settings> Create(string name, List<string> asked, bool hasLog = false, List<string>? warnings = null) => new(
        new VerbText { Name = name, Summary = "Does nothing.", Details = "Does nothing.", Examples = [("Nothing", name)], Docs = "docs/" },
        () =>
        {
            asked.Add(name);
            var options = new OptionSet<Settings>().Add($"{name}.count", OptionTypes.Number(1, 10), s => s.Count, (s, v) => s.Count = v, "How many.");
            return hasLog ? options.OfLog() : options;
        },
        (_, context) =>
        {
            warnings?.AddRange(context.Warnings.Select(w => w.ToString()));
            return Task.FromResult(ExitCode.Clean);
        });

    private sealed class Settings
    {
        public int Count { get; set; } = 1;
    }
}
