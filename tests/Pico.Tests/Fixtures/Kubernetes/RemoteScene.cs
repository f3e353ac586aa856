using System.Text.Json;
using System.Text.Json.Nodes;
using k8s.Models;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Pico.Model;

namespace Pico.Tests.Fixtures.Kubernetes;

/// <summary>
/// An API server in memory, and the admin port of one server that opens whatever the statuses name. It sends whole answers.
/// The cluster tests use real servers.
/// </summary>
internal sealed class RemoteScene : IAsyncDisposable
{
    public const string Endpoints = "/apis/pico.dev/v1alpha1/namespaces/pico/picoendpoints/";
    public const string Services = "/api/v1/namespaces/pico/services/";
    public const string Policies = "/apis/networking.k8s.io/v1/namespaces/pico/networkpolicies/";

    private static readonly TimeSpan BetweenLooks = TimeSpan.FromMilliseconds(100);

    private readonly WebApplication _admin;

    public RemoteScene()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        _admin = builder.Build();
        _admin.Run(StreamAsync);
    }

    public FakeApiServer Api { get; } = new();

    public string Range { get; set; } = "20000-29999";

    /// <summary>The option of the next leader.</summary>
    public string IpFamilyPolicy { get; set; } = "";

    /// <summary>The agents that every endpoint has.</summary>
    public PortAgent[] Agents { get; set; } = [];

    /// <summary>What the server knows of customers.</summary>
    public CustomerPresence[] Customers { get; set; } = [];

    /// <summary>What the server knows of workload clusters.</summary>
    public WorkloadClusterReport[] WorkloadClusters { get; set; } = [];

    /// <summary>True if the server has never read the records.</summary>
    public bool AwaitsCustomers { get; set; }

    public static PortAgent AgentAtPort(string agent, DateTimeOffset? tokenExpires = null) => new(agent, agent, DateTimeOffset.UnixEpoch, tokenExpires);

    public static PortStatus Port(string id, int port, string state, int upstreams, params PortAgent[] agents) => new()
    {
        Endpoint = id,
        Port = port,
        Address = "",
        Source = "PicoEndpoint",
        State = state,
        Protocol = "tcp",
        Connections = 0,
        Upstreams = upstreams,
        Agents = agents,
    };

    public async Task StartAsync()
    {
        await _admin.StartAsync(TestContext.Current.CancellationToken);
        PutServer("new", "app: pico, pico.dev/service-ports: 'true'");
    }

    public RunningLeader Lead(V1NetworkPolicyPeer[]? defaultFrom = null, TimeProvider? clock = null) => new(
        Api,
        new() { Remote = { ServerLabels = ["app=pico"], NetworkPolicy = "pico-server", DefaultFrom = defaultFrom ?? [], IpFamilyPolicy = IpFamilyPolicy } },
        clock);

    public void PutServer(string name, string labels) => Api.Put($"/api/v1/namespaces/pico/pods/{name}", Manifests.Parse($$"""
        metadata:
          labels: { {{labels}} }
        spec: {containers: [{name: server, ports: [{name: admin, containerPort: {{new Uri(_admin.Urls.First()).Port}} }]}]}
        status: {phase: Running, podIP: '127.0.0.1', conditions: [{type: Ready, status: 'True'}]}
        """));

    /// <summary>Creates a remote endpoint, or replaces its spec.</summary>
    public void Put(string name, string fields = "protocol: TCP, service: {port: 5432}")
    {
        var resource = Manifests.Parse($"spec: {{endpointId: {name}, remote: {{}}, {fields}}}");
        resource["status"] = Api.Get(Endpoints + name)?["status"]?.DeepClone();
        Api.Put(Endpoints + name, resource);
    }

    public int? TargetPort(string name) => (int?)Api.Get(Services + name)?["spec"]!["ports"]![0]!["targetPort"];

    /// <summary>Waits for a condition, written as "Type Status Reason", of the present spec. Gives the status.</summary>
    public async Task<JsonNode> UntilAsync(string name, string condition, string folder = Endpoints)
    {
        JsonNode? status = null;
        await Api.WaitAsync(
            api => api.Get(folder + name) is { } resource && (status = resource["status"]) is not null && $"{status["observedGeneration"]}" == $"{resource["metadata"]!["generation"]}"
                && status["conditions"]!.AsArray().Any(c => $"{c!["type"]} {c["status"]} {c["reason"]}" == condition),
            $"{name} is {condition}");
        return status!;
    }

    public async ValueTask DisposeAsync()
    {
        await _admin.DisposeAsync();
        Api.Dispose();
    }

    private async Task StreamAsync(HttpContext context)
    {
        for (var last = ""; !context.RequestAborted.IsCancellationRequested;)
        {
            var answer = JsonSerializer.Serialize(Answer(), PortChanges.Json);
            await context.Response.WriteAsync(answer == last ? ":\n\n" : $"event: status\ndata: {last = answer}\n\n", CancellationToken.None);
            await Task.Delay(BetweenLooks, PacedClock.Shared, CancellationToken.None);
        }
    }

    private PortChanges Answer()
    {
        var agents = Agents;
        return new(Range, [.. Api.Objects(Endpoints).Select(e =>
            Port((string)e["spec"]!["endpointId"]!, (int?)e["status"]?["targetPort"] ?? 0, "listening", agents.Length, agents))])
        {
            Customers = Customers,
            WorkloadClusters = WorkloadClusters,
            AwaitsCustomers = AwaitsCustomers,
        };
    }
}
