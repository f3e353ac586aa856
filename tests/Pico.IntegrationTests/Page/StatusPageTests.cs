using System.Globalization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Page;

/// <summary>What changes is shown without a reload.</summary>
[Collection(nameof(Alone))]
public sealed class StatusPageTests(Browser browser)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Cluster_ANodeJoins_IsShownWithoutAReload()
    {
        var (gossip, other) = (Ports.Free(), Ports.Free());
        await using var first = await ServerProcess.StartAsync(Options("node-1", gossip, gossip));
        await using var page = await browser.OpenAsync(first.Admin);
        await page.ShowsAsync("#zones .node:has-text('node-1') .tag[data-state=ready]", Patience);

        await using var second = await ServerProcess.StartAsync(Options("node-2", other, gossip));
        await first.Process.WaitUntilAsync("it knows the other", async token => (await Readiness.GetAsync(new(first.Admin, "/status/nodes"))).Contains("node-2", StringComparison.Ordinal));

        await ShowsChangeAsync(page, "#zones .node:has-text('node-2') .tag[data-state=ready]");
        await ShowsChangeAsync(page, "#events [data-kind=nodeJoined]");
        await page.Page.SelectOptionAsync("#node", "node-2"); // as the other sees it, over the peer link
        await page.ShowsAsync("#zones .node.self:has-text('node-2')", Patience);
        page.AssertIsClean();
    }

    [Fact]
    public async Task Endpoint_FailsAndRecovers_IsShownWithoutAReload()
    {
        var (isBroken, answer) = (false, 0);
        await using var service = await WebService.StartAsync(app => app.MapGet("/", (HttpContext context) =>
        {
            if (Volatile.Read(ref isBroken))
                context.Abort();
            return "fine";
        }));
        await using var pico = await Deployment.StartAsync($"orders/http://127.0.0.1:{service.Port}");
        using var http = new HttpClient();
        await using var traffic = SteadyLoad.Start(20, async _ =>
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, pico.Proxy);
            request.Headers.Add("x-pico-endpoint", "orders");
            using var response = await http.SendAsync(request, TestContext.Current.CancellationToken);
            Volatile.Write(ref answer, (int)response.StatusCode);
        });
        await using var page = await browser.OpenAsync(pico.Server.Admin);
        await page.ShowsAsync("#endpoints tr[data-state=healthy]:has-text('orders')", Patience);

        Volatile.Write(ref isBroken, true);
        await AnsweredAsync(502);
        await ShowsChangeAsync(page, "#endpoints tr[data-state=failing]:has-text('orders')");
        await ShowsChangeAsync(page, "#totals [data-level=bad]:has-text('Endpoints')");

        Volatile.Write(ref isBroken, false);
        await AnsweredAsync(200);
        await ShowsChangeAsync(page, "#endpoints tr:is([data-state=degraded], [data-state=healthy]):has-text('orders')");
        await page.ShowsAsync("#endpoints tr[data-state=healthy]:has-text('orders')", Patience);
        page.AssertIsClean();

        // The first client to see it is when it is so.
        Task AnsweredAsync(int status) => pico.Server.Process.WaitUntilAsync($"clients get {status}", () => Volatile.Read(ref answer) == status);
    }

    [Fact]
    public async Task Server_ThatIsKilled_IsInTheHeadline_UntilItIsBack()
    {
        await using var server = await ServerProcess.StartAsync();
        await using var page = await browser.OpenAsync(server.Admin);
        await page.ShowsAsync("#problems-title:has-text('Everything is healthy')", Patience);

        await server.Process.DisposeAsync();

        await ShowsChangeAsync(page, "#problems-head[data-state=failing]:has-text('No status from the server')");
        Assert.DoesNotMatch("Everything is healthy|all ready|all healthy", await page.Page.InnerTextAsync("body"));
        await page.AssertIsAccessibleAsync("without its server");
        await server.RestartAsync();
        await ShowsChangeAsync(page, "body:not(.outdated) #problems-title:has-text('Everything is healthy')");
    }

    [Fact]
    public async Task Figures_OnALaptop_StayOnOneLine_AndAnEventNamesItsSubjectOnce()
    {
        await using var pico = await Deployment.StartAsync("orders/1");
        await using var page = await browser.OpenAsync(pico.Server.Admin);
        await page.Page.SetViewportSizeAsync(1280, 800);
        await page.ShowsAsync("#events [data-kind=endpointAppeared]", Patience);
        await page.Page.ClickAsync("#endpoints a:text-is('orders')");
        await page.ShowsAsync("#details .figures .line", Patience);

        // The longest values are put in, and all six tiles are shown.
        var lines = await page.Page.EvaluateAsync<int[]>("""
            () => [[".total:has(.spark.bad) .value", "<0.1 %"], ["#details .figures .line", "unavailable"]].map(([selector, value]) => {
              document.querySelector(".total").hidden = false;
              const [text, range] = [new Text(value), new Range()];
              document.querySelector(selector).lastChild.replaceWith(text);
              range.selectNode(text);
              return range.getClientRects().length;
            })
            """);

        Assert.Equal([1, 1], lines);
        Assert.DoesNotMatch("(?s)orders.*orders", await page.Page.InnerTextAsync("#events [data-kind=endpointAppeared]"));
    }

    private static async Task ShowsChangeAsync(StatusPage page, string selector)
    {
        var start = TimeProvider.System.GetTimestamp();
        await page.ShowsAsync(selector, Patience);
        TestContext.Current.TestOutputHelper?.WriteLine($"Shown after {TimeProvider.System.GetElapsedTime(start).TotalSeconds:F1} s: {selector}");
    }

    internal static string[] Options(string id, int gossip, int? join) =>
    [
        "--node-id", id, "--cluster.bind-addr", $"127.0.0.1:{gossip}", "--cluster.join", string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{join ?? gossip}"),
        "--cluster.join-timeout", "1s", "--cluster.zone", "east",
    ];
}
