using Pico.Configuration.Commands;
using Pico.Options.Definitions;

namespace Pico.Tests.Configuration.Commands;

public sealed class LastWordsTests
{
    [Fact]
    public async Task Verb_ThatGetsNoMemoryOrThread_FailsWithTheLimitsToRaise()
    {
        var text = new VerbText { Name = "run", Summary = "", Details = "", Examples = [], Docs = "" };
        var failure = new TypeInitializationException("Timers", new InsufficientMemoryException());
        var verb = new Verb<object>(text, () => new OptionSet<object>(), (_, _) => throw failure);
        using var output = new StringWriter();

        var exitCode = await new PicoProgram("pico", "", [verb]).RunAsync(["run"], new Dictionary<string, string>(), output, output, PacedClock.Shared);

        Assert.Equal((ExitCode.Failure, $"pico: {LastWords.NoMemory}"), (exitCode, output.ToString().TrimEnd()));
    }
}
