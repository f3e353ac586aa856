using Microsoft.Playwright;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Page;

/// <summary>The page says "Live" exactly while all that it shows is recent, in any number of windows.</summary>
[Slow]
[Collection(nameof(Alone))]
public sealed class LivePageTests(Browser browser, ITestOutputHelper output)
{
    private const int Windows = 8;
    private const string Live = "#connection[data-state=live]";

    // A browser without a screen hides no page.
    private const string SetHidden = """
        (value) => {
          Object.defineProperty(document, "hidden", { value, configurable: true });
          document.dispatchEvent(new Event("visibilitychange"));
        }
        """;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Theory]
    [InlineData("direct")]
    [InlineData("relay")] // as kubectl port-forward
    [InlineData("nginx")] // TLS without HTTP/2, so the limit of six connections holds
    public async Task Windows_OfOneBrowser_WithOpenDetails_AllStayLive(string way)
    {
        await using var fleet = await Fleet.StartAsync(nodes: 1, records: Windows, agents: Windows);
        await using var parts = new DisposableStack();
        var admin = await ReachAsync(fleet.Nodes[0].Admin, way, parts);
        await using var context = (await browser.NewPageAsync()).Context;
        var windows = new List<(string Customer, StatusPage Status)>();
        foreach (var customer in Enumerable.Range(0, Windows).Select(Fleet.NameOf))
        {
            var window = await StatusPage.OpenAsync(await context.NewPageAsync(), new(admin, $"/#/customers/{customer}"), expected: "");
            await window.ShowsAsync($"body:has({Live}) #details .lines:has-text('gateway.{customer}')", Patience);
            windows.Add((customer, window));
        }

        await Task.WhenAll(windows.ConvertAll(window => fleet.StopAsync(window.Customer)));

        foreach (var (_, window) in windows)
        {
            await window.ShowsAsync("#details .figures [data-state=offline]", Patience);
            await window.ShowsAsync($"body:has({Live}) #problems-title:text-is('{Windows} customers are offline')", Patience);
            window.AssertIsClean();
        }

        var (name, last) = windows[^1];
        await last.Page.ReloadAsync();
        await last.Page.ClickAsync("#details-close");
        await last.Page.FillAsync("#search", name);
        await last.ShowsAsync($"#customers tbody tr:only-child:has-text('{name}')", Patience);
    }

    [Fact]
    public async Task Server_ThatFreezes_IsMarkedWithinTenSeconds_UntilItThaws()
    {
        const int Sigcont = 18;
        await using var pico = await Deployment.StartAsync("orders/9");
        await using var page = await browser.OpenAsync(new(pico.Server.Admin, "/#/endpoints/orders"));
        await page.ShowsAsync($"body:has({Live}) #details .figures", Patience);

        await pico.Server.Process.FreezeAsync();

        var start = TimeProvider.System.GetTimestamp();
        await page.ShowsAsync(".outdated:has(#connection[data-state=lost]) #details-outdated:has-text('may be out of date')", TimeSpan.FromSeconds(10));
        output.WriteLine($"Marked after {TimeProvider.System.GetElapsedTime(start).TotalSeconds:F1} s");
        Assert.DoesNotContain("Everything is healthy", await page.Page.InnerTextAsync("body"), StringComparison.Ordinal);
        pico.Server.Process.Signal(Sigcont);
        await page.ShowsAsync($"body:not(.outdated):has(#details-outdated[hidden]) {Live}", Patience);
    }

    [Fact]
    public async Task Details_OfAnEndpointWithoutAnAgent_AppearOnceItConnects()
    {
        await using var server = await ServerProcess.StartAsync();
        await using var page = await browser.OpenAsync(new(server.Admin, "/#/endpoints/orders"), expected: "404");
        await page.ShowsAsync($"body:has({Live}) #details .empty:has-text('No agent serves endpoint')", Patience);

        await using var agent = await AgentProcess.StartAsync(server.Upstream, "orders/9");

        await page.ShowsAsync("#details:has(.figures) .agents td", Patience);
        page.AssertIsClean();
    }

    [Fact]
    public async Task View_ThatAloneFails_IsNamedAndNotLive_UntilItRecovers()
    {
        await using var fleet = await Fleet.StartAsync(nodes: 1, records: 1, agents: 1);
        await using var page = await browser.OpenAsync(fleet.Nodes[0].Admin);
        var customer = $"#/customers/{Fleet.NameOf(0)}";
        (string Link, string Path, int Status, string View)[] failures =
        [
            ("#/customers", "/status/customers", 503, "list"), ("#/customers", "/status/events", 404, "events"),
            (customer, "/status/connections", 403, "details"), ("#/codes/overloaded", "/status/codes", 500, "details"),
        ];
        foreach (var (link, path, status, view) in failures)
        {
            await page.Page.RouteAsync(url => new Uri(url).AbsolutePath == path, route => route.FulfillAsync(new() { Status = status }));

            await page.Page.EvaluateAsync("(link) => (location.hash = link)", link);

            await page.ShowsAsync($"body:has(.stale):has(#connection[data-state=lost]) #problem:has-text('Out of date: {view}. ')", Patience);
            await page.Page.UnrouteAllAsync(new() { Behavior = UnrouteBehavior.Wait });
            await page.ShowsAsync($"body:not(:has(.stale)):has(#problem[hidden]) {Live}", Patience);
        }

        await page.ShowsAsync("#details .prose", Patience);
    }

    [Fact]
    public async Task Page_ThatIsHidden_StopsAsking_AndIsLiveOnlyOnceItHasAskedAgain()
    {
        await using var fleet = await Fleet.StartAsync(nodes: 1, records: 1, agents: 1);
        await using var page = await browser.OpenAsync(new(fleet.Nodes[0].Admin, $"/#/customers/{Fleet.NameOf(0)}"));
        await page.ShowsAsync($"body:has({Live}) #details .figures", Patience);
        var requests = 0;
        page.Page.Request += (_, _) => Interlocked.Increment(ref requests);

        await page.Page.EvaluateAsync(SetHidden, true);
        await page.ShowsAsync("#connection:has-text('Updating')", Patience);
        var before = Volatile.Read(ref requests);
        await fleet.StopAsync(Fleet.NameOf(0));
        await Task.Delay(TimeSpan.FromSeconds(7), TimeProvider.System, TestContext.Current.CancellationToken); // twice the longest pause

        Assert.Equal((before, "Updating"), (Volatile.Read(ref requests), await page.Page.InnerTextAsync("#connection")));
        await page.Page.EvaluateAsync(SetHidden, false);
        await page.ShowsAsync(Live, Patience);
        Assert.True(await page.Page.IsVisibleAsync("#details .figures [data-state=offline]"));
    }

    private static async Task<Uri> ReachAsync(Uri admin, string way, DisposableStack parts)
    {
        if (way == "direct")
            return admin;
        if (way == "relay")
            return new($"http://127.0.0.1:{parts.Add(new TcpRelay(admin.Port)).Port}");
        using var folder = new TempFolder(); // nginx reads the certificate at its start
        var nginx = parts.Add(await NginxService.StartAsync($"location / {{ proxy_pass {admin}; }}", tls: TestCertificate.WriteSelfSigned(folder, "pico")));
        return new($"https://127.0.0.1:{nginx.Port}");
    }
}
