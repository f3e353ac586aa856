using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Controller;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Controller;

/// <summary>A controller works only on a Kubernetes that Pico supports.</summary>
public sealed class VersionCheckTests
{
    [Theory(Timeout = 20_000)]
    [InlineData("30+")]
    [InlineData("34")]
    public async Task Check_OnAnOldCluster_NamesTheVersion_AndPassesAfterItsUpgrade(string upgraded)
    {
        var (minor, clock) = ("29", new TestClock());
        using var api = new FakeApiServer { Intercept = _ => FakeApiServer.Json(new() { ["major"] = "1", ["minor"] = minor }) };
        using var client = api.Connect(PacedClock.Shared);
        var check = new VersionCheck(client, clock, NullLogger.Instance);
        Assert.Equal(VersionCheck.NoAnswer, check.Problem);

        var passing = check.WaitAsync(TestContext.Current.CancellationToken);
        await clock.WhenTimerAsync(typeof(VersionCheck));
        Assert.Equal("Kubernetes 1.29 is not supported: upgrade the cluster to 1.30 or later", check.Problem);

        minor = upgraded;
        await clock.ElapseAsync(typeof(VersionCheck));
        await passing;
        Assert.Null(check.Problem);
    }
}
