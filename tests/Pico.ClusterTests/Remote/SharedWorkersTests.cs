using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using static Pico.ClusterTests.Remote.RemoteScene;

namespace Pico.ClusterTests.Remote;

/// <summary>Workers with <c>pico.dev/forward: 15432=*</c> reach customers who are invited while they run.</summary>
[Collection(nameof(Alone))]
public sealed class SharedWorkersTests(PicoRelease pico)
{
    private const string Account = "workers";
    private const string Curl = "curl -sS --noproxy '*'";
    private const string Psql = "psql -p 15432 -U postgres -At";

    [Fact]
    [Trait(IPFamily.Trait, IPFamily.IPv6)]
    public async Task Workers_ReachEachCustomerThatListsThem_UntilThatIsDeleted_AndNoOtherPodDoes()
    {
        await pico.EnsureInstalledAsync();
        await using var scene = new AccountScene(pico);
        await scene.StartAsync();
        var (worker, neighbour) = await StartWorkersAsync(scene);

        // Its init container has asked before the customer existed.
        var acme = (await scene.Kubectl.RunAsync("logs", worker, "--namespace", scene.Jobs.Name, "--container", "first")).Trim();
        await using (var trying = scene.Start(worker, $"until {Psql} -h {acme} -c 'select 42' 2>/dev/null; do node -e 'setTimeout(() => 0, 200)'; done"))
        {
            await scene.InviteAsync("acme", Account);
            var start = TimeProvider.System.GetTimestamp();
            scene.StartAgent("acme");
            Assert.True(await trying.WaitForExitAsync(Patience) == 0, trying.Log);
            Report($"psql reached the customer {TimeProvider.System.GetElapsedTime(start).TotalSeconds:F1} s after its agent's start");
        }

        await Task.WhenAll(scene.ConnectAsync("globex", Account), scene.ConnectAsync("both", "other"));
        var posts = $"i=0; while [ $i -lt 32 ]; do i=$((i+1)); {Post("acme-db")} & {Post("c$i")} & done; wait";
        var pod = (await scene.Kubectl.FindAsync(scene.Jobs.Name, $"pod/{worker}"))!;
        var probe = pod["spec"]!["initContainers"]![0]!["livenessProbe"]!["exec"]!["command"]!.AsArray().Select(word => $"{word}");
        var posting = scene.TryAsync(worker, posts);
        do
            await scene.Kubectl.RunAsync(["exec", worker, "--namespace", scene.Jobs.Name, "--container", "pico-forward", "--", .. probe]);
        while (!posting.IsCompleted);
        var answers = (await posting).Succeeded().Text.Split('\n')[..^1];
        Assert.Equal((64, 33, 32), (answers.Length, answers.Distinct().Count(), answers.Count(answer => answer == acme)));
        Assert.NotEqual(0, (await scene.TryAsync(neighbour, $"{Psql} -h {acme} -c 'select 42'")).ExitCode);
        Assert.NotEqual(0, (await scene.TryAsync(neighbour, $"{Psql} -h {pod["status"]!["podIP"]} -c 'select 42'")).ExitCode);
        Assert.NotEqual(0, (await scene.TryAsync(worker, $"{Connect("both-db")} -c 'select 42'")).ExitCode);
        Assert.Contains($"{scene.Jobs.Name}/{Account}", await AskWhyAsync(scene, worker, "both-db"), StringComparison.Ordinal);

        await using var ending = await scene.BeginTransactionAsync(worker, $"{acme}:15432");
        await using var staying = await scene.BeginTransactionAsync(worker, $"$({Post("globex-db")}):15432");
        await scene.Kubectl.RunAsync("delete", "pcu/acme", "--namespace", Home);
        await ending.WaitForExitAsync(Patience);
        Assert.EndsWith("\n502", await AskWhyAsync(scene, worker, "acme-db"), StringComparison.Ordinal);
        Assert.Equal("ok\n200", await AskWhyAsync(scene, worker, "globex-db"));
        Assert.False(staying.HasExited, staying.Log);
        Assert.Equal(0, (int)(await FindSidecarAsync(scene, worker))["restartCount"]!);
    }

