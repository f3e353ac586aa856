using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Page;

/// <summary>The status page with the long names of a Deployment's pods, which differ only at their end.</summary>
[Slow]
public sealed class DeploymentNamesTests(Browser browser)
{
    private const string Prefix = "production-pico-server-5dffb9648";
    private const string Pod = "orders-dbfcb5578-chh24";

    private const string CutNames = """
        () => [...document.querySelectorAll(".node .id")].filter((e) => e.scrollWidth > e.clientWidth).map((e) => e.textContent)
        """;

    private const string CollidingLabels = """
        async (count) => {
          const { mapOf } = await import("/page/map.js");
          const map = mapOf(Array.from({ length: count }, (_, i) => ({ id: `pico${i}.eu-central.example.com`, state: "ready", link: "up" })));
          document.getElementById("map").replaceChildren(map);
          const labels = [...map.querySelectorAll("text")];
          const meet = (a, b) => a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height;
          const collides = (a, b) => a !== b && (a.textContent === b.textContent || meet(a.getBBox(), b.getBBox()));
          return count - labels.filter((a) => ![...map.querySelectorAll("text, circle")].some((b) => collides(a, b))).length;
        }
        """;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Page_OfThreePods_ShowsWhereTheyDiffer_AndTheAgentsAtOtherNodes()
    {
        using var folder = new TempFolder();
        using var issuer = new TokenIssuer("key-1");
        var keys = folder.Write("keys.json", TokenIssuer.Jwks(issuer));
        var (gossip, upstream, admin) = (Ports.Free(), Ports.Free(), Ports.Free());
        await using var first = await ServerProcess.StartAsync(StatusPageTests.Options($"{Prefix}-8mrfn", gossip, gossip));
        await using var second = await ServerProcess.StartAsync(StatusPageTests.Options($"{Prefix}-k9dgr", Ports.Free(), gossip));
        // On all addresses, as in a pod: such a socket reports IPv4 peers as ::ffff:127.0.0.1.
        await using var third = PicoProgram.Start("server", Surroundings.Here,
        [
            .. StatusPageTests.Options($"{Prefix}-t9nqg", Ports.Free(), gossip),
            "--upstream.bind-addr", $":{upstream}", "--proxy.bind-addr", "127.0.0.1:0", "--admin.bind-addr", $"127.0.0.1:{admin}",
            "--upstream.auth.issuers", $$$"""{"name":"eu","jwks-file":"{{{keys}}}","namespaces":{"shop":["orders"]}}""",
        ]);
        await third.WaitUntilAsync("it is ready", token => Readiness.IsOkAsync(new($"http://127.0.0.1:{admin}/ready"), token));
        await using var agent = await AgentProcess.StartAsync(
            new($"ws://127.0.0.1:{upstream}"), "orders/9", "--name", Pod, "--token", issuer.MintForAccount("shop", "web"));
        await using var page = await browser.OpenAsync(first.Admin);

        foreach (var end in new[] { "8mrfn", "k9dgr", "t9nqg" })
            await page.ShowsAsync($"#map text:text-is('…-{end}')", Patience);
        await page.Page.ClickAsync("#endpoints .link");
        await page.ShowsAsync("#details .agents td", Patience);

        var cells = await page.Page.Locator("#details .agents td").AllInnerTextsAsync();
        Assert.Equal([Pod, "cluster eu\nnamespace shop", "eu/shop/web", "127.0.0.1", "…-t9nqg"], cells);
        await page.AssertIsAccessibleAsync("agents");
        Assert.Empty(await page.Page.EvaluateAsync<string[]>(CutNames));
        for (var nodes = 2; nodes <= 9; nodes++)
            Assert.Equal(0, await page.Page.EvaluateAsync<int>(CollidingLabels, nodes));
        await page.Page.SetViewportSizeAsync(390, 800);
        Assert.Empty(await page.Page.EvaluateAsync<string[]>(CutNames));
        Assert.Equal(390, await page.Page.EvaluateAsync<int>("document.documentElement.scrollWidth"));
        page.AssertIsClean();
    }
}
