using System.Text.Json.Nodes;
using Pico.ClusterTests.Charts;
using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Docs;
using static Pico.ClusterTests.Remote.RemoteScene;

namespace Pico.ClusterTests.Remote;

// A customer's life: invited, rotated, moved from a JWT, disconnected.
public sealed partial class RemoteServiceTests
{
    [Fact]
    public async Task Customer_InvitedAsThePageSays_IsReachedByItsServices_ButNotAtTheProxyPort()
    {
        await scene.StartAsync();
        var web = $"127.0.0.1:{scene.Customer.WebPort}";

        var time = await scene.Client.TimeAsync("postgres", "answer N", [$"initech-db.{Home}:5432"], async () =>
        {
            await scene.InviteAsync("initech", "web/localhost:4000", $"net/proxy://?allow={web}");
            scene.StartInvited("initech");
        });

        Report($"the Service answers {time.TotalSeconds:F1} s after pico invite began");
        await scene.UntilReachedAsync("initech-db", 5432, "postgres", "answer N");
        Assert.Equal("42", await scene.Client.RunAsync("psql -h initech-db.pico -U postgres -Atc 'select 42'"));
        await scene.UntilReachedAsync("initech-web", 80, "http", "probe /");
        Assert.Equal("502", await scene.Client.RunAsync("curl -so /dev/null -w '%{http_code}' -H 'x-pico-endpoint: initech-web' http://pico-proxy.pico:8000/"));
        await scene.UntilReachedAsync("initech-net", 1080, "http", "SOCKS5");
        Assert.Equal($"{web} /", await scene.Client.RunAsync($"curl -sS -x socks5h://initech-net.pico:1080 http://{web}/"));
    }

    [Fact]
    public async Task Customer_ChangedAsTheClientProxyGuideSays_GetsNoServiceForItsProxy_AndKeepsItsOneSecret()
    {
        await scene.StartAsync();
        await scene.InviteAsync("umbrella");
        var secrets = $"{(await scene.Kubectl.FindAsync(Home, "pcu/umbrella"))!["spec"]!["credentials"]}";

        var addProxy = DocumentedCommand.Of("docs/many-customers.md#add-a-proxy-endpoint")[0];
        await scene.ShellAsync(addProxy.Text.Replace("acme", "umbrella", StringComparison.Ordinal));

        var record = await scene.Kubectl.UntilAsync("the controller has seen the entry", Home, "pcu/umbrella", Patience, (JsonNode customer) =>
            customer["status"]?["heldIds"] is JsonArray held && held.Any(id => (string?)id == "umbrella-net"));
        Assert.Equal(secrets, $"{record["spec"]!["credentials"]}");
        Assert.Null(await scene.Kubectl.FindAsync(Home, "pep/umbrella-net"));
        Assert.Null(await scene.Kubectl.FindAsync(Home, "service/umbrella-net"));
        await scene.Kubectl.RunAsync("delete", "pcu/umbrella", "--cascade=foreground", "--namespace", Home);
    }

    [Fact]
    public async Task Customers_DeletedSuspendedOrRevoked_LoseTunnelsAndSessionsEverywhere_AndStayOutAfterARestart()
    {
        await scene.StartAsync();
        var token = await ConnectByTokenAsync("revoked");
        (string Name, Func<BackgroundProcess> Start, Func<Task> Disconnect, string Refusal)[] ways =
        [
            ByRecord("deleted", "kubectl delete picocustomer", "not in any PicoCustomer"),
            ByRecord("suspended", "kubectl patch picocustomer", "is suspended"),
            ByRecord("removed", "kubectl patch pcu", "not in any PicoCustomer"),
            ("revoked", () => scene.StartAgent(token, $"revoked-db/tcp://localhost:{scene.Customer.DatabasePort}"), () => RevokeAsync("revoked"), "was revoked"),
        ];
        await Task.WhenAll(ways[..^1].Select(way => scene.InviteAsync(way.Name)));
        var agents = ways.Select(way => way.Start()).ToList();
        var sessions = await Task.WhenAll(ways.Select(way => OpenSessionsAsync($"{way.Name}-db")));

        await WithoutFailureAsync(["acme-db"], async () =>
        {
            foreach (var (way, open) in ways.Zip(sessions))
                await DisconnectAsync(way.Name, way.Disconnect, open);
        });

        await UntilNoTunnelsAsync([.. ways.Select(way => way.Name)]);
        await scene.UntilCustomerAsync("suspended", "Suspended");
        await scene.UntilCustomerAsync("removed", "NoCredential");
        await scene.Kubectl.UntilGoneAsync(Home, "service/deleted-db", Patience);

        // A refused agent waits for up to a minute, so new ones ask the new servers.
        foreach (var agent in agents)
            await agent.DisposeAsync();
        await scene.Kubectl.RunAsync(["delete", .. PicoRelease.ServerPods.Split(' '), "--namespace", Home, "--now"]);
        await scene.Release.UntilServersAsync(3);
        await Task.WhenAll(ways.Select(async way =>
        {
            await using var agent = way.Start();
            await Eventually.TrueAsync($"the agent of {way.Name} is told '{way.Refusal}'", Patience, () =>
                agent.Log.Contains(way.Refusal, StringComparison.Ordinal));
            Assert.DoesNotContain("Registered", agent.Log, StringComparison.Ordinal);
        }));
        await scene.UntilReachedAsync("acme-db", 5432, "postgres", "answer N");

        (string, Func<BackgroundProcess>, Func<Task>, string) ByRecord(string name, string command, string refusal) =>
            (name, () => scene.StartInvited(name), () => scene.ShellAsync(Page.Command(command, name)), refusal);
    }

