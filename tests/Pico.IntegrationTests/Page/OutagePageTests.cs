using System.Globalization;
using System.Text.Json.Nodes;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Page;

/// <summary>All parts of the page, and <c>pico status</c>, give an outage one state, one cause and one time.</summary>
[Slow]
public sealed class OutagePageTests(Browser browser)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    [Fact]
    public async Task Service_ThatIsDownUnderSparseRequests_StaysFailing_WithItsAddressAndItsAge()
    {
        var port = Ports.Free();
        await using var pico = await Deployment.StartAsync($"orders/127.0.0.1:{port}");
        using var http = new HttpClient { DefaultRequestHeaders = { { "x-pico-endpoint", "orders" } } };
        await using var load = SteadyLoad.Start(perSecond: 1, async _ => (await http.GetAsync(pico.Proxy, TestContext.Current.CancellationToken)).Dispose());
        await using var page = await browser.OpenAsync(pico.Server.Admin);
        await page.Page.SelectOptionAsync("#state", "failing");
        var cause = $":has-text('upstream_unreachable'):has-text('127.0.0.1:{port}'):has-text('refused')";
        await page.ShowsAsync($"#problem-list li{cause}", Patience);
        await page.ShowsAsync($"#endpoints tr{cause}", Patience);
        var since = await FailingSinceAsync();

        // The upstreams are ejected and probed several times in these answers.
        for (var sample = 0; sample < 10; sample++)
        {
            await page.Page.WaitForResponseAsync(response => new Uri(response.Url).AbsolutePath == "/status");
            Assert.True(await page.Page.IsVisibleAsync("main:has(.note:text-is('1 failing')):has(#problem-list [data-state=failing]) #endpoints tbody tr"));
            Assert.InRange((await FailingSinceAsync() - since).TotalSeconds, -0.5, 0.5);
        }

        Assert.Matches($@"\nendpoint orders +failing .*127\.0\.0\.1:{port}.*refused", await StatusAsync(pico.Server, "all"));
        Assert.Matches($@"\norders +failing .*127\.0\.0\.1:{port}.*refused", await StatusAsync(pico.Server, "endpoints", "--state", "failing"));

        async Task<DateTimeOffset> FailingSinceAsync() =>
            (DateTimeOffset)JsonNode.Parse(await Readiness.GetAsync(new(pico.Server.Admin, "/status?scope=cluster")))!["cluster"]!["problems"]![0]!["since"]!;
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(5, false)]
    public async Task Agents_ThatFreezeOrDieTogether_ShowSinceWhenTheyAreSilent(int count, bool freezes)
    {
        await using var fleet = await Fleet.StartAsync(nodes: 2, records: count, agents: 0);
        await using var parts = new DisposableStack();
        var agents = (await Task.WhenAll(Enumerable.Range(0, count).Select(i => fleet.LaunchAsync(Fleet.NameOf(i), node: 1, $"host-{i}"))))
            .Select(agent => parts.Add(agent).Process).ToList();
        await using var page = await browser.OpenAsync(fleet.Nodes[0].Admin);
        await page.ShowsAsync("#problems-title:text-is('Everything is healthy')", Patience);

        await Task.WhenAll(agents.Select(agent => freezes ? agent.FreezeAsync() : agent.KillAsync().AsTask()));

        var lostAt = TimeProvider.System.GetUtcNow();
        for (var row = 1; row <= count; row++)
        {
            var time = $"#customers tr[data-state=degraded]:nth-child({row}) td.seen time";
            await page.ShowsAsync(time, Patience);
            var heardAt = DateTimeOffset.Parse((await page.Page.GetAttributeAsync(time, "datetime"))!, CultureInfo.InvariantCulture);
            Assert.InRange((heardAt - lostAt).TotalSeconds, -15, 1); // a quiet agent is heard every 5 s
        }

        await page.ShowsAsync("#problem-list li:first-child .state:has-text(' for ')", Patience);
        await page.ShowsAsync($".total .note:text-is('{2 * count} unavailable')", Patience);
        await page.Page.ClickAsync("#tab-endpoints");
        await page.Page.SelectOptionAsync("#state", "unavailable");
        await page.ShowsAsync($"#endpoints tr:nth-child({2 * count}):has-text('not responding, for ')", Patience);
        await page.Page.ClickAsync("#tab-agents");
        await page.ShowsAsync($"#agents tr:nth-child({count}):has-text('silent for ')", Patience);
        Assert.Matches(@"\nsilent since: +\d", await StatusAsync(fleet.Nodes[0], "customer", Fleet.NameOf(0)));
        await page.AssertIsAccessibleAsync("silent agents");
    }

    [Fact]
    public async Task Endpoint_WhoseAgentAndThenItsServerAreKilled_KeepsItsCauseAndItsLastAgent()
    {
        var gossip = Ports.Free();
        await using var first = await ServerProcess.StartAsync(StatusPageTests.Options("first", gossip, gossip));
        await using var second = await ServerProcess.StartAsync(
            [.. StatusPageTests.Options("second", Ports.Free(), gossip), "--upstream.resume-timeout", "2s"]);
        await using var agent = await AgentProcess.StartAsync(second.Upstream, "orders/9", "--name", "shop");
        await using var page = await browser.OpenAsync(new(first.Admin, "/#/endpoints/orders"));
        await page.ShowsAsync("#details .figures [data-state=healthy]", Patience);
        await agent.Process.KillAsync();
        await Eventually.TrueAsync("the first server has copied the departure", Patience, async _ =>
            (await Readiness.GetAsync(new(first.Admin, "/status/report"))).Contains("was killed", StringComparison.Ordinal));

        await second.Process.KillAsync();

        await page.ShowsAsync("#problem-list li:has-text('second') .tag[data-state=failed]", Patience);
        await page.Page.ReloadAsync();
        await page.ShowsAsync("#details .figures:has-text('was killed'):has-text('Last agent'):has-text('shop (')", Patience);
    }

    [Fact]
    public async Task Customer_ThatReturnsAndLosesItsServer_ShowsNothingOfItsEarlierOutage()
    {
        await using var fleet = await Fleet.StartAsync(nodes: 2, records: 1, agents: 1);
        var name = Fleet.NameOf(0);
        await using var page = await browser.OpenAsync(new(fleet.Nodes[0].Admin, $"/#/customers/{name}"));
        await fleet.StopAsync(name);
        await page.ShowsAsync("#details .figures:has-text('Last agent')", Patience);
        await using var agent = await fleet.LaunchAsync(name, node: 1, "second-life");
        await page.ShowsAsync("#details .figures [data-state=connected]", Patience);
        var killedAt = TimeProvider.System.GetUtcNow();

        await fleet.Nodes[1].Process.KillAsync();

        await page.ShowsAsync("#details .figures:has([data-state=offline]):has-text('Its last agent is gone')", Patience);
        var time = Assert.Single(await page.Page.Locator("#details .figures time").AllAsync());
        Assert.True(DateTimeOffset.Parse((await time.GetAttributeAsync("datetime"))!, CultureInfo.InvariantCulture) >= killedAt);
        Assert.DoesNotContain("gateway.", await StatusAsync(fleet.Nodes[0], "customer", name), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Server_ThatAloneFreezes_IsAProblemWithItsAge_AndThePageStaysLive()
    {
        await using var fleet = await Fleet.StartAsync(nodes: 2, records: 1, agents: 1);
        await using var page = await browser.OpenAsync(fleet.Nodes[0].Admin);
        await page.ShowsAsync("main:has(#problems-title:text-is('Everything is healthy')) #zones .node:has-text('link up')", Patience);

        await fleet.Nodes[1].Process.FreezeAsync();

        await page.ShowsAsync("body:has(#connection[data-state=live]) #problem-list li:has-text('pico-1') .state:has-text(' for ')", Patience);
        await page.ShowsAsync("#problem-list li:has-text('pico-1') .state:has-text('failed for ')", Patience);
    }

    private static async Task<string> StatusAsync(ServerProcess server, params string[] words) =>
        (await PicoProgram.RunAsync("status", [.. words, "--output", "wide", "--server", $"{server.Admin}"])).Succeeded().Text;
}
