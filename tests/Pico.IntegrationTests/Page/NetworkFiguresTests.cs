using System.Text.Json.Nodes;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Page;

/// <summary>The kernel's figures for a real agent's connection.</summary>
[Slow(OnlyWaits = true)]
public sealed class NetworkFiguresTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    [Fact]
    public async Task Rate_IsShownOnlyForADirectionThatHasCarriedData()
    {
        await using var fleet = await Fleet.StartAsync(nodes: 1, records: 1, agents: 1);
        await Eventually.TrueAsync("the agent has reported", Patience, async _ => await RateAsync("fromAgent") is not null);
        Assert.Equal(0, await RateAsync("fromAgent"));

        using var http = new HttpClient { DefaultRequestHeaders = { { "x-pico-endpoint", $"{Fleet.NameOf(0)}-web" } } };
        await http.GetStringAsync(new Uri(fleet.Nodes[0].Proxy, "/?size=1000000"), TestContext.Current.CancellationToken);

        await Eventually.TrueAsync("the upload has a rate", Patience, async _ => await RateAsync("fromAgent") > 0);
        Assert.Equal(0, await RateAsync("toAgent"));

        async Task<long?> RateAsync(string direction) => JsonNode.Parse(await Readiness.GetAsync(new(fleet.Nodes[0].Admin, "/status/tunnels")))!["items"]!
            .AsArray().Max(tunnel => (long?)tunnel![direction]?["bytesPerSecond"]);
    }
}
