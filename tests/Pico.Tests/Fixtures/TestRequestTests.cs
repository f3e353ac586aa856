namespace Pico.Tests.Fixtures;

/// <summary>A plain <c>dotnet test</c> runs only the tests that need nothing and change nothing.</summary>
public sealed class TestRequestTests
{
    [Theory]
    [InlineData("Pico.Tests.Tunnel.StressTests", true, null, "test-slow")]
    [InlineData("Pico.IntegrationTests.Apps.SshTests", false, "", "test-full")]
    [InlineData("Pico.IntegrationTests.Systemd.ServiceTests", true, "quick", "test-slow")]
    [InlineData("Pico.ClusterTests.Charts.PodTests", false, null, "test-full")]
    [InlineData("Pico.ClusterTests.Scenarios.InstallationTests", false, "quick slow", "test-cluster")]
    [InlineData("Pico.ClusterTests.Load.UpgradeTests", true, "slow no-cluster", "test-cluster")]
    [InlineData("Pico.NewTests.AnyTests", false, null, "test-full")]
    public void Test_WhoseKindIsNotRequested_IsSkippedWithItsCommand(string className, bool isSlow, string? requested, string target) =>
        Assert.EndsWith($"make {target} ARGS=\"--filter-class {className}\"", TestRequest.FindSkipReason(className, isSlow ? ["Slow"] : [], requested));

    [Theory]
    [InlineData("Pico.Tests.Tunnel.StressTests", false, null)]
    [InlineData("Pico.Tests.Tunnel.StressTests", true, "quick,slow")]
    [InlineData("Pico.ClusterTests.Charts.PodTests", false, "quick")]
    [InlineData("Pico.ClusterTests.Load.UpgradeTests", true, "quick cluster")]
    public void Test_ThatNeedsNothingOrIsRequested_Runs(string className, bool isSlow, string? requested) =>
        Assert.Null(TestRequest.FindSkipReason(className, isSlow ? ["Slow"] : [], requested));

    [Fact]
    public void Test_ThatChangesWindows_NeedsARequestOfItsOwn()
    {
        const string Class = "Pico.IntegrationTests.Windows.OnWindowsTests";

        Assert.Contains("PICO_TEST_KINDS=windows", TestRequest.FindSkipReason(Class, ["OnWindows"], "quick slow cluster"));
        Assert.Null(TestRequest.FindSkipReason(Class, ["OnWindows"], "windows"));
    }

    [Fact]
    public void Reason_OfASkippedTest_IsWhatTheGatesLookFor()
    {
        var beginning = TestRequest.FindSkipReason("Pico.Tests.AnyTests", ["Slow"], requested: null)!.Split(':')[0];

        Assert.Contains($"'^ *{beginning}:'", File.ReadAllText(Path.Combine(Repository.Root, "tests", "run")), StringComparison.Ordinal);
    }
}
