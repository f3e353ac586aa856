using Microsoft.Playwright;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Page;

/// <summary>The page's lists show what was asked for, and work with a keyboard or a finger.</summary>
[Slow]
public sealed class PageListsTests(Browser browser)
{
    // The focused element is the topmost one at its own middle.
    private const string IsFocusVisible = """
        () => {
          const focused = document.activeElement, box = focused.getClientRects()[0];
          const top = document.elementFromPoint(box.x + box.width / 2, Math.min(box.y + Math.min(box.height / 2, 40), innerHeight - 1));
          return focused !== document.body && focused.contains(top);
        }
        """;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private static readonly string Endpoints =
        string.Join(',', Enumerable.Range(1, 70).Select(i => $"big{i}/9").Concat(Enumerable.Range(1, 51).Select(i => $"small{i}/9")));

    [Fact]
    public async Task SearchAndDetails_AmongSimilarNames_CountAndShowOnlyTheirOwn()
    {
        await using var pico = await Deployment.StartAsync(Endpoints);
        await using var page = await browser.OpenAsync(pico.Server.Admin, width: 1280);
        await page.ShowsAsync("#endpoints .pager:has-text('1 to 50 of 121')", Patience);

        await page.Page.FillAsync("#search", "big");
        await page.ShowsAsync("#endpoints .pager:has-text('1 to 50 of 70')", Patience);
        await page.Page.ClickAsync("#endpoints a:text-is('big1')");

        await page.ShowsAsync("#details .events strong", Patience);
        Assert.Equal(["big1"], await page.Page.Locator("#details .events strong").AllInnerTextsAsync());
        foreach (var list in (string[])["agents", "tunnels"])
            Assert.Contains("\"matching\": 0", await Readiness.GetAsync(new(pico.Server.Admin, $"/status/{list}?search=nobody")), StringComparison.Ordinal);
        page.AssertIsClean();
    }

    [Theory]
    [InlineData(1280)]
    [InlineData(390)]
    public async Task Keyboard_Alone_AlwaysHasAVisibleFocus(int width)
    {
        await using var pico = await Deployment.StartAsync(Endpoints);
        await using var page = await browser.OpenAsync(pico.Server.Admin, width: width, height: 700);
        var keyboard = page.Page.Keyboard;
        await page.ShowsAsync("#endpoints .pager:has-text('1 to 50 of 121')", Patience);
        await page.Page.FocusAsync("#tab-endpoints");
        await keyboard.PressAsync("ArrowRight");
        await PressAsync("#skip");
        Assert.Equal(($"{pico.Server.Admin}#/tunnels", "lists"), (page.Page.Url, await page.Page.EvaluateAsync<string>("document.activeElement.id")));
        await PressAsync("#tab-endpoints");

        foreach (var key in (string[])["Tab", "Shift+Tab"])
        {
            for (var i = 0; i < 55; i++)
            {
                await keyboard.PressAsync(key);
                await AssertFocusAsync();
            }
        }

        foreach (var shown in (string[])["51 to 100", "101 to 121", "101 to 121"])
        {
            await PressAsync("#endpoints .pager button:text-is('Next')");
            await page.ShowsAsync($"#endpoints .pager:has-text('{shown}') button:focus", Patience);
        }

        await PressAsync("#endpoints th button:text-is('Endpoint')");
        await page.ShowsAsync("#endpoints th[aria-sort=ascending]", Patience);
        await page.AssertIsAccessibleAsync("a sorted list");
        page.AssertIsClean();

        async Task PressAsync(string selector)
        {
            await page.Page.FocusAsync(selector);
            await keyboard.PressAsync("Enter");
        }

        async Task AssertFocusAsync() =>
            Assert.True(await page.Page.EvaluateAsync<bool>(IsFocusVisible), await page.Page.EvaluateAsync<string>("document.activeElement.outerHTML"));
    }

