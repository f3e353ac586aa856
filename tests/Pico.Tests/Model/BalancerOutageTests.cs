using System.Globalization;
using Pico.Model;

namespace Pico.Tests.Model;

public sealed class BalancerOutageTests
{
    private static readonly DateTimeOffset Now = new(2027, 1, 1, 12, 0, 0, TimeSpan.Zero);

    // A word is a site. Its letter is its kind (customer, workload cluster, agent), and '|' begins another server's report.
    // It is heard, or has been silent (~), lost (!), stopped (-) or connected (+) for so many seconds.
    [Theory]
    [InlineData("c1~10 | c2~12 | w1~14", 3)] // no server has three
    [InlineData("c1~10 c2~10 w1~10 c3 | w2", 3)]
    [InlineData("c1!900 c2!902 w1~904 a1!901", 4)] // some tunnels have ended
    [InlineData("c1~10 c2~10 c3~10 a1 a2 a3 a4", 3)] // pods beside the servers need no balancer
    [InlineData("c1~10 c2~10 c3~10 c4!5000 c5-6000", 3)] // earlier outages have their own causes
    [InlineData("c1~10 c2~10 c3~10 c4!5000 c5!5000 c6!5000 c7!5000", 3)]
    [InlineData("a1~10 a2~10 | a3~10 a4", 3)] // there are no sites
    [InlineData("c1!900 c2!900 c3!900 | old", 3)]
    [InlineData("w1~10 | w1~10 | w1~10 w2", 0)] // one site with many agents
    [InlineData("c1~10 c2~10", 0)]
    [InlineData("c1~10 c2~10 c3~10 c4 c5 w1", 0)] // one region, or the rest after the balancer's return
    [InlineData("c1~10 c2~10 w1~10 | c1 c2 w1", 0)] // one server is cut off
    [InlineData("c1~10 c2~10 w1~10 | old c1 c2 w1", 0)]
    [InlineData("c1!900 c2!900 c3!900 c4+60 c5+60", 0)] // the balancer is back, and these three stay away for other reasons
    [InlineData("c1!900 c2!900 c3!900 c4+1000", 3)]
    [InlineData("c1!100 c2!200 c3!300", 0)]
    [InlineData("c1-10 c2-10 c3-10", 0)]
    [InlineData("c1!900 c2!900 c3!900 c4-60 c5-60 c6-60", 0)] // the others have closed for the night
    [InlineData("c1 c2 c3 a1~10 a2~10 a3~10 a4~10", 0)] // a Kubernetes node has died
    [InlineData("a1~10 a2~10 a3~10 | old", 0)] // that server may hear any number of agents
    public void Find_WithTheseSites_BlamesTheBalancerForSoMany(string sites, int count) => Assert.Equal(count, Find(sites)?.Count ?? 0);

    [Fact]
    public void Outage_OfAllKindsOfSites_HasTheirNumbersAndItsBeginning()
    {
        var outage = Find("c1~10 c2!14 | w1~12 a1~11 c3!500")!;

        Assert.Equal(Now.AddSeconds(-14), outage.Since);
        Assert.StartsWith("1 cluster, 2 customers and 1 other agent stopped responding", outage.Explain(), StringComparison.Ordinal);
        Assert.True(outage.Includes("w1-db", outage: null));
        Assert.False(outage.Includes(new SiteId(SiteId.Customer, "c3")));
    }

    private static BalancerOutage? Find(string text)
    {
        var servers = text.Split(" | ").Select(server => server.Split(' ')).ToList();
        var departures = servers.SelectMany(words => words).Where(word => word is [_, _, '!' or '-', ..]).Select(word =>
            (SiteOf(word), new Departure(TimeOf(word), "It left.", "host", "pico/1.0.0", "192.0.2.1") { SilentSince = word[2] == '!' ? TimeOf(word) : null }));
        return BalancerOutage.Find(FleetSnapshot.Merge([.. servers.Select(ReportOf)]), departures);
    }

    private static NodeReport ReportOf(string[] words)
    {
        var silent = words.Where(word => word is [_, _, '~', ..]).ToList();
        var withTunnels = words.Where(word => word is [_, _] or [_, _, '+', ..]).Concat(silent).Select(SiteOf).ToLookup(site => site.Kind, site => site.Name);
        var agent = new PresentAgent("id", "host", "pico/1.0.0", "192.0.2.1", Now.AddDays(-1), "secret", []);
        var contact = new AgentContact([.. silent.Select(word => new SilentSite(SiteOf(word), TimeOf(word), [$"{word[..2]}-db"]))], words.Count(IsHeardAgent));
        return new("pico", 0, 0, [], [], [.. withTunnels[SiteId.Customer].Select(name => new CustomerPresence(name, [AgentOf(name)]))])
        {
            WorkloadAgents = [.. withTunnels[SiteId.Cluster].Select(name => new WorkloadClusterAgents(name, ["id"], [], [], []))],
            Contact = words.Contains("old") ? null : contact,
        };

        PresentAgent AgentOf(string name) => Array.Find(words, word => word.StartsWith($"{name}+", StringComparison.Ordinal)) is { } arrival
            ? agent with { ConnectedAt = TimeOf(arrival) }
            : agent;
    }

    private static bool IsHeardAgent(string word) => word is ['a', _];

    private static SiteId SiteOf(string word) => new(word[0] switch { 'c' => SiteId.Customer, 'w' => SiteId.Cluster, _ => SiteId.Agent }, word[..2]);

    private static DateTimeOffset TimeOf(string word) => Now.AddSeconds(-int.Parse(word[3..], CultureInfo.InvariantCulture));
}
