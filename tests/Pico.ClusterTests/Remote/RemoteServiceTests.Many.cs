using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using static Pico.ClusterTests.Remote.RemoteScene;

namespace Pico.ClusterTests.Remote;

// 100 resources, or 1,000 with PICO_TEST_FULL_SIZE.
public sealed partial class RemoteServiceTests
{
    private const int Batch = 100;
    private const int MaxBytesPerResource = 100_000;
    private static readonly bool IsFullSize = Environment.GetEnvironmentVariable("PICO_TEST_FULL_SIZE") is { Length: > 0 };

    // Its Services stay. Kubernetes would rewrite the endpoints of each when a later test replaces the servers.
    [Fact]
    [RunsLast(2)]
    public async Task ManyResources_EachLeadsToItsOwnEndpoint_AndNewControllersKeepEveryPort()
    {
        await scene.StartAsync();
        string[] ids = [.. Enumerable.Range(1, IsFullSize ? 1000 : Batch).Select(i => $"many-{i}")];
        var before = await ServersMemoryAsync();

        await CreateAsync(ids);

        var perResource = (await ServersMemoryAsync()).Where(server => before.ContainsKey(server.Key)).Select(server => (server.Value - before[server.Key]) / ids.Length).ToList();
        Report($"the servers grew by {string.Join(", ", perResource.Select(bytes => $"{bytes / 1000:F0}"))} KB for each resource");
        // With few resources, the garbage collector's steps hide their cost.
        if (IsFullSize)
            Assert.InRange(perResource.Max(), double.MinValue, MaxBytesPerResource);
        await ChangeHostAsync(ids[^1]);

        // A controller that numbered the resources anew would fill this gap.
        await scene.Kubectl.RunAsync("delete", $"pep/{ids[0]}", "--namespace", Home);
        string[] kept = ids[1..];
        var ports = await PortsAsync(kept);
        await scene.Kubectl.RunAsync(["delete", .. PicoRelease.ControllerPods.Split(' '), "--namespace", Home]);
        await CreateAsync(["latecomer"]);

        Assert.Equal(ports, await PortsAsync(kept));
        Assert.Distinct((await PortsAsync([.. kept, "latecomer"])).Select(service => service.Port));
        await AssertEachReachesItsEndpointAsync(kept[..^1]);
    }

    // Each endpoint sets Host to ID.test, which the web service echoes.
    private async Task CreateAsync(string[] ids)
    {
        foreach (var batch in ids.Chunk(Batch))
            scene.StartAgent(await scene.MintAsync(batch), batch.Select(id => $"{id}/localhost:{scene.Customer.WebPort}?host={id}.test"));
        var start = TimeProvider.System.GetTimestamp();
        // One kubectl sends one request at a time.
        await Parallel.ForEachAsync(ids.Chunk(Batch / 2), new ParallelOptions { MaxDegreeOfParallelism = 5 }, async (batch, _) =>
            (await scene.Kubectl.TryApplyAsync(Home, string.Join("\n---\n", batch.Select(id => Manifests.RemoteEndpoint(id, "HTTP", 80))), "--server-side", "--validate=false")).Succeeded());
        var applied = Seconds();
        var names = ids.ToHashSet();
        await scene.Kubectl.UntilAsync("all are ready", Home, "pep", Patience, (IReadOnlyList<JsonNode> all) =>
            all.Count >= ids.Length && all.Where(pep => names.Contains(NameOf(pep))).TakeWhile(pep => Conditions.IsTrue(pep, "Ready")).Count() == ids.Length);
        var ready = Seconds();
        foreach (var batch in ids.Chunk(Batch))
            await scene.Client.UntilAsync("http", "200 OK", batch.Select(id => $"{id}.{Home}:80"));
        Report($"{ids.Length} applied after {applied:F1} s, ready after {ready:F1} s, reached by name after {Seconds():F1} s");

        // The Service has led to one server, and the others may still lack the gossip.
        var servers = (await scene.BackendsAsync(ids[0])).Select(backend => backend.Split(':')[0]);
        foreach (var batch in (await PortsAsync(ids)).Chunk(Batch))
            await scene.Client.UntilAsync("http", ".test /", batch.SelectMany(service => servers.Select(server => $"{server}:{service.Port}")));
        await AssertEachReachesItsEndpointAsync(ids);

        double Seconds() => TimeProvider.System.GetElapsedTime(start).TotalSeconds;
    }

    private async Task AssertEachReachesItsEndpointAsync(string[] ids) => Assert.Equal(
        ids.Select(id => $"{id}.test /"),
        (await scene.Client.RunAsync($"curl -sS {string.Join(' ', ids.Select(id => $"http://{id}.{Home}/"))}")).Split('\n'));

    private async Task ChangeHostAsync(string id)
    {
        var time = await scene.Client.TimeAsync("http", "changed /", await scene.BackendsAsync(id), () =>
            scene.Kubectl.RunAsync("patch", $"pep/{id}", "--namespace", Home, "--type=merge", "--patch", """{"spec": {"hostHeader": "changed"}}"""));
        Report($"a change is effective at every server after {time.TotalSeconds:F1} s");
    }

    private async Task<List<(string Name, string Uid, int Port)>> PortsAsync(string[] ids)
    {
        var services = (await scene.Kubectl.ListAsync(Home, "services")).ToDictionary(NameOf);
        return [.. ids.Select(id => (id, $"{services[id]["metadata"]!["uid"]}", (int)services[id]["spec"]!["ports"]![0]!["targetPort"]!))];
    }

    private async Task<Dictionary<string, double>> ServersMemoryAsync()
    {
        var memory = new Dictionary<string, double>();
        foreach (var pod in (await scene.Kubectl.ListAsync(Home, PicoRelease.ServerPods)).Where(PicoRelease.IsReady).Select(NameOf))
        {
            await using var admin = await PodPort.ForwardAsync(scene.Kubectl, Home, $"pod/{pod}", 8003);
            var line = (await admin.Http.GetStringAsync("/metrics")).Split('\n').Single(l => l.StartsWith("dotnet_process_memory_working_set_bytes", StringComparison.Ordinal));
            memory[pod] = double.Parse(line.Split(' ')[1]);
        }

        return memory;
    }

    private static string NameOf(JsonNode item) => (string)item["metadata"]!["name"]!;
}
