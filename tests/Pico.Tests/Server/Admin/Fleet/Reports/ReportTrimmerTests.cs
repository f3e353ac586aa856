using System.Text.Json;
using Pico.Model;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Admin.Status;
using Pico.Server.Admin.WorkloadClusters;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Admin.Fleet.Reports;

public sealed class ReportTrimmerTests
{
    private static readonly DateTimeOffset Start = DateTimeOffset.UnixEpoch;

    private static readonly NodeReport Report = new(
        "node-1", 0, 0,
        [.. Enumerable.Range(0, 20).Select(i => new EndpointAtNode { Id = $"big-{i}", Node = "node-1", State = EndpointState.Failing })],
        [Lost("big-web", 0) with { IsExpected = true }, Lost("small-till", 1), .. Enumerable.Range(0, 100).Select(i => Lost($"big-{i}", 2 + i))],
        [new("acme", [])])
    {
        UnreachableServices = [new("big-0", "It failed.", Start, Start)],
        WorkloadAgents = [new("big", ["agent"], ["pico"], ["big-0"], [])],
        Contact = new([new(new(SiteId.Cluster, "big"), Start, ["big-0"])], 0),
        Traffic = [new("acme", 1, 1, 1)],
        WorkloadClusters = [new(new("small", IsResource: true)) { ConnectedSince = Start }, new(new("third", IsResource: true))],
    };

    private static int Size => Write(int.MaxValue).Length;

    [Fact]
    public void Report_ThatFits_StaysWhole() => Assert.Equal(Write(int.MaxValue), Write(Size));

    [Fact]
    public void Report_ThatIsTooLarge_FirstLosesTheLargestSitesOldestUndeclaredOutages()
    {
        var trimmed = Read(Write(Size - 1));

        Assert.Equal(["big-0"], Report.Outages.Select(outage => outage.Id).Except(trimmed.Outages.Select(outage => outage.Id)));
        Assert.Equal(Report.Endpoints.Count, trimmed.Endpoints.Count);
    }

    [Fact]
    public void Report_AlwaysFits_AndKeepsItsConnectedClusters()
    {
        var least = Write(0).Length;

        for (var limit = least; limit < Size; limit += 1 + (limit / 100))
        {
            var json = Write(limit);
            Assert.InRange(json.Length, least, limit);
            Assert.Contains(Read(json).WorkloadClusters!, cluster => cluster.Setup.Name == "small");
        }

        Assert.InRange(least, 0, 1500);
    }

    [Fact]
    public void Cluster_WhoseEndpointsAServerWithoutReportServes_IsNotOffline()
    {
        var facts = new WorkloadClusterFacts(new(new("small", IsResource: true)) { SetupSince = Start });

        Assert.Equal(WorkloadClusterState.Offline, facts.Assess(Start.AddDays(1)).State);
        Assert.Equal(WorkloadClusterState.Connected, (facts with { IsServedBySilentServer = true }).Assess(Start.AddDays(1)).State);
    }

    [Fact(Timeout = 120_000)]
    public async Task Server_WhoseReportIsMissing_VouchesForClustersByItsRoutes()
    {
        await using var scene = await SiteScene.StartAsync(2);
        await scene.ServeAsync("small", "small-till", TestService.Answering("."));

        var verdicts = scene.OfClients.Get<OwnWorkloadClusters>().Assess(new([], Unanswered: ["node-0"]));

        Assert.Equal(["small"], verdicts.Where(verdict => verdict.Health.State == WorkloadClusterState.Connected).Select(verdict => verdict.Name));
    }

    private static Outage Lost(string id, int second) => new(id, "http", Start.AddSeconds(second), WasServed: true, LastSeen: null, LastRefusal: null);

    private static byte[] Write(int limit) => ReportTrimmer.Write(Report, limit, id => new(SiteId.Cluster, id.Split('-')[0]));

    private static NodeReport Read(byte[] json) => JsonSerializer.Deserialize(json, StatusJson.Default.NodeReport)!;
}
