using Pico.Agent.AuditLog;
using Pico.Agent.Serving;

namespace Pico.Tests.Agent.Serving;

public sealed class FailedConnectTests
{
    [Theory]
    [InlineData("Unreachable", 0.0, false, "probe")]
    [InlineData("Unreachable", null, false, "probe")] // the name is unknown
    [InlineData("Unreachable", 0.0, true, "count")]
    [InlineData("Timeout", 5.0, false, "probe")]
    [InlineData("Timeout", null, false, "count")] // it got no slot
    [InlineData("Reset", 3.0, false, "probe")]
    [InlineData("Reset", 0.1, false, "ignore")]
    [InlineData("Reset", null, false, "ignore")]
    [InlineData("Overloaded", 0.0, false, "ignore")]
    public void Connect_ThatFails_StartsProbesOnlyIfTheServiceMayBeDown(string result, double? secondsDialled, bool isOfTls, string expected)
    {
        var failed = new FailedConnect(Enum.Parse<ConnectionResult>(result), secondsDialled * TimeSpan.FromSeconds(1), isOfTls);

        Assert.Equal(expected, !failed.Counts ? "ignore" : failed.MayBeListening ? "count" : "probe");
    }
}
