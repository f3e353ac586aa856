using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Page;

/// <summary>The page on a phone, with a token, problems and long names.</summary>
[Slow]
public sealed class PhonePageTests(Browser browser)
{
    private const int Width = 360;
    private const int Height = 660;
    private const string Long = "warehouse-inventory-reconciliation-service-europe-central";

    private const string IsPickerWhole = """
        (picker) => {
          const free = picker.cloneNode(true);
          free.style.position = "absolute";
          free.replaceChildren(free.options[0]);
          document.body.append(free);
          const needed = free.offsetWidth;
          free.remove();
          return needed <= picker.offsetWidth;
        }
        """;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Page_OnAPhone_CutsNoName_ShowsResultsAtOnce_AndHasRoomForAFinger()
    {
        using var folder = new TempFolder();
        using var issuer = new TokenIssuer("key-1");
        var keys = folder.Write("keys.json", TokenIssuer.Jwks(issuer));
        await using var pico = await Deployment.StartAsync($"{Long}-1/9,{Long}-2/9,orders/9", ["--admin.auth.jwks-file", keys]);
        await pico.Agent.Process.StopAsync(TestContext.Current.CancellationToken);
        await using var status = await browser.OpenAsync(pico.Server.Admin, width: Width, height: Height, expected: "401");
        var page = status.Page;
        await page.FillAsync("#token", issuer.Mint(TimeSpan.FromMinutes(10), "*"));
        await page.Keyboard.PressAsync("Enter");
        await status.ShowsAsync("body:has(#sign-out:not([hidden])) #problem-list li:nth-child(3)", Patience);

        Assert.True(await page.EvalOnSelectorAsync<bool>("#node", IsPickerWhole));
        var links = page.Locator("a.link:visible");
        Assert.Equal(Enumerable.Repeat(true, 6), await links.EvaluateAllAsync<bool[]>("(links) => links.map((a) => a.scrollWidth <= a.clientWidth)"));
        Assert.All(await links.EvaluateAllAsync<int[]>("(links) => links.map((a) => a.offsetHeight)"), height => Assert.InRange(height, 40, Height));
        Assert.Equal(Width, await page.EvaluateAsync<int>("document.documentElement.scrollWidth"));

        await page.FillAsync("#search", "central-2");

        await status.ShowsAsync("#endpoints tbody tr:only-child", Patience);
        var row = (await page.Locator("#endpoints tbody tr").BoundingBoxAsync())!;
        Assert.InRange(row.Y + row.Height, 0, Height);
        await status.AssertIsAccessibleAsync("results on a phone");
    }
}
