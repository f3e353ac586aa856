using System.Collections.Concurrent;
using Pico.Benchmarks.Processes;

namespace Pico.Benchmarks.Soak;

/// <summary>The nodes' file of records, and the files that <c>pico invite</c> writes for the customers.</summary>
internal sealed class CustomerRecords(SoakContext context, SoakCluster cluster)
{
    /// <summary>The name of the file of records.</summary>
    public const string FileName = "customers.yaml";

    private readonly ConcurrentDictionary<string, string> _records = [];

    /// <summary>Invites a customer. The nodes learn of it by <see cref="Publish"/>.</summary>
    public Task InviteAsync(string name, params string[] endpoints) => context.RunStepAsync($"The invitation of {name}", async cancellationToken =>
    {
        string[] arguments =
        [
            "invite", name, .. endpoints, "--no-services", "--server", $"wss://{cluster.Balancer.ForAgents}",
            "--ca-file", cluster.AuthorityFile, "--out", context.PathOf($"{name}.yaml"),
        ];
        _records[name] = (await new Tool(context.Pico.Server, "pico").RunAsync(arguments, cancellationToken)).Succeeded().Text;
    });

    /// <summary>Deletes a customer. The nodes learn of it by <see cref="Publish"/>.</summary>
    public void Delete(string name) => _records.TryRemove(name, out _);

    /// <summary>Writes the file, and tells the nodes.</summary>
    public void Publish()
    {
        context.Write(FileName, string.Concat(_records.Values));
        cluster.Reload();
    }

    /// <summary>Waits until each node has as many records as the file.</summary>
    public Task WaitUntilInForceAsync() => context.RunTogetherAsync(cluster.Nodes.Select(node => context.PollAsync(async () =>
    {
        var count = MetricsPage.Sum(await node.ReadAsync("/metrics"), "pico_customers");
        return count == _records.Count ? null : $"{node.Program.Name} has {count} customers, and the file has {_records.Count}.";
    })));

    /// <summary>Starts <paramref name="agent"/> with a customer's file, and waits until it has registered an endpoint.</summary>
    public Task StartAgentAsync(SoakProgram agent, string name, params string[] options) =>
        agent.StartAsync(["agent", "--config", context.PathOf($"{name}.yaml"), "--name", name, "--http-proxy", "none", .. options], "Registered ");
}
