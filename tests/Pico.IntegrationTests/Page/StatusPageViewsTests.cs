using Microsoft.Playwright;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Page;

/// <summary>What the status page shows, and to whom.</summary>
[Slow]
public sealed class StatusPageViewsTests(Browser browser, SharedServer shared)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60); // a browser among other tests

    private static readonly string[] ClusterOfOne = StatusPageTests.Options("node-1", Ports.Free(), join: null);

    [Theory]
    [InlineData(ColorScheme.Light, 1440)]
    [InlineData(ColorScheme.Dark, 1440)]
    [InlineData(ColorScheme.Light, 390)]
    [InlineData(ColorScheme.Dark, 390)]
    public async Task Page_InEveryColourAndWidth_IsAccessibleAndFits(ColorScheme scheme, int width)
    {
        var server = await shared.StartedAsync(ClusterOfOne);
        var orders = $"orders-{(int)scheme}-{width}";
        await using var agent = await AgentProcess.StartAsync(server.Upstream, $"{orders}/http://127.0.0.1:9,users/tcp://127.0.0.1:9");
        await using var page = await browser.OpenAsync(server.Admin, scheme, width);
        using var http = new HttpClient { DefaultRequestHeaders = { { "x-pico-endpoint", orders } } };
        using var failed = await http.GetAsync(server.Proxy, TestContext.Current.CancellationToken);
        await page.ShowsAsync($"#endpoints tr:is([data-state=unavailable], [data-state=failing]):has-text('{orders}')", Patience);

        await page.AssertIsAccessibleAsync("endpoints");
        Assert.Equal(width, await page.Page.EvaluateAsync<int>("document.documentElement.scrollWidth"));
        await page.Page.ClickAsync($"#endpoints .link[title='{orders}']");
        await page.ShowsAsync("#details .figures", Patience);
        await page.AssertIsAccessibleAsync("details");
        await page.Page.Keyboard.PressAsync("Escape");
        await page.Page.FocusAsync("#tab-endpoints");
        await page.Page.Keyboard.PressAsync("ArrowRight");
        await page.ShowsAsync("#tunnels tbody tr", Patience);
        await page.AssertIsAccessibleAsync("tunnels");
        await page.Page.ClickAsync("#theme");
        await page.AssertIsAccessibleAsync("the other theme");
        page.AssertIsClean();
    }

    [Fact]
    public async Task Accessibility_WhereItLacks_IsFound()
    {
        await using var page = await browser.OpenAsync((await shared.StartedAsync()).Admin);
        await page.Page.EvaluateAsync("document.body.append(new Image())"); // without a text

        var found = await Assert.ThrowsAnyAsync<Xunit.Sdk.XunitException>(() => page.AssertIsAccessibleAsync("an image"));

        Assert.Contains("an image: image-alt", found.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Details_OfAnEndpoint_ShowItsSettingsAndTheirSources()
    {
        await using var pico = await Deployment.StartAsync("orders/9?idle-timeout=30m");
        await using var page = await browser.OpenAsync(pico.Server.Admin);
        await page.ShowsAsync("#endpoints tr:has-text('orders')", Patience);

        await page.Page.ClickAsync("#endpoints .link");

        await page.ShowsAsync("#details .settings tr:has-text('idle-timeout'):has-text('30m'):has-text('agent')", Patience);
        page.AssertIsClean();
    }

    [Fact]
    public async Task Search_ForAnEndpoint_ShowsThatOnly()
    {
        await using var pico = await Deployment.StartAsync("orders/9,users/9,payments/9");
        await using var page = await browser.OpenAsync(pico.Server.Admin);
        await page.ShowsAsync("#endpoints tr:has-text('users')", Patience);

        await page.Page.FillAsync("#search", "PAY");

        await page.ShowsAsync("#endpoints tbody:not(:has-text('users')):has-text('payments')", Patience);
        Assert.Equal(1, await page.Page.Locator("#endpoints tbody tr").CountAsync());
        await page.Page.FillAsync("#search", "nothing");
        await page.ShowsAsync("#endpoints .empty:has-text('No matching endpoints')", Patience);
        page.AssertIsClean();
    }

    [Fact]
    public async Task Page_WhereTokensAreAskedFor_ShowsNothingWithoutAndEverythingWithOne()
    {
        using var folder = new TempFolder();
        using var issuer = new TokenIssuer("key-1");
        var keys = folder.Write("keys.json", TokenIssuer.Jwks(issuer));
        await using var pico = await Deployment.StartAsync("orders/9", ["--admin.auth.jwks-file", keys]);
        await using var page = await browser.OpenAsync(pico.Server.Admin, expected: "401");

        await page.ShowsAsync("#sign-in[open]", Patience);
        await page.AssertIsAccessibleAsync("sign in");
        Assert.DoesNotContain("orders", await page.Page.ContentAsync(), StringComparison.Ordinal);
        await page.Page.FillAsync("#token", "nonsense");
        await page.Page.Keyboard.PressAsync("Enter");
        await page.ShowsAsync("#sign-in[open] #sign-in-refusal", Patience);
        await page.Page.FillAsync("#token", issuer.Mint(TimeSpan.FromMinutes(5), "*"));
        await page.Page.Keyboard.PressAsync("Enter");

        await page.ShowsAsync("#endpoints tr:has-text('orders')", Patience);
        Assert.Equal(0, await page.Page.EvaluateAsync<int>("localStorage.length"));
        Assert.Empty(await page.Page.Context.CookiesAsync());
        await page.Page.ClickAsync("#sign-out");
        await page.ShowsAsync("#sign-in[open]", Patience);
        page.AssertIsClean();
    }
}
