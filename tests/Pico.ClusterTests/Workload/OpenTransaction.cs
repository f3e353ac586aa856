using Pico.ClusterTests.Fixtures;
using static Pico.ClusterTests.Workload.ReachScene;

namespace Pico.ClusterTests.Workload;

/// <summary>The sample's Job, changed to hold a transaction open in the workload cluster's database. It shows that a connection was never cut.</summary>
internal sealed class OpenTransaction
{
    private const string Command = """
        [psql, -h, localhost, -U, postgres, -Atq, -v, ON_ERROR_STOP=1, -c, begin, -c, "select 'id ' || txid_current()",
        -c, '\! until [ -e /dev/shm/go ]; do sleep 1; done', -c, "select 'id ' || txid_current()", -c, commit]
        """;

    private readonly Kubectl _servers;
    private readonly string _job;

    private OpenTransaction(Kubectl servers, string name)
    {
        _servers = servers;
        _job = $"job/{name}";
    }

    /// <summary>Starts a Job of that name, and waits until its transaction is open.</summary>
    public static async Task<OpenTransaction> BeginAsync(ReachScene scene, string name)
    {
        var job = await scene.Clusters.RunAsync($"sed 's/NAME/edge/; s/name: query/name: {name}/; s/command: .*/command: COMMAND/' clusters/query.yaml");
        await scene.Servers.ApplyAsync(Jobs, job.Replace("COMMAND", Command.ReplaceLineEndings(" "), StringComparison.Ordinal));
        var transaction = new OpenTransaction(scene.Servers, name);
        await Eventually.TrueAsync("the transaction is open", Patience, async _ =>
            (await transaction.ReadLogAsync()).StartsWith("id ", StringComparison.Ordinal));
        return transaction;
    }

    /// <summary>Commits, and fails unless it is still the same transaction.</summary>
    public async Task CommitAsync()
    {
        await _servers.RunAsync("exec", _job, "--namespace", Jobs, "--", "sh", "-c", ": >/dev/shm/go");
        await _servers.UntilAsync("the Job commits", Jobs, _job, Patience, found => Conditions.IsTrue(found, "Complete"));
        Assert.Matches(@"^(id \d+\n)\1$", await ReadLogAsync());
    }

    private async Task<string> ReadLogAsync() => (await _servers.TryAsync("logs", _job, "--namespace", Jobs)).Text;
}
