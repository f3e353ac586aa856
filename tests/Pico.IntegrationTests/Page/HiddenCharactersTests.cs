using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Page;

[Slow]
public sealed class HiddenCharactersTests(Browser browser)
{
    [Fact]
    public async Task Page_OfAnAgentWhoseNameReversesText_ShowsAQuestionMark()
    {
        await using var pico = await Deployment.StartAsync("web/1", agent: ["--name", "acme\u202Egpj"]);
        await using var page = await browser.OpenAsync(pico.Server.Admin);

        await page.ShowsAsync("text=Agent acme?gpj connected >> nth=0", TimeSpan.FromMinutes(1));

        Assert.DoesNotContain('\u202E', await page.Page.ContentAsync());
    }
}
