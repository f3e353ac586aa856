using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using static Pico.ClusterTests.Remote.RemoteScene;

namespace Pico.ClusterTests.Remote;

/// <summary>With the chart's defaults, the connections of a pod with the sidecar outlive whatever happens to the servers.</summary>
[Collection(nameof(Alone))]
[RunsLast(2)]
[Trait(UnderLoad.Trait, UnderLoad.Runs)]
public sealed class SurvivingSessionTests(PicoRelease pico)
{
    private const int Transactions = 12;

    [Fact]
    public async Task TransactionsAndADump_SurviveARollADrainCrashesAndTheDeathOfAMachine()
    {
        var tool = NodeTool.Require();
        await pico.EnsureInstalledAsync();
        await using var scene = new AccountScene(pico);
        await scene.StartAsync();
        await scene.ConnectAsync("acme");
        await scene.Customer.QueryAsync("create table dumped as select id, repeat(md5(id::text), 320) as payload from generate_series(1, 30000) id"); // 307 MB
        await scene.Customer.QueryAsync("create database survivor template postgres");

        // The machine of the agent's node port gets the job, and no new server. So the job's server is always on a machine that may die.
        var (kubectl, home) = (scene.Kubectl, scene.AgentsNode);
        await kubectl.RunAsync("cordon", "--selector", $"kubernetes.io/hostname!={home}");
        try
        {
            await scene.StartPodAsync("job");
            await kubectl.RunAsync("uncordon", "--selector", "kubernetes.io/hostname");
            await kubectl.RunAsync("cordon", home);
            await scene.UntilReachedAsync("job");
            await RollAsync("without sessions");
            await using var job = scene.Start("job", $"cd /dev/shm && exec node /peers/survivor.js survivor {Transactions}");
            await GoesOnAsync(job, "its start");

            await RollAsync("with sessions");
            await GoesOnAsync(job, "a roll");
            await kubectl.RunAsync("delete", "pod", NameOf(await ServerOfJobAsync()), "--namespace", Home);
            await GoesOnAsync(job, "a drain");
            await tool.CrashAsync(await ServerOfJobAsync());
            await GoesOnAsync(job, "a crash");
            await Task.WhenAll((await kubectl.ListAsync(Home, PicoRelease.ServerPods)).Select(tool.CrashAsync));
            await GoesOnAsync(job, "a crash of all servers");
            await LoseMachineAsync(tool, $"{(await ServerOfJobAsync())["spec"]!["nodeName"]}", job);

            (await scene.TryAsync("job", ": >/dev/shm/finish")).Succeeded();
            Assert.True(await job.WaitForExitAsync(Patience) == 0, job.Log);
            var checksum = await scene.Customer.QueryAsync(@"select md5(string_agg(md5(id || E'\t' || payload), '' order by id)) from dumped");
            Assert.EndsWith(checksum, job.Log.TrimEnd(), StringComparison.Ordinal);
            await Eventually.TrueAsync("the database has counted one connection for each", Patience, async _ =>
                await scene.Customer.QueryAsync("select sessions, numbackends from pg_stat_database where datname = 'survivor'") == $"{Transactions + 1}|0");
        }
        finally
        {
            await kubectl.RunAsync("uncordon", "--selector", "kubernetes.io/hostname");
        }
    }

    private static string NameOf(JsonNode pod) => $"{pod["metadata"]!["name"]}";

    private static async Task AwaitRoundsAsync(BackgroundProcess job, string after)
    {
        var before = job.Log.Split('\n').Length;
        await job.WaitUntilAsync($"the job goes on after {after}", _ => Task.FromResult(job.Log.Split('\n').Length >= before + 6), Patience);
    }

    private async Task GoesOnAsync(BackgroundProcess job, string after)
    {
        await AwaitRoundsAsync(job, after);
        await pico.UntilServersAsync(3);
    }

    private async Task RollAsync(string what)
    {
        var start = TimeProvider.System.GetTimestamp();
        await pico.Kubectl.RunAsync("rollout", "restart", "deployment/pico-server", "--namespace", Home);
        await pico.Kubectl.UntilRolledOutAsync(Home, "pico-server", Patience);
        await pico.UntilServersAsync(3);
        Report($"the roll {what} took {TimeProvider.System.GetElapsedTime(start).TotalSeconds:F0} s");
    }

    private async Task LoseMachineAsync(NodeTool tool, string machine, BackgroundProcess job)
    {
        await tool.KillAsync(machine);
        try
        {
            await AwaitRoundsAsync(job, "the death of a machine");
        }
        finally
        {
            await tool.RestoreAsync(machine);
            await pico.Kubectl.UntilAsync("the machine is back", "default", $"node/{machine}", Patience, node => Conditions.IsTrue(node, "Ready"));
        }
    }

    private async Task<JsonNode> ServerOfJobAsync()
    {
        var servers = await pico.Kubectl.ListAsync(Home, PicoRelease.ServerPods);
        await using var admin = await PodPort.ForwardAsync(pico.Kubectl, Home, $"pod/{NameOf(servers[0])}", 8003);
        var list = await admin.Http.GetStringAsync("/status/connections?scope=cluster");
        var node = $"{JsonNode.Parse(list)!["items"]![0]!["node"]}";
        return servers.Single(pod => NameOf(pod) == node);
    }
}
