using Pico.Server.Admin.Fleet.Problems;

namespace Pico.Tests.Server.Admin.Fleet.Problems;

public sealed class ProblemGroupsTests
{
    private static readonly DateTimeOffset Now = new(2027, 1, 1, 12, 0, 0, TimeSpan.Zero);

    [Fact]
    public void Problems_OfOneCause_AreOneRowWithTheirNumberAndBeginning()
    {
        var other = new ClusterProblem("customer", "acme", "offline", "The agent was killed.", Now) { Cause = "departed" };

        var rows = ProblemGroups.Of([.. Customers(1000, "departed", _ => "The agent stopped."), other]).ToList();

        const string Reason = "The agent stopped. Affected: c1, c2, c3 and 997 more.";
        Assert.Equal([new("customers", "1000 customers", "offline", Reason, Now.AddSeconds(-1000)) { Cause = "departed", Count = 1000 }, other], rows);
    }

    [Fact]
    public void Problems_OfOneCauseInDifferentWords_ShowOneAsAnExample()
    {
        var row = Assert.Single(ProblemGroups.Of(Customers(4, "refused", number => $"Secret {number} has expired.")));

        Assert.Equal("For example, c1: Secret 1 has expired. Affected: c1, c2, c3 and 1 more.", row.Reason);
    }

    [Fact]
    public void Problems_ThatAreFewOrOfServers_StaySingle()
    {
        List<ClusterProblem> problems =
        [
            .. Enumerable.Range(1, 5).Select(number => new ClusterProblem("node", $"pico-{number}", "failed", "It stopped.")),
            .. Customers(3, "refused", _ => "Its secret has expired."),
            .. Customers(3, "no_credential", _ => "Its secret has expired."),
        ];

        Assert.Equal(problems, ProblemGroups.Of(problems));
    }

    private static List<ClusterProblem> Customers(int count, string cause, Func<int, string> reason) =>
        [.. Enumerable.Range(1, count).Select(n => new ClusterProblem("customer", $"c{n}", "offline", reason(n), Now.AddSeconds(-n)) { Cause = cause })];
}