    [Fact]
    public async Task Focus_WhoseElementIsReplacedOrMoved_StaysNearby()
    {
        await using var fleet = await Fleet.StartAsync(nodes: 1, records: 3, agents: 3);
        var name = Fleet.NameOf(2);
        await using var page = await browser.OpenAsync(fleet.Nodes[0].Admin, width: 1280);
        await page.ShowsAsync("#customers a.pill", Patience);
        await page.Page.FocusAsync($"#customers a.pill[href$='{name}-db']");

        await fleet.StopAsync(name);

        await page.ShowsAsync($"#customers tr:first-child a.pill[data-state=offline][href$='{name}-db']:focus", Patience);
        await page.Page.Keyboard.PressAsync("Enter");
        await page.Page.FocusAsync($"#details a:text-is('{name}')");
        await page.Page.Keyboard.PressAsync("Enter");
        await page.ShowsAsync("#details:focus-within .permitted", Patience);
        await page.Page.Keyboard.PressAsync("Escape");
        await page.ShowsAsync("#lists:focus-within", Patience);
    }

    [Fact]
    public async Task Search_FindsAnOfflineCustomerByItsRow_AndAGroupsLinkListsItsMembersInstead()
    {
        await using var fleet = await Fleet.StartAsync(nodes: 1, records: 8, agents: 3, hasPublicAddresses: true);
        var lost = Fleet.NameOf(1);
        await fleet.StopAsync(lost);
        await using var page = await browser.OpenAsync(fleet.Nodes[0].Admin);

        foreach (var shown in (string[])["203.0.113.40", $"gateway.{lost}"])
        {
            await page.Page.FillAsync("#search", shown);
            await page.ShowsAsync($"#customers tbody tr[data-state=offline]:only-child:has-text('{lost}')", Patience);

            await page.Page.ClickAsync("#problem-list a:text-is('5 customers')");

            await page.ShowsAsync("#customers tbody tr:nth-child(5):last-child", Patience);
            var names = await page.Page.Locator("#customers td.name a.link").AllInnerTextsAsync();
            Assert.Equal(Enumerable.Range(3, 5).Select(Fleet.NameOf).Order(), names.Order());
            Assert.Empty(await page.Page.InputValueAsync("#search"));
            await page.Page.SelectOptionAsync("#customer-cause", "");
        }

        page.AssertIsClean();
    }

    [Fact]
    public async Task Reason_OnALaptop_IsShownInFull()
    {
        await using var pico = await Deployment.StartAsync("orders/9");
        await using var page = await browser.OpenAsync(pico.Server.Admin, width: 1280);

        await pico.Agent.Process.KillAsync();

        await page.ShowsAsync("#endpoints tr[data-state=offline] .reason:has-text('was killed')", Patience);
        Assert.True(await page.Page.EvalOnSelectorAsync<bool>("#endpoints .reason", "reason => reason.scrollWidth <= reason.clientWidth"));
    }

    [Fact]
    public async Task Server_ThatIsChosenAndDies_IsNotLive_AndIsCalledAServer()
    {
        await using var fleet = await Fleet.StartAsync(nodes: 2, records: 1, agents: 0);
        await using var page = await browser.OpenAsync(fleet.Nodes[0].Admin);
        await page.Page.SelectOptionAsync("#node", "pico-1");
        await page.ShowsAsync("#zones .node.self:has-text('pico-1')", Patience);

        await fleet.Nodes[1].Process.KillAsync();

        await page.ShowsAsync("#problems-title:text-is('No status from the server')", Patience);
        await page.ShowsAsync("#problem:text-is('Server pico-1 is not running. Choose another one at the top.')", Patience);
        Assert.NotEqual("Live", await page.Page.InnerTextAsync("#connection"));
        await page.Page.SelectOptionAsync("#node", new SelectOptionValue { Index = 0 });
        await page.ShowsAsync("body:has(#connection[data-state=live]) #problem-list li:has-text('pico-1') .sub:text-is('server')", Patience);
        Assert.Matches(@"\nserver pico-1 ", (await PicoProgram.RunAsync("status", "--server", $"{fleet.Nodes[0].Admin}")).Succeeded().Text);
    }
}