    [Fact]
    [Trait(UnderLoad.Trait, UnderLoad.Runs)]
    public async Task Transaction_SurvivesARollAndACrash_AndAPoolFindsItsAddressAgainAfterTheSidecarIsKilled()
    {
        var tool = NodeTool.Require();
        await pico.EnsureInstalledAsync();
        await using var scene = new AccountScene(pico);
        await scene.StartAsync();
        var (worker, _) = await StartWorkersAsync(scene);
        await scene.ConnectAsync("acme", Account);
        await scene.Customer.QueryAsync("create table orders (id int); create table done (id int)");

        const string Wait = "do \\$\\$ begin while not exists (select from done) loop perform pg_sleep(0.1); end loop; end \\$\\$";
        await using var transaction = scene.Start(
            worker, $"{Connect("acme-db")} -v ON_ERROR_STOP=1 -c begin -c 'insert into orders values (1)' -c \"{Wait}\" -c commit");
        await UntilDatabaseSaysAsync("1", "select count(*) from pg_stat_activity where query like 'do %'");
        await scene.Kubectl.RunAsync("rollout", "restart", "deployment/pico-server", "--namespace", Home);
        await pico.UntilServersAsync(3);
        await Task.WhenAll((await scene.Kubectl.ListAsync(Home, PicoRelease.ServerPods)).Select(tool.CrashAsync));
        await scene.Customer.QueryAsync("insert into done values (1)");
        Assert.True(await transaction.WaitForExitAsync(Patience) == 0, transaction.Log);
        Assert.Equal("1", await scene.Customer.QueryAsync("select count(*) from orders"));

        const string Pool = "from pg_stat_activity where application_name = 'pool'";
        await using var pool = scene.Start(worker, $"PGPORT=15432 exec node /peers/pool.js $({Post("acme-db")}) 5");
        await UntilDatabaseSaysAsync("5", $"select count(*) {Pool}");
        var killedAt = await scene.Customer.QueryAsync("select now()");
        await tool.CrashContainerAsync((await scene.Kubectl.FindAsync(scene.Jobs.Name, $"pod/{worker}"))!, await FindSidecarAsync(scene, worker));
        await UntilDatabaseSaysAsync("5", $"select count(*) {Pool} and backend_start > '{killedAt}'");
        await pico.UntilServersAsync(3);

        Task UntilDatabaseSaysAsync(string answer, string query) =>
            Eventually.TrueAsync($"{query} gives {answer}", Patience, async _ => await scene.Customer.QueryAsync(query) == answer);
    }

    private static string Post(string target) => $"{Curl} -f -X POST \"$PICO_FORWARD_URL/{target}\"";

    private static string Connect(string target) => $"ADDRESS=$({Post(target)}) && {Psql} -h $ADDRESS";

    private static async Task<string> AskWhyAsync(AccountScene scene, string pod, string target) =>
        (await scene.TryAsync(pod, $"{Curl} -w '%{{http_code}}' \"$PICO_FORWARD_URL/{target}\"")).Succeeded().Text;

    private static async Task<JsonNode> FindSidecarAsync(AccountScene scene, string pod) =>
        (await scene.Kubectl.FindAsync(scene.Jobs.Name, $"pod/{pod}"))!["status"]!["initContainerStatuses"]!.AsArray()
        .Single(status => (string?)status!["name"] == "pico-forward")!;

    /// <summary>Starts two workers with the annotation and the account of the page. They have an agent and an init container too.</summary>
    private static async Task<(string First, string Second)> StartWorkersAsync(AccountScene scene)
    {
        var common = $"image: {Images.Clients}, {AccountScene.Restricted}, {AccountScene.Resources}";
        await scene.Jobs.ApplyAsync($$"""
            apiVersion: v1
            kind: ServiceAccount
            metadata: {name: {{Account}} }
            ---
            apiVersion: apps/v1
            kind: Deployment
            metadata: {name: workers}
            spec:
              replicas: 0
              selector: {matchLabels: {app: workers} }
              template:
                metadata: {labels: {app: workers}, annotations: {pico.dev/endpoints: {{scene.Jobs.Endpoint("workers")}}/9090} }
                spec:
                  terminationGracePeriodSeconds: 1
                  initContainers: [{name: first, {{common}}, command: [sh, -c, {{JsonValue.Create(Post("acme-db")).ToJsonString()}}]}]
                  containers: [{name: main, {{common}}, env: [{name: NODE_PATH, value: /peers}], command: [sh, -c, "{{AccountScene.Stay}}"]}]
            """);
        var place = scene.Jobs.Name;
        await scene.Kubectl.RunAsync("patch", "deployment/workers", "--namespace", place, "--patch", Page.Yaml("docs/many-customers.md", "workers.yaml"));
        await scene.Kubectl.RunAsync("scale", "deployment/workers", "--namespace", place, "--replicas", "2");
        var pods = await scene.Kubectl.UntilAsync(
            "two workers run", place, "pods -l pico.dev/forwarder=sidecar", Patience, found => found.Count == 2 && found.All(PicoRelease.IsReady));
        return ($"{pods[0]["metadata"]!["name"]}", $"{pods[1]["metadata"]!["name"]}");
    }
}