    [Fact]
    public async Task Secret_IsRotated_AndAJwtBecomesARecord_WithoutAFailedConnection()
    {
        await scene.StartAsync();
        await scene.InviteAsync("rotated");
        var oldSecret = scene.StartInvited("rotated");
        var oldToken = scene.StartAgent(await ConnectByTokenAsync("moved"), $"moved-db/tcp://localhost:{scene.Customer.DatabasePort}");
        await scene.UntilReadyAsync("moved-db");
        var service = await PortsAsync(["moved-db"]);

        await WithoutFailureAsync(["rotated-db", "moved-db"], () => Task.WhenAll(RotateAsync(), MoveAsync()));

        Assert.Equal(service, await PortsAsync(["moved-db"]));
        Assert.Equal("PicoCustomer", (string?)(await scene.UntilReadyAsync("moved-db"))["metadata"]!["ownerReferences"]![0]!["kind"]);

        async Task RotateAsync()
        {
            await scene.ShellAsync(Page.Command("kubectl get pcu", "rotated"));
            await ReplaceAsync(oldSecret, "rotated-new");
            await scene.ShellAsync(Page.Command("kubectl patch pcu", "rotated"));
            Assert.Single((await scene.UntilCustomerAsync("rotated"))["spec"]!["credentials"]!.AsArray());
        }

        async Task MoveAsync()
        {
            await scene.InviteAsync("moved");
            await scene.UntilCustomerAsync("moved", "NameTaken");
            await scene.Kubectl.RunAsync("label", "pep", "moved-db", "--namespace", Home, "pico.dev/customer=moved");
            await ReplaceAsync(oldToken, "moved");
            await RevokeAsync("moved");
            await scene.UntilCustomerAsync("moved");
        }

        async Task ReplaceAsync(BackgroundProcess old, string file)
        {
            // A server whose watch is late refuses the new secret, and the agent then waits for up to a minute.
            var agent = scene.StartInvited(file);
            await agent.WaitUntilAsync("it is registered", _ => Task.FromResult(agent.Log.Contains("Registered", StringComparison.Ordinal)), Patience);
            old.Signal(Sigterm);
            await old.WaitForExitAsync(Patience);
        }
    }

    [Fact]
    public async Task Record_OfThePage_IsAdmitted_AndOneThatBreaksARuleIsRefusedWithItsMessage()
    {
        const string Secret = "pico_secret_0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";
        (string Name, string Spec, string Message)[] cases =
        [
            ("a.b", "suspended: true", "the name is the prefix of each endpoint ID"),
            (new string('a', 61), "endpoints: [{name: db}]", "at most 63 characters"),
            ("1st", "endpoints: [{name: db, port: 1}]", "must begin with a letter"),
            ("a", "endpoints: [{name: my-db}]", "without hyphens"),
            ("b", "endpoints: [{name: db}, {name: db}]", "Duplicate value"),
            ("c", "endpoints: [{name: db, from: [{podSelector: {}}]}]", "set 'port' too"),
            ("d", "endpoints: [{name: db, protocol: TCP, hostHeader: a}]", "apply only to HTTP"),
            ("e", "endpoints: [{name: web, origin: local}]", "only the agent can resolve"),
            ("f", "endpoints: [{name: web, idleTimeout: 2d}]", "must be a duration up to 24h"),
            ("g", $"credentials: [{{sha256: {Secret}}}]", "never the secret itself"),
        ];
        await scene.StartAsync();
        var records = cases.Select(c => $"apiVersion: pico.dev/v1alpha1\nkind: PicoCustomer\nmetadata: {{name: {c.Name}}}\nspec: {{{c.Spec}}}");

        (await scene.Kubectl.TryApplyAsync(Home, Page.Yaml("record.yaml"), "--dry-run=server")).Succeeded();
        var refusals = (await scene.Kubectl.TryApplyAsync(Home, string.Join("\n---\n", records), "--dry-run=server")).Error.Split("Error from server")[1..];

        Assert.Equal(cases.Length, refusals.Length);
        Assert.All(cases.Zip(refusals), pair => Assert.Contains(pair.First.Message, pair.Second, StringComparison.Ordinal));
        Assert.DoesNotContain(Secret, string.Concat(refusals), StringComparison.Ordinal);
    }

