using Pico.ClusterTests.Fixtures;
using static Pico.ClusterTests.Remote.RemoteScene;

namespace Pico.ClusterTests.Remote;

/// <summary>A pod reaches its customer by its ServiceAccount, with the chart's defaults.</summary>
[Collection(nameof(Alone))]
public sealed class ServiceAccountClientTests(PicoRelease pico)
{
    private const string Query = "psql -h localhost -U postgres -Atc 'select 42'";
    private const string Audience = "pico-clients.pico.pico";

    // Prints one line for each round of new connections.
    private const string Rounds = "while :; do psql -h localhost -U postgres -Atc 'select pg_sleep(0.5)' >/dev/null "
        + "&& curl -fsS -o /dev/null http://localhost:8080/ && echo worked || echo FAILED; done";

    [Fact]
    public async Task Job_AsTheGuideSays_ReachesItsCustomerAlone_UntilItsAccessIsWithdrawn()
    {
        await pico.EnsureInstalledAsync();
        await using var scene = new AccountScene(pico);
        await scene.StartAsync();
        await using var elsewhere = await TestNamespace.CreateAsync(pico);
        await Task.WhenAll(scene.ConnectAsync("acme"), scene.ConnectAsync("globex"));

        Assert.Contains("PostgreSQL", await scene.RunJobAsync(), StringComparison.Ordinal);
        Assert.Null(await scene.Kubectl.FindAsync(Home, "service/acme-db"));

        // The first pod has an agent too.
        var exposed = scene.Jobs.Endpoint("both");
        var both = $"pico.dev/forward: '5432=acme-db,8080=acme-web,5433=globex-db', pico.dev/inject: 'true', pico.dev/endpoints: {exposed}/9090";
        const string Serve = "exec node -e 'require(`http`).createServer((_, response) => response.end()).listen(9090)'";
        await Task.WhenAll(
            scene.StartPodAsync("listed", both, script: Serve),
            scene.StartPodAsync("other", account: "other"),
            scene.StartPodAsync("twin", place: elsewhere));
        Assert.Equal("42", (await scene.TryAsync("listed", Query)).Succeeded().Text.Trim());
        Assert.Equal("localhost:8080 /", (await scene.TryAsync("listed", "curl -sS http://localhost:8080/")).Succeeded().Text.Trim());
        await scene.Jobs.UntilAllServeAsync(exposed, Patience);
        Assert.NotEqual(0, (await scene.TryAsync("listed", $"{Query} -p 5433")).ExitCode);
        Assert.NotEqual(0, (await scene.TryAsync("other", Query)).ExitCode);
        Assert.NotEqual(0, (await scene.TryAsync("twin", Query, elsewhere)).ExitCode);
        var log = await scene.Kubectl.RunAsync("logs", "other", "--namespace", scene.Jobs.Name, "--all-containers");
        Assert.Contains($"clients: [{scene.Jobs.Name}/other]", log, StringComparison.Ordinal);

        Assert.Equal("200", await AskAsync(Audience, "-x http://acme-web:$T@pico-proxy.pico:8000 http://wiki.corp/"));
        Assert.Equal("407", await AskAsync("pico", "-x http://acme-web:$T@pico-proxy.pico:8000 http://wiki.corp/"));
        Assert.Equal("407", await AskAsync("pico-clients.staging.pico", "-x http://acme-web:$T@pico-proxy.pico:8000 http://wiki.corp/"));
        Assert.Equal("401", await AskAsync(Audience, "-H \"Authorization: Bearer $T\" http://pico-upstream.pico:8001/pico/v1/tunnel"));

        // A record names the workload's ID. Each server accepts the login, and has no agent for it: the one with the tunnel, and those that would relay.
        await scene.Jobs.ApplyAsync(Manifests.Endpoint("claim", exposed, "none"));
        await scene.Kubectl.UntilAsync("the ID is claimed", scene.Jobs.Name, "pep/claim", Patience, pep => Conditions.IsTrue(pep, "Accepted"));
        await scene.Kubectl.ApplyAsync(Home, $$"""
            apiVersion: pico.dev/v1alpha1
            kind: PicoCustomer
            metadata: {name: both}
            spec: {endpoints: [{name: "{{exposed.Split('-')[1]}}"}], clients: [{{scene.Account}}]}
            """);
        foreach (var server in (await scene.Kubectl.ListAsync(Home, PicoRelease.ServerPods)).Where(PicoRelease.IsReady))
        {
            var (arguments, status) = ($"-x http://{exposed}:$T@{server["status"]!["podIP"]}:8000 http://wiki.corp/", "");
            await Eventually.TrueAsync("the server has read the record", Patience, async _ => (status = await AskAsync(Audience, arguments)) != "407");
            Assert.Equal("502", status);
        }

        await scene.Jobs.UntilAllServeAsync(exposed, Patience);

        var session = await scene.BeginTransactionAsync("listed");
        await using (var admin = await PodPort.ForwardAsync(scene.Kubectl, Home, (await pico.ServersAsync())[0].Target, 8003))
            Assert.Matches($"acme-db .*{scene.Account}", await scene.ShellAsync($"pico status connections --server {admin.Address}"));
        await SessionEnd.AwaitAsync(scene.Kubectl, "pcu/acme", () => PatchAsync("""{"clients": []}"""), session);
        await PatchAsync($$"""{"clients": ["{{scene.Jobs.Name}}/*"]}""");
        await SessionEnd.AwaitAsync(scene.Kubectl, "pcu/acme", () => PatchAsync("""{"suspended": true}"""), await ReopenAsync("other", "acme"));

        // A refused agent waits before it returns, so the third way takes the other customer.
        await scene.StartPodAsync("revoked", "pico.dev/forward: 5432=globex-db", "globex-sync");
        var revoke = $"auth.clients.revoked={{{scene.Jobs.Name}/globex-sync}}";
        await SessionEnd.AwaitAsync(scene.Kubectl, "configmap/pico-revoked", () => pico.InstallAsync(revoke), await ReopenAsync("revoked", "globex"));
        Assert.NotEqual(0, (await scene.TryAsync("revoked", Query)).ExitCode);
        await pico.InstallAsync();

        Task PatchAsync(string spec) => scene.Kubectl.RunAsync("patch", "pcu/acme", "--namespace", Home, "--type=merge", $"--patch={{\"spec\": {spec}}}");

        async Task<BackgroundProcess> ReopenAsync(string pod, string customer)
        {
            await scene.UntilReadyAsync(customer);
            await scene.UntilReachedAsync(pod);
            return await scene.BeginTransactionAsync(pod);
        }

        async Task<string> AskAsync(string audience, string arguments)
        {
            var token = (await scene.Kubectl.RunAsync("create", "token", "acme-sync", "--namespace", scene.Jobs.Name, "--audience", audience)).Trim();
            return (await scene.TryAsync("other", $"T={token}; curl -s -o /dev/null -w '%{{http_code}}' {arguments}")).Text.Trim();
        }
    }

