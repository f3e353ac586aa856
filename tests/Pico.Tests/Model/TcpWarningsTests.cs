using Pico.Model;

namespace Pico.Tests.Model;

public sealed class TcpWarningsTests
{
    private static readonly DateTimeOffset Now = DateTimeOffset.UnixEpoch.AddDays(1);

    [Theory]
    [InlineData(TcpWarnings.Unlisted, "jobs/sync", 4334,
        "ServiceAccount jobs/sync is not in 'clients' of the PicoEndpoint, PicoCustomer or PicoWorkloadCluster, so 4,334 connections to db were refused.")]
    [InlineData(TcpWarnings.NotAdmitted, "ann", 1, "Client ann does not have access, so 1 connection to db was refused.")]
    [InlineData(TcpWarnings.NodeLost, "", 12, "12 connections to db were dropped when a server failed or became unreachable.")]
    [InlineData(TcpWarnings.NodeStopped, "", 12, "12 connections to db were dropped when a server stopped.")]
    [InlineData("of_a_later_version", "", 1, "1 connection to db was dropped.")]
    public void Trouble_OfEachCause_HasItsSentence(string cause, string client, int count, string sentence) =>
        Assert.Equal(sentence, Assert.Single(TcpWarnings.Of([new("db", cause, client, count, Now)])).Reason);

    [Fact]
    public void Refusals_ForAnIdThatExistsByNow_AreNotBlamedOnATypo()
    {
        var refusals = new UnknownEndpointRefusals("jobs/sync", [new("typo", 1)], 1, Now).With(new("jobs/sync", [new("late", 5000)], 5000, Now));

        Assert.StartsWith("1 connection was refused: the client requested typo,", refusals.Without(id => id == "late").Explain(), StringComparison.Ordinal);
    }

    [Fact]
    public void Troubles_OfManyNodesAndClients_AreOneWarningOfEachKind_ThatNamesTheLargest()
    {
        TcpTrouble[] troubles =
        [
            new("db", TcpWarnings.NotHttp, "", 1, Now),
            new("db", TcpWarnings.NodeLost, "", 2, Now),
            new("db", TcpWarnings.NodeLost, "", 3, Now.AddMinutes(-1)),
            .. Enumerable.Range(1, 5).Select(count => new TcpTrouble("db", TcpWarnings.Unlisted, $"jobs/{count}", count, Now)),
        ];

        var warnings = TcpWarnings.Of(troubles);

        Assert.Equal([HealthCause.ClientNotAdmitted, HealthCause.ConnectionsCut, HealthCause.NotHttp], warnings.Select(warning => warning.Cause));
        Assert.Matches(@"^ServiceAccount jobs/5 .* jobs/4 .* jobs/3 [^/]*\. And 3 more\.$", warnings[0].Reason);
        Assert.Equal(
            ("5 connections to db were dropped when a server failed or became unreachable.", Now.AddMinutes(-1)), (warnings[1].Reason, warnings[1].Since));
    }
}
