using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.MixedVersions;

namespace Pico.IntegrationTests.Page;

/// <summary>
/// Facts, and the verdict in the words of its five readers: the routes, <c>pico status</c>, the page, the metrics and the controller.
/// Each row is one customer of a real cluster. A new cause is a new row.
/// </summary>
[Slow]
public sealed class VerdictTableTests(Browser browser)
{
    private const string Ready = "Connected=True Ready 1/1 AgentsReady";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(120);

    // The controller's words: Connected, the reason of Ready, the ready endpoints, the PicoEndpoint's reason, and a warning.
    private static readonly Row[] Customers =
    [
        new("well", (s, n) => s.Connect(n).WhenReady, "connected", "", "1/1", "gateway", Ready),
        new("absent", (_, _) => Task.CompletedTask, "offline", "never_seen", "0/1", "No agent has connected", "Connected=False NotConnected 0/1 NotConnected"),
        new("paused", Suspend, "suspended", "suspended", "0/1", "Suspended", "Connected=False Suspended 0/1 NotConnected"),
        new("expired", Expire, "offline", "no_credential", "0/1", "no currently valid secret", "Connected=False NoCredential 0/1 NotConnected"),
        new("dead", FailAsync, "degraded", "service_unreachable", "0/1", "dead-web is", "Connected=True ServiceUnreachable 0/1 ServiceUnreachable"),
        new("half", FailOneOfTwoAsync, "(connected|degraded)", "(requests_fail)?", "1/1", "gateway|half-web is degraded", Ready),
        new("empty", Mistype, "offline", "not_registered", "0/1", "was not registered", "Connected=False NotRegistered 0/1 NotConnected"),
        new("token", (s, n) => s.Connect(n, s.Nodes[0].Upstream, byToken: true).WhenReady, "connected", "served_by_token", "1/1", "served with a token",
            $"{Ready} ServedByToken"),
        new("late", UseExpiringSecretAsync, "connected", "credential_expiring", "1/1", "credential expiring", $"{Ready} CredentialExpiring"),
        new("cloned", CloneAsync, "connected", "cloned_agent", "1/1", "cloned agent", $"{Ready} ClonedAgent"),
        new("old", (s, n) => s.ConnectOlderAsync(n), "connected", "old_agent", "1/1", "old agent", $"{Ready} OldAgent"),
        new("resumed", ResumeAsync, "offline", "record_changed", "0/1", "suspension was lifted", "Connected=False NotConnected 0/1 NotConnected"),
    ];

    // These are facts of the second node, and the first is asked. They change no resource, which the rows above show.
    private static readonly ClusterRow[] Troubles =
    [
        new("certificate", "proxy.tls", "warning", "proxy port on pico-1 expires at", """pico_certificate_remaining_seconds\{[^}]*port="proxy"\} 8\d{5}\s"""),
        new("file", "proxy.auth.revoked-file", "failed", "At pico-1: ", """pico_list_broken\{[^}]*list="proxy.auth.revoked-file"\} 1\s"""),
        new("file", "upstream.auth.revoked-file", "differs", "one version on pico-0; another on pico-1",
            """pico_list_digest\{[^}]*list="upstream[^}]*\} [1-9]"""),
    ];

