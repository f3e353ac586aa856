using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Page;

/// <summary>What the top of the status page says, and whether all of it can be read.</summary>
[Slow]
public sealed class HeadlineTests(Browser browser)
{
    private const string Headlines = """
        async () => {
          const { summaryOf } = await import("/page/problems.js");
          const of = (counts, ...problems) => summaryOf(
            { customers: 30, problemGroupCount: problems.length, problemGroups: problems.map(([kind, state]) => ({ kind, state })), ...counts },
            { endpoints: 1 });
          return [
            of({ customersDegraded: 1 }, ["customer", "degraded"], ["endpoint", "offline"], ["node", "starting"]),
            of({ customersOffline: 20 }, ["node", "failed"], ["customers", "offline"]),
            of({ customersOffline: 12, problemGroupCount: 13 }, ...Array(10).fill(["customer", "offline"])),
            of({ customers: 0, endpointsOffline: 1 }, ["endpoint", "offline"]),
            of({}, ["node", "starting"]),
          ];
        }
        """;

    private const string CutNotes = """
        () => [...document.querySelectorAll(".total .note")].filter((note) => {
          note.closest(".total").hidden = false;
          note.textContent = "150 offline, 12 degraded, 300 with old agents";
          return note.scrollWidth > note.clientWidth;
        }).length
        """;

    [Fact]
    public async Task Page_OfAServerThatHasRefusedAnAgent_NamesTheOptionThatAdmitsIt()
    {
        await using var server = await ServerProcess.StartAsync();
        (await Curl.RunAsync(["-H", "X-Forwarded-For: 203.0.113.7", $"http://{server.Upstream.Authority}/pico/v1/tunnel"])).Succeeded(403);
        await using var page = await browser.OpenAsync(server.Admin, width: 1300);

        await page.ShowsAsync("#problem-list:has-text('upstream.allow-unauthenticated-from')", TimeSpan.FromSeconds(60));
    }

    [Fact]
    public async Task Page_AfterACheck_SaysThatEverythingWorks_AndOtherwiseCountsEveryProblem()
    {
        await using var server = await ServerProcess.StartAsync();
        (await PicoProgram.RunAsync("check", "--server", $"{server.Upstream}", "--proxy", $"{server.Proxy}", "--endpoint", "pico-helm-test")).Succeeded();
        await using var page = await browser.OpenAsync(server.Admin, width: 1300);

        await page.ShowsAsync("#problems-head[data-state=healthy]:has-text('Everything is healthy')", TimeSpan.FromSeconds(60));
        Assert.Equal(
            [
                "1 customer is degraded, 2 other items need attention",
                "20 customers are offline, 1 other item needs attention",
                "12 customers are offline, 1 other item needs attention",
                "1 endpoint is offline",
                "1 item needs attention",
            ],
            await page.Page.EvaluateAsync<string[]>(Headlines));
        Assert.Equal(0, await page.Page.EvaluateAsync<int>(CutNotes));
        page.AssertIsClean();
    }
}
