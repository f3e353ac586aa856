using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.MixedVersions;

/// <summary>
/// The programs of the last release, as its users still run them. The script <c>tests/released</c> unpacks or builds them once.
/// A build takes minutes, so their tests are slow ones. Where neither is possible, the test is skipped.
/// </summary>
internal static class ReleasedPrograms
{
    private const int NotAvailable = 3;

    /// <summary>The surroundings in which these programs are started.</summary>
    public static async Task<Surroundings> GetAsync()
    {
        Assert.True(TestContext.Current.Test?.Traits.ContainsKey("Runs") != false, "make test-full builds no old release. Mark this test with [Slow].");
        var script = Path.Combine(Repository.Root, "tests", "released");
        var result = await new Command(Tool.Bash, script, LastRelease.Commit) { Timeout = TimeSpan.FromMinutes(12) }.RunAsync();
        if (result.ExitCode == NotAvailable)
            throw Tool.Lacking(result.Error);
        var folder = result.Succeeded().Text.TrimEnd('\n');
        return Surroundings.Here with { Programs = new([Path.Combine(folder, "server/pico")], Path.Combine(folder, "agent/pico-agent")) };
    }
}