    // Creates the remote endpoint CUSTOMER-db, and returns a token for it.
    private async Task<string> ConnectByTokenAsync(string customer)
    {
        await scene.Kubectl.ApplyAsync(Home, Manifests.RemoteEndpoint($"{customer}-db", "TCP", 5432));
        return await scene.ShellAsync($"pico token mint --key keys/agents.key --subject {customer} --endpoints {customer}-db");
    }

    // Sets the value that the page shows. No server may restart for it.
    private async Task RevokeAsync(string subject)
    {
        Assert.NotNull(Rendering.Parse(Page.Yaml("docs/revoke-and-rotate.md", "revoked.yaml")).Objects[0].Json["auth"]!["agents"]!["revoked"]);
        var before = await GenerationAsync();
        await scene.InstallAsync($"auth.agents.revoked={{{subject}}}");
        Assert.Equal(before, await GenerationAsync());

        async Task<string> GenerationAsync() => $"{(await scene.Kubectl.FindAsync(Home, "deployment/pico-server"))!["metadata"]!["generation"]}";
    }

    // One busy psql at each server.
    private async Task<BackgroundProcess> OpenSessionsAsync(string id)
    {
        await scene.UntilReachedAsync(id, 5432, "postgres", "answer N");
        var backends = await scene.BackendsAsync(id);
        var clients = backends.Select(backend => $"psql 'postgres://postgres@{backend}?application_name={id}' -c 'select pg_sleep(600)' 2>&1 & ");
        var sessions = scene.Client.Start($"{string.Concat(clients)}wait; echo ended");
        var count = $"select count(*) from pg_stat_activity where application_name = '{id}' and state = 'active'";
        await sessions.WaitUntilAsync(
            $"{id} has its sessions",
            async _ => await scene.Customer.QueryAsync(count) == $"{backends.Length}",
            Patience);
        return sessions;
    }

    // Helm and kubectl take their time to start, so the time counts from when a watch reports the change.
    private Task DisconnectAsync(string name, Func<Task> disconnect, BackgroundProcess sessions) =>
        SessionEnd.AwaitAsync(scene.Kubectl, name == "revoked" ? "configmap/pico-revoked" : $"pcu/{name}", disconnect, sessions);

    private async Task UntilNoTunnelsAsync(string[] values, string field = "tokenSubject")
    {
        foreach (var pod in (await scene.Kubectl.ListAsync(Home, PicoRelease.ServerPods)).Where(PicoRelease.IsReady).Select(NameOf))
        {
            await using var admin = await PodPort.ForwardAsync(scene.Kubectl, Home, $"pod/{pod}", 8003);
            await Eventually.TrueAsync($"{pod} has no tunnel of {string.Join(", ", values)}", Patience, async token =>
                !JsonNode.Parse(await admin.Http.GetStringAsync("/status/tunnels?limit=1000", token))!["items"]!.AsArray()
                    .Any(tunnel => values.Contains((string?)tunnel![field])));
        }
    }

    // While the change runs, a client opens a new connection to each database every 100 ms, and tries nothing again.
    private async Task WithoutFailureAsync(string[] ids, Func<Task> change)
    {
        const string Script =
            """
            const { Client } = require("/peers/node_modules/pg");
            const [stop, ...hosts] = process.argv.slice(1);
            const query = async host => {
              const client = new Client({ host: `${host}.pico`, user: "postgres" }).on("error", () => {});
              await client.connect().then(() => client.query("select 1")).then(() => console.log("ok"), error => console.log(host, error.message));
              await client.end();
            };
            (async () => { while (!require("fs").existsSync(stop)) await Promise.all([...hosts.map(query), require("timers/promises").setTimeout(100)]); })();
            """;
        await Task.WhenAll(ids.Select(id => scene.UntilReachedAsync(id, 5432, "postgres", "answer N")));
        var stop = $"stop-{ids[0]}";
        await using var load = scene.Client.Start($"exec node -e '{Script}' {stop} {string.Join(' ', ids)}");
        await load.WaitForLogAsync("ok");

        await change();

        await scene.Client.RunAsync($": >{stop}");
        Assert.Equal(0, await load.WaitForExitAsync(Patience));
        var results = load.Log.Split('\n');
        Report($"{string.Join(", ", ids)}: {results.Count(line => line != "ok")} of {results.Length} connections failed");
        Assert.All(results, line => Assert.Equal("ok", line));
    }
}
