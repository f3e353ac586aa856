using Pico.Options.Definitions;
using Pico.Options.Types;
using Pico.Server.Hosting;

namespace Pico.Tests.Configuration;

/// <summary>Values that no source gave, but a program that made the object itself.</summary>
public sealed class ObjectCheckTests
{
    private static readonly OptionSet<Sample> Definitions = new OptionSet<Sample>()
        .Add("count", OptionTypes.Number(1, 10), s => s.Count, (s, v) => s.Count = v, "…")
        .Add("wait", OptionTypes.Duration(TimeSpan.FromSeconds(1), zero: "for ever"), s => s.Wait, (s, v) => s.Wait = v, "…")
        .Add("networks", OptionTypes.List(OptionTypes.Network), s => s.Networks, (s, v) => s.Networks = v, "…")
        .Add("day", OptionTypes.Choice<DayOfWeek>(("monday", DayOfWeek.Monday)), s => s.Day, (s, v) => s.Day = v, "…")
        .Add("password", OptionTypes.Matching("text", "eight characters", t => t.Length == 8), s => s.Password, (s, v) => s.Password = v, "…", secret: true)
        .Add("file", OptionTypes.ExistingFile, s => s.File, (s, v) => s.File = v, "…");

    [Fact]
    public void Check_ValuesThatAreNotAllowed_GivesAllOfThemWithWhatIs()
    {
        var sample = new Sample { Count = 11, Wait = TimeSpan.FromSeconds(-1.5), Networks = ["10.0.0.0/8", "10.0.0.0/99", "x"], Day = DayOfWeek.Friday, Password = "short", File = "/nowhere" };

        var errors = Definitions.Check(sample);

        Assert.Equal(
            [("count", "11"), ("wait", "-1s500ms"), ("networks", "10.0.0.0/99"), ("networks", "x"), ("day", "Friday"), ("password", "(secret)")],
            errors.Select(e => (e.Key, e.Value)));
        Assert.Equal("a whole number from 1 to 10", errors[0].Allowed);
    }

    [Fact]
    public void Check_Defaults_AreAllowedWhateverTheyAre() => Assert.Empty(Definitions.Check(new Sample()));

    [Fact]
    public void Server_WithoutAnyOption_HasNothingWrong() => Assert.Empty(ServerOptionsValidator.Validate(new ServerOptions()));

    private sealed class Sample
    {
        public int Count { get; set; }

        public TimeSpan Wait { get; set; }

        public IReadOnlyList<string> Networks { get; set; } = [];

        public DayOfWeek Day { get; set; } = DayOfWeek.Monday;

        public string Password { get; set; } = "";

        public string File { get; set; } = "";
    }
}
