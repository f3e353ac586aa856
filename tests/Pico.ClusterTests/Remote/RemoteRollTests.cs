using Pico.ClusterTests.Fixtures;
using static Pico.ClusterTests.Remote.RemoteScene;

namespace Pico.ClusterTests.Remote;

/// <summary>Servers and controllers are replaced while pods use a customer's database.</summary>
[Collection(nameof(Alone))]
[RunsLast(2)]
[Trait(UnderLoad.Trait, UnderLoad.Runs)]
public sealed class RemoteRollTests(PicoRelease pico, RemoteScene scene) : IClassFixture<RemoteScene>
{
    private const int PoolSize = 20;
    private const string PgBench = "PGDATABASE=postgres pgbench -h acme-db.pico -U postgres";
    private const string Processed = "number of transactions actually processed: ";

    [Fact]
    public async Task PgBench_WithTwentyNewConnectionsASecond_FailsNoneThroughThreeRolls()
    {
        await scene.StartAsync();
        await scene.Client.RunAsync($"{PgBench} --initialize");

        string[] failures =
        [
            .. await UnderLoadAsync("servers", 3, () => RestartAsync("server")),
            .. await UnderLoadAsync("controllers-then-servers", 5, async () =>
            {
                await RestartAsync("controller");
                await RestartAsync("server");
            }),
            .. await UnderLoadAsync("helm-upgrade", 5, () => scene.InstallAsync("server.podAnnotations.rolled=again", "controller.podAnnotations.rolled=again")),
        ];

        Assert.True(failures.Length == 0, string.Join('\n', failures));
    }

    [Fact]
    public async Task IdlePool_HoldsUpNoRoll_AndIsWholeAfterIt()
    {
        await scene.StartAsync();
        await RollAsync("without a pool");
        await using var pool = scene.Client.Start($"exec node /peers/pool.js acme-db.pico {PoolSize}");
        var before = await UntilPoolIsWholeAsync([]);

        var logs = await RollAsync("with a pool");

        await UntilPoolIsWholeAsync(before);
        var said = pool.Log.Split('\n');
        await scene.Client.RunAsync($"kill {said[0]}");
        Report($"{PoolSize} connections were replaced {said.Count(line => line == "closed")} times");
        Assert.All(said.Skip(1), line => Assert.Equal("closed", line));
        Assert.All(logs, log => Assert.Contains("connections closed: 0 active", log, StringComparison.Ordinal));
    }

    // pgbench ends at the first failure to connect, so it runs in rounds. It tries nothing again.
    private async Task<string[]> UnderLoadAsync(string roll, int replaced, Func<Task> change)
    {
        await scene.Customer.QueryAsync("truncate pgbench_history");
        var before = await PodsAsync("pods");
        var start = TimeProvider.System.GetTimestamp();
        await using var load = scene.Client.Start(
            $"until [ -e {roll} ]; do {PgBench} --connect --rate 20 --client 4 --jobs 4 --time 5 --no-vacuum 2>&1 || echo pgbench: exit code $?; done");
        await load.WaitUntilAsync("pgbench runs", async _ => await scene.Customer.QueryAsync("select count(*) from pgbench_history") != "0");

        await change();
        await pico.UntilServersAsync(3);

        await scene.Client.RunAsync($": >{roll}");
        Assert.Equal(0, await load.WaitForExitAsync(Patience));
        var seconds = TimeProvider.System.GetElapsedTime(start).TotalSeconds;
        var lines = load.Log.Split('\n');
        var done = lines.Where(line => line.StartsWith(Processed, StringComparison.Ordinal)).Sum(line => int.Parse(line.AsSpan(Processed.Length)));
        string[] causes = [.. lines.Where(line => line.StartsWith("pgbench: ", StringComparison.Ordinal)).CountBy(line => line).Select(cause => $"{roll}: {cause.Value} × {cause.Key}")];
        Report($"{roll}: {done} connections in {seconds:F0} s; failures: {string.Join('\n', causes.DefaultIfEmpty("none"))}");
        Assert.Equal(replaced, (await PodsAsync("pods")).Except(before).Count());
        if (causes.Length == 0)
            Assert.Equal($"{done}", await scene.Customer.QueryAsync("select count(*) from pgbench_history"));
        return causes;
    }

    // Returns the logs of the servers that ended.
    private async Task<string[]> RollAsync(string what)
    {
        var logs = (await PodsAsync(PicoRelease.ServerPods)).Select(pod => scene.Kubectl.RunAsync("logs", "--follow", pod, "--namespace", Home)).ToList();
        var start = TimeProvider.System.GetTimestamp();
        await RestartAsync("server");
        var rolled = TimeProvider.System.GetElapsedTime(start);
        var ended = await Task.WhenAll(logs);
        Report($"{what}: rolled out after {rolled.TotalSeconds:F0} s, and the last old server ended after {TimeProvider.System.GetElapsedTime(start).TotalSeconds:F0} s");
        await pico.UntilServersAsync(3);
        return ended;
    }

    private async Task<string[]> UntilPoolIsWholeAsync(string[] former)
    {
        string[] sessions = [];
        await Eventually.TrueAsync($"the database has {PoolSize} new idle sessions, and no others", Patience, async _ =>
        {
            sessions = (await scene.Customer.QueryAsync("select pid, backend_start from pg_stat_activity where application_name = 'pool' and state = 'idle' and query <> ''")).Split('\n');
            return sessions.Length == PoolSize && !sessions.Intersect(former).Any();
        });
        return sessions;
    }

    private async Task RestartAsync(string component)
    {
        await scene.Kubectl.RunAsync("rollout", "restart", $"deployment/pico-{component}", "--namespace", Home);
        await scene.Kubectl.RunAsync("rollout", "status", $"deployment/pico-{component}", "--namespace", Home, "--timeout=3m");
    }

    private async Task<string[]> PodsAsync(string which) =>
        [.. (await scene.Kubectl.ListAsync(Home, which)).Where(PicoRelease.IsReady).Select(pod => $"{pod["metadata"]!["name"]}")];
}
