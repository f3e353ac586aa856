using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.ClusterTests.Fixtures;
using Pico.Core.Customers;
using static Pico.ClusterTests.Remote.RemoteScene;

namespace Pico.ClusterTests.Remote;

// 100 records with 30 agents, or 1,000 with 300 with PICO_TEST_FULL_SIZE. The agents run in the tests' process.
// Services take most of the time, so at the small size only the customers with an agent have one.
public sealed partial class RemoteServiceTests
{
    private const string FleetLabel = "fleet";

    [Fact]
    [RunsLast(1)]
    public async Task ManyCustomers_AreEachListedAsTheyAre_CauseNoWritesWhileIdle_AndANewOneIsReached()
    {
        await scene.StartAsync();
        var secrets = Enumerable.Range(1, IsFullSize ? 1000 : Batch).ToDictionary(i => $"fleet{i}", _ => CustomerSecret.Create());
        var online = secrets.Keys.Take(secrets.Count * 3 / 10).ToHashSet();
        using var stop = new CancellationTokenSource();
        var agents = new List<Task>();
        try
        {
            var start = TimeProvider.System.GetTimestamp();
            await Parallel.ForEachAsync(secrets.Chunk(Batch / 2), new ParallelOptions { MaxDegreeOfParallelism = 5 }, (batch, _) =>
                new(ApplyRecordsAsync(batch, name => IsFullSize || online.Contains(name))));
            agents.AddRange(online.Select(name => RunAgentAsync(name, secrets[name], stop.Token)));
            await scene.Kubectl.UntilAsync("each customer is as its agent", Home, $"pcu -l {FleetLabel}", 3 * Patience, (IReadOnlyList<JsonNode> all) =>
                all.Count == secrets.Count && all.All(pcu => IsSettled(pcu, online.Contains(NameOf(pcu)))));
            Report($"{secrets.Count} records and {online.Count} agents are listed after {TimeProvider.System.GetElapsedTime(start).TotalSeconds:F1} s");
            await UntilNothingIsWrittenAsync(TimeSpan.FromSeconds(IsFullSize ? 70 : 4));

            var secret = CustomerSecret.Create();
            var time = await scene.Client.TimeAsync("http", "probe /", [$"newest-web.{Home}:80"], async () =>
            {
                await ApplyRecordsAsync([new("newest", secret)], _ => true);
                agents.Add(RunAgentAsync("newest", secret, stop.Token));
            });
            Report($"a new customer's Service answers {time.TotalSeconds:F1} s after kubectl apply began");
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(agents);
            await scene.DeleteAllAsync("picocustomers", FleetLabel);
        }

        static bool IsSettled(JsonNode pcu, bool isOnline) =>
            (string?)Conditions.Find(pcu, "Ready")?["reason"] == (isOnline ? "Ready" : "NotConnected")
            && (pcu["spec"]!["endpoints"]![0]!["port"] is null || pcu["status"]!["endpoints"]![0]!["address"] is not null);
    }

    private async Task ApplyRecordsAsync(KeyValuePair<string, string>[] secrets, Predicate<string> hasService)
    {
        var records = secrets.Select(customer =>
            $$"""
            apiVersion: pico.dev/v1alpha1
            kind: PicoCustomer
            metadata: {name: {{customer.Key}}, labels: { {{FleetLabel}}: "yes" } }
            spec:
              credentials: [{sha256: "{{CustomerSecret.Hash(customer.Value)}}"}]
              endpoints: [{name: web{{(hasService(customer.Key) ? ", port: 80" : "")}} }]
            """);
        (await scene.Kubectl.TryApplyAsync(Home, string.Join("\n---\n", records), "--server-side", "--validate=false")).Succeeded();
    }

    private async Task RunAgentAsync(string customer, string secret, CancellationToken stop)
    {
        var options = new AgentOptions
        {
            Servers = [new(scene.Upstream)],
            Token = secret,
            Endpoints = [new EndpointSpec { Id = $"{customer}-web", Target = new ServiceTarget("127.0.0.1", scene.Customer.WebPort) }],
            GracePeriod = TimeSpan.FromSeconds(1),
        };
        await using var agent = new PicoAgent(options, NullLoggerFactory.Instance, TimeProvider.System);
        await agent.RunAsync(stop);
    }

    // Only the leader's Lease is renewed. The last writes of earlier changes may fall into the first try.
    private async Task UntilNothingIsWrittenAsync(TimeSpan quiet)
    {
        var last = await VersionsAsync();
        await Eventually.TrueAsync($"nothing is written for {quiet}", 3 * Patience, async token =>
        {
            await Task.Delay(quiet, TimeProvider.System, token);
            var now = await VersionsAsync();
            var written = now.Except(last).ToList();
            Report($"{written.Count} of {now.Length} objects were written in {quiet.TotalSeconds} s {string.Join(", ", written.Take(5))}");
            last = now;
            return written.Count == 0;
        });

        async Task<string[]> VersionsAsync() => (await scene.Kubectl.RunAsync(
            "get", "pcu,pep,services,networkpolicies,configmaps,events", "--namespace", Home, "--no-headers",
            "--output=custom-columns=KIND:.kind,NAME:.metadata.name,VERSION:.metadata.resourceVersion"))
            .Split('\n').Select(line => string.Join(' ', line.Split(' ', StringSplitOptions.RemoveEmptyEntries))).ToArray();
    }
}