    [Fact]
    [Trait(UnderLoad.Trait, UnderLoad.Runs)]
    public async Task Pod_OutlastsItsTokenARollAndAnOutageOfTheServers()
    {
        string[] values =
        [
            "server.sessionGracePeriod=10m", "server.config.proxy.access-log.enabled=true",
            "controller.extraEnv[0].name=PICO_AGENT_TOKEN_LIFETIME", "controller.extraEnv[0].value=10m",
        ];
        await pico.ClusterWithoutItAsync();
        await pico.InstallAsync(values);
        await pico.UntilServersAsync(3);
        await using var scene = new AccountScene(pico);
        await scene.StartAsync();
        await scene.ConnectAsync("acme");

        await scene.StartPodAsync("busy", script: Rounds);
        await using (var session = await scene.BeginTransactionAsync("busy"))
        {
            // Kubernetes gives no token for less than ten minutes. After these and the servers' clock skew, only a renewed one opens anything.
            await Task.Delay(TimeSpan.FromSeconds(630), TimeProvider.System, TestContext.Current.CancellationToken);
            await AssertRoundsAsync(scene, more: 5);
            await scene.Kubectl.RunAsync("rollout", "restart", "deployment/pico-server", "--namespace", Home);
            await scene.Kubectl.UntilRolledOutAsync(Home, "pico-server", Patience);
            await AssertRoundsAsync(scene, more: 60);
            Assert.DoesNotContain("ended", session.Log, StringComparison.Ordinal);
        }

        var logs = await scene.Kubectl.RunAsync("logs", "--selector", "app.kubernetes.io/component=server", "--namespace", Home, "--tail", "50");
        Assert.Contains($"\"subject\":\"{scene.Account}\"", logs, StringComparison.Ordinal);
        await scene.Kubectl.RunAsync("delete", "pod/busy", "--namespace", scene.Jobs.Name);

        await scene.Kubectl.RunAsync("scale", "deployment/pico-server", "--namespace", Home, "--replicas", "0");
        await scene.Kubectl.UntilGoneAsync(Home, PicoRelease.ServerPods, Patience);
        await scene.StartPodAsync("early");
        Assert.NotEqual(0, (await scene.TryAsync("early", Query)).ExitCode);
        await scene.Kubectl.RunAsync("scale", "deployment/pico-server", "--namespace", Home, "--replicas", "3");
        await scene.UntilReachedAsync("early");
        await pico.ClusterWithoutItAsync();
    }

    // Waits for more rounds, and asserts that none has failed so far.
    private static async Task AssertRoundsAsync(AccountScene scene, int more)
    {
        var before = (await ReadAsync()).Length;
        await Eventually.TrueAsync($"{more} more rounds have run", Patience, async _ => (await ReadAsync()).Length >= before + more);
        var lines = await ReadAsync();
        Report($"{lines.Length} rounds of new connections");
        Assert.All(lines, line => Assert.Equal("worked", line));

        async Task<string[]> ReadAsync() =>
            (await scene.Kubectl.RunAsync("logs", "busy", "--namespace", scene.Jobs.Name, "--container", "main")).Split('\n')[..^1];
    }
}