    [Fact]
    public async Task Facts_OfEachCause_ReadAlikeInAllFivePlaces_AndThenNothingIsWritten()
    {
        await using var scene = new VerdictScene();
        await ArrangeAsync(scene, Surroundings.Here, Surroundings.Here);
        File.Delete(scene.ClientsRevokedFile(node: 1));
        await using var page = await browser.OpenAsync(scene.Nodes[0].Admin);

        await AssertRoutesAsync(scene, node: 0);
        await AssertRoutesAsync(scene, node: 1);
        await AssertCommandAndMetricsAsync(scene);
        await AssertResourcesAsync(scene);
        foreach (var row in Customers)
        {
            var line = page.Page.Locator($"#customers tbody tr:has(a:text-is('{row.Name}'))");
            var words = $"(?s)^{row.State} .*({row.OnThePage})";
            await UntilAsync(words, async () => $"{await line.GetAttributeAsync("data-state")} {await line.InnerTextAsync()}");
        }

        // Traffic is no news for the controller.
        var writes = Writes();
        foreach (var trouble in Troubles)
        {
            await scene.RequestAsync("well");
            var words = $@"{trouble.Kind} {Regex.Escape(trouble.Name)} +{trouble.State} [^\n]*{trouble.Reason}";
            await UntilAsync(words, async () => string.Join('\n', (await scene.GetAsync("/status?scope=cluster"))["cluster"]!["problems"]!.AsArray()
                .Select(problem => $"{problem!["kind"]} {problem["name"]} {problem["state"]} {problem["reason"]}")));
            await UntilAsync(words, () => StatusAsync(scene, "all"));
            await UntilAsync(trouble.Metric, () => Readiness.GetAsync(new(scene.Nodes[1].Admin, "/metrics")));
            await page.ShowsAsync($"#problem-list li:has-text('{trouble.Name}'):has-text('{trouble.State}'):has-text('{trouble.Reason}')", Patience);
        }

        Assert.Equal(writes, Writes());
        await page.AssertIsAccessibleAsync("warnings");
        page.AssertIsClean();

        int Writes() => scene.Api.Count($"PATCH {VerdictScene.Records}") + scene.Api.Count($"PATCH {VerdictScene.Endpoints}");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Facts_WhileOneNodeIsOfTheLastRelease_ReadAsWithoutIt(bool isControllerReleased)
    {
        var released = await ReleasedPrograms.GetAsync();
        await using var scene = new VerdictScene();
        await ArrangeAsync(scene, released, isControllerReleased ? released : Surroundings.Here);

        await AssertRoutesAsync(scene, node: 0);
        await AssertCommandAndMetricsAsync(scene);
        await AssertResourcesAsync(scene);
        foreach (var row in Customers)
            await UntilAsync($"^{row.State}$", async () => $"{(await scene.GetAsync($"/status/customers?customer={row.Name}", 1))["items"]![0]!["state"]}");
    }

    private static async Task ArrangeAsync(VerdictScene scene, Surroundings secondNode, Surroundings controller)
    {
        foreach (var row in Customers)
            scene.Put(row.Name);
        await scene.StartAsync(secondNode, controller);
        await Task.WhenAll(Customers.Select(row => row.Arrange(scene, row.Name))).WaitAsync(Patience, TestContext.Current.CancellationToken);
    }

    // The warning begins after the agent has connected, with no event to announce it.
    private static Task UseExpiringSecretAsync(VerdictScene scene, string name)
    {
        scene.Put(name, credential: $"expires: '{TimeProvider.System.GetUtcNow().AddDays(3).AddSeconds(20):s}Z'");
        return scene.Connect(name, scene.Nodes[0].Upstream).WhenReady;
    }

    private static async Task AssertRoutesAsync(VerdictScene scene, int node)
    {
        foreach (var row in Customers)
        {
            await UntilAsync($"^{row.State} {row.Cause} {row.Endpoints}$", async () =>
            {
                var customer = (await scene.GetAsync($"/status/customers?customer={row.Name}", node))["items"]![0]!;
                var cause = customer["cause"] ?? customer["warnings"]!.AsArray().FirstOrDefault()?["cause"];
                return $"{customer["state"]} {cause} {customer["readyEndpoints"]}/{customer["endpoints"]!.AsArray().Count}";
            });
        }
    }

    private static async Task AssertCommandAndMetricsAsync(VerdictScene scene)
    {
        var lines = Customers.Select(row => $@"(?=(?s:.*)\n{row.Name} +{row.State} +\S+ +\d+ +{row.Endpoints} )");
        await UntilAsync($@"\A{string.Concat(lines)}", () => StatusAsync(scene, "customers"));
        await UntilAsync(
            @"\ACUSTOMER[^\n]*\nold [^\n]*is older than the servers' version[^\n]*\n\z", () => StatusAsync(scene, "customers", "--cause", "old_agent"));
        var metrics = await Readiness.GetAsync(new(scene.Nodes[0].Admin, "/metrics"));
        foreach (var row in Customers)
        {
            Assert.Equal(row.State == "offline", Regex.IsMatch(metrics, $$"""pico_customer_offline\{[^}]*customer="{{row.Name}}"\} 1\s"""));
            if (row is { State: "connected", Cause.Length: > 0 })
                Assert.Matches($$"""pico_customers_warned\{[^}]*cause="{{row.Cause}}"\} 1\s""", metrics);
        }
    }

    private static async Task AssertResourcesAsync(VerdictScene scene)
    {
        foreach (var row in Customers)
        {
            await UntilAsync($"^{row.InKubernetes}$", () =>
            {
                var (record, endpoint) = (scene.Api.Get(VerdictScene.Records + row.Name), scene.Api.Get($"{VerdictScene.Endpoints}{row.Name}-web"));
                var words = $"Connected={Find(record, "Connected")?["status"]} {Find(record, "Ready")?["reason"]} {record!["status"]?["readyEndpoints"]}";
                return Task.FromResult($"{words} {Find(endpoint, "Ready")?["reason"]} {Find(record, "Warning")?["reason"]}".TrimEnd());
            });
        }

        static JsonNode? Find(JsonNode? resource, string type) =>
            resource?["status"]?["conditions"]?.AsArray().FirstOrDefault(condition => (string?)condition!["type"] == type);
    }

    private static async Task<string> StatusAsync(VerdictScene scene, params string[] words) =>
        (await PicoProgram.RunAsync("status", [.. words, "--output", "wide", "--server", $"{scene.Nodes[0].Admin}"])).Succeeded().Text;

    private static async Task UntilAsync(string pattern, Func<Task<string>> read)
    {
        var text = "";
        var failure = await Record.ExceptionAsync(() => Eventually.TrueAsync(pattern, Patience, async _ => Regex.IsMatch(text = await read(), pattern)));
        Assert.True(Regex.IsMatch(text, pattern), $"Expected {pattern} in:\n{text}\n{failure}");
    }

    private static Task HasAsync(VerdictScene scene, string name, string pattern, Func<Task>? before = null) => UntilAsync(pattern, async () =>
    {
        await (before?.Invoke() ?? Task.CompletedTask);
        return (await scene.GetAsync($"/status/customers?customer={name}")).ToJsonString();
    });

    private static Task Suspend(VerdictScene scene, string name)
    {
        scene.Put(name, "suspended: true");
        return HasAsync(scene, name, "\"state\":\"suspended\"");
    }

    private static Task Expire(VerdictScene scene, string name)
    {
        scene.Put(name, credential: "expires: '2020-01-01T00:00:00Z'");
        return Task.CompletedTask;
    }

    private static Task Mistype(VerdictScene scene, string name)
    {
        scene.Connect(name, entry: "wbe");
        return HasAsync(scene, name, "was not registered");
    }

    private static async Task FailAsync(VerdictScene scene, string name)
    {
        await scene.Connect(name, hasService: false).WhenReady;
        await HasAsync(scene, name, "cannot connect to the service", () => scene.RequestAsync(name));
    }

    // The first node has only the agent that fails.
    private static async Task FailOneOfTwoAsync(VerdictScene scene, string name)
    {
        await scene.Connect(name, scene.Nodes[0].Upstream, hasService: false).WhenReady;
        await HasAsync(scene, name, "cannot connect to the service", () => scene.RequestAsync(name));
        await scene.Connect(name).WhenReady;
    }

    private static Task CloneAsync(VerdictScene scene, string name) =>
        Task.WhenAll(scene.Connect(name, scene.Nodes[0].Upstream).WhenReady, scene.Connect(name, scene.Elsewhere()).WhenReady);

    private static async Task ResumeAsync(VerdictScene scene, string name)
    {
        await Suspend(scene, name);
        var agent = scene.Launch(name, await ReleasedPrograms.GetAsync());
        await HasAsync(scene, name, "is suspended;");
        await agent.Process.DisposeAsync();
        scene.Put(name);
    }

    /// <summary>A customer's facts, and patterns for the words of each reader.</summary>
    private sealed record Row(
        string Name, Func<VerdictScene, string, Task> Arrange, string State, string Cause, string Endpoints, string OnThePage, string InKubernetes);

    private sealed record ClusterRow(string Kind, string Name, string State, string Reason, string Metric);
}
