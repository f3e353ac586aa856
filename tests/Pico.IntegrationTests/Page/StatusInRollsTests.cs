using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.MixedVersions;

namespace Pico.IntegrationTests.Page;

/// <summary>The page, <c>pico status</c>, the resources and the metrics agree, before and after the servers are replaced one by one.</summary>
[Slow]
public sealed class StatusInRollsTests(Browser browser)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(120);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ServiceAndLastSeen_ThroughRolls_ReadAlikeEverywhere(bool isOneReleased)
    {
        await using var scene = new VerdictScene { ServerOptions = ["--upstream.resume-timeout", "15s"] };
        scene.Put("acme");
        scene.Put("frozen");
        await scene.StartAsync(isOneReleased ? await ReleasedPrograms.GetAsync() : Surroundings.Here, Surroundings.Here);
        await using var page = await browser.OpenAsync(scene.Nodes[0].Admin);
        var port = Ports.Free();
        var frozen = scene.Launch("frozen", Surroundings.Here);
        await using (await StartServiceAsync(port))
        {
            await scene.ConnectToBoth("acme", port).WhenReady;
            await AgreeAsync(scene, page, isFailing: false);
            await scene.RequestAsync("acme");
        }

        await page.ShowsAsync("#customers tr[data-state=connected]:has-text('frozen')", Patience);
        await frozen.Process.FreezeAsync();
        var frozenAt = TimeProvider.System.GetUtcNow();
        await scene.RequestAsync("acme");
        await AgreeAsync(scene, page, isFailing: true);
        await ShowsLastHeardAsync(scene, page, frozenAt);

        await RollAsync(scene);
        await AgreeAsync(scene, page, isFailing: true);
        await ShowsLastHeardAsync(scene, page, frozenAt);

        await using var restarted = await StartServiceAsync(port);
        await AgreeAsync(scene, page, isFailing: false);
        await RollAsync(scene);
        await AgreeAsync(scene, page, isFailing: false);
    }

    private static Task<WebService> StartServiceAsync(int port) => WebService.StartAsync(app => app.MapGet("/", () => "fine"), port: port);

    private static async Task RollAsync(VerdictScene scene)
    {
        foreach (var server in scene.Nodes.AsEnumerable().Reverse())
        {
            await server.Process.StopAsync(TestContext.Current.CancellationToken);
            await server.RestartAsync();
            await ServerProcess.WaitUntilJoinedAsync(scene.Nodes);
            await Eventually.TrueAsync("it has inherited the history", Patience, async _ =>
                (await Readiness.GetAsync(new(server.Admin, "/status/report"))).Contains("\"silentSince\": \"", StringComparison.Ordinal));
        }
    }

    private static async Task AgreeAsync(VerdictScene scene, StatusPage page, bool isFailing)
    {
        var (state, reason) = isFailing ? ("degraded", "ServiceUnreachable") : ("connected", "Ready");
        await page.ShowsAsync($"body:not(.outdated) #customers tr[data-state={state}]:has-text('acme')", Patience);
        foreach (var server in scene.Nodes)
        {
            await Eventually.TrueAsync($"pico status says {state}", Patience, async _ =>
                Regex.IsMatch(await StatusAsync(server, "customers"), $@"\nacme +{state} "));
        }

        await Eventually.TrueAsync($"the resource says {reason}", Patience, () =>
            scene.Api.Get(VerdictScene.Records + "acme")!["status"]?["conditions"]?.AsArray()
                .Any(condition => (string?)condition!["type"] == "Ready" && (string?)condition["reason"] == reason) == true);
        await Eventually.TrueAsync($"the metrics say {state}", Patience, async _ =>
        {
            var pages = await Task.WhenAll(scene.Nodes.Select(server => Readiness.GetAsync(new(server.Admin, "/metrics"))));
            return Regex.IsMatch(string.Concat(pages), """pico_endpoint_problem\{[^}]*endpoint="acme-web"[^}]*\} 1""") == isFailing;
        });
    }

    // A quiet agent is heard every 5 s.
    private static async Task ShowsLastHeardAsync(VerdictScene scene, StatusPage page, DateTimeOffset frozenAt)
    {
        const string Time = "body:not(.outdated) #customers tr[data-state=offline]:has-text('frozen') td.seen time";
        await page.ShowsAsync(Time, Patience);
        List<string> shown = [(await page.Page.GetAttributeAsync(Time, "datetime"))!];
        foreach (var server in scene.Nodes)
            shown.Add(Regex.Match(await StatusAsync(server, "customer", "frozen"), @"last seen: +(\S+ \S+Z)").Groups[1].Value);
        Assert.All(shown, text => Assert.InRange((DateTimeOffset.Parse(text, CultureInfo.InvariantCulture) - frozenAt).TotalSeconds, -15, 1));
    }

    private static async Task<string> StatusAsync(ServerProcess server, params string[] words) =>
        (await PicoProgram.RunAsync("status", [.. words, "--server", $"{server.Admin}"])).Text;
}
