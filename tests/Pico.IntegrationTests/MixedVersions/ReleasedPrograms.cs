using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.MixedVersions;

/// <summary>
/// The programs of the releases, as their users still run them. The script <c>tests/released</c> unpacks or builds them once.
/// A build takes minutes, so their tests are slow ones. Where neither is possible, the test is skipped.
/// </summary>
internal static class ReleasedPrograms
{
    /// <summary>The commit of the first release.</summary>
    public const string First = "55c4bf5";

    /// <summary>The commit of the second release.</summary>
    public const string Second = "76efb38";

    /// <summary>The commit of the third release, 0.2.0.</summary>
    public const string Third = "072ad27";

    /// <summary>The commit of the fourth release, 0.3.0.</summary>
    public const string Fourth = "28da831";

    /// <summary>The commit of the fifth release, 0.4.0.</summary>
    public const string Fifth = "6d46d44";

    /// <summary>The commit of the sixth release, 0.5.0.</summary>
    public const string Sixth = "99ce212";

    /// <summary>The commit of the seventh release, 0.6.0.</summary>
    public const string Seventh = "1ba07b5";

    /// <summary>The commit of the eighth release, 0.7.0.</summary>
    public const string Eighth = "ba833e4";

    /// <summary>The commit of the ninth release, 0.8.0.</summary>
    public const string Ninth = "4f1a9a1";

    /// <summary>The commit of the tenth release, 0.9.0.</summary>
    public const string Tenth = "0867d03";

    /// <summary>The commit of the eleventh release, 0.10.0.</summary>
    public const string Eleventh = "2336ede";

    /// <summary>The commit of the twelfth release, 0.11.0.</summary>
    public const string Twelfth = "600ad58";

    /// <summary>The commit of the thirteenth release, 0.12.0.</summary>
    public const string Thirteenth = "3e9b262";

    /// <summary>The commit of the fourteenth release, 0.13.0.</summary>
    public const string Fourteenth = "e77ae29";

    /// <summary>The commit of the fifteenth release, 0.14.0.</summary>
    public const string Fifteenth = "0b6f0a1";

    private const int NotAvailable = 3;

    /// <summary>The commits of all releases.</summary>
    public static IReadOnlyList<string> All { get; } =
        [First, Second, Third, Fourth, Fifth, Sixth, Seventh, Eighth, Ninth, Tenth, Eleventh, Twelfth, Thirteenth, Fourteenth, Fifteenth];

    /// <summary>The same, as the rows of a theory.</summary>
    public static TheoryData<string> Releases => [.. All];

    /// <summary>The surroundings in which the programs of <paramref name="release"/> are started.</summary>
    public static async Task<Surroundings> GetAsync(string release)
    {
        Assert.True(TestContext.Current.Test?.Traits.ContainsKey("Runs") != false, "make test-full builds no old release. Mark this test with [Slow].");
        var script = Path.Combine(Repository.Root, "tests", "released");
        var result = await new Command(Tool.Bash, script, release) { Timeout = TimeSpan.FromMinutes(12) }.RunAsync();
        if (result.ExitCode == NotAvailable)
            throw Tool.Lacking(result.Error);
        var folder = result.Succeeded().Text.TrimEnd('\n');
        return Surroundings.Here with { Programs = new([Path.Combine(folder, "server/pico")], Path.Combine(folder, "agent/pico-agent")) };
    }
}
