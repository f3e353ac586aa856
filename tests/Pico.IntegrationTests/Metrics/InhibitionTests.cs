using System.Text.Json.Nodes;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Metrics;

/// <summary>Which alerts a real Alertmanager lets through with the chart's inhibition rules. An alert is written as its name and its labels.</summary>
public sealed class InhibitionTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public Task FleetOutage_InhibitsItsConsequences_AndNothingElse() => AssertAsync(
        delivered:
        [
            "PicoFleetOffline",
            "PicoCertificateEnded port=upstream",
            "PicoConnectionsFail endpoint=acme-db customer=acme cause=not_admitted",
            "PicoConnectionsFail endpoint=unknown cause=unknown_endpoint",
            "PicoEndpointOffline endpoint=bolt-db customer=bolt",
            "PicoListsDiffer list=customers",
            "PicoNodeFailed pod=pico-0",
            "PicoEndpointDown endpoint=web namespace=edge",
            "PicoEndpointDown endpoint=web cluster=west",
        ],
        inhibited:
        [
            "PicoAgentsLost",
            "PicoRequestsForNobody",
            "PicoCustomerOffline customer=acme",
            "PicoWorkloadClusterOffline workload_cluster=store",
            "PicoEndpointDown endpoint=store-web workload_cluster=store",
            "PicoEndpointDown endpoint=other",
            "PicoEndpointSlow endpoint=other",
            "PicoConnectionsFail endpoint=other cause=unreachable",
            "PicoConnectionsCut endpoint=other cause=agent_lost",
        ]);

    [Fact]
    public Task OfflineSite_InhibitsOnlyWarningsAboutItsOwnEndpoints() => AssertAsync(
        delivered:
        [
            "PicoCustomerOffline customer=acme",
            "PicoWorkloadClusterOffline workload_cluster=store",
            "PicoEndpointDown endpoint=acme-api customer=acme",
            "PicoEndpointOffline endpoint=acme-db customer=acme",
            "PicoConnectionsFail endpoint=store-db workload_cluster=store cause=not_admitted",
            "PicoEndpointErrors endpoint=bolt-web customer=bolt",
            "PicoEndpointErrors endpoint=acme-shop workload_cluster=acme",
            "PicoEndpointErrors endpoint=store-wiki customer=store",
            "PicoEndpointErrors endpoint=orders",
        ],
        inhibited:
        [
            "PicoEndpointErrors endpoint=acme-web customer=acme",
            "PicoConnectionsCut endpoint=acme-db customer=acme cause=agent_lost",
            "PicoEndpointSlow endpoint=store-web workload_cluster=store",
            "PicoConnectionsFail endpoint=store-db workload_cluster=store cause=unreachable",
        ]);

    [Fact]
    public Task CrashOrDeadEndpoint_InhibitsOnlyWhatItCauses() => AssertAsync(
        delivered:
        [
            "PicoNodeFailed pod=pico-0",
            "PicoEndpointDown endpoint=web",
            "PicoEndpointErrors endpoint=api",
            "PicoConnectionsCut endpoint=acme-db customer=acme cause=agent_lost",
            "PicoConnectionsFail endpoint=acme-cache customer=acme cause=unreachable",
        ],
        inhibited:
        [
            "PicoConnectionsCut endpoint=db cause=node_lost",
            "PicoEndpointErrors endpoint=web",
            "PicoConnectionsFail endpoint=acme-db customer=acme cause=unreachable",
        ]);

    private static JsonObject Parse(string alert)
    {
        var words = alert.Split(' ');
        Assert.Contains(words[0], Alerts.Names);
        var labels = new JsonObject { ["alertname"] = words[0], ["namespace"] = "pico", ["job"] = "pico/pico-server" };
        foreach (var label in words[1..].Select(word => word.Split('=')))
            labels[label[0]] = label[1];
        return new() { ["labels"] = labels, ["annotations"] = new JsonObject { ["text"] = alert } };
    }

    private static async Task AssertAsync(string[] delivered, string[] inhibited)
    {
        using var folder = new TempFolder();
        var rules = await File.ReadAllTextAsync(Path.Combine(Path.GetDirectoryName(Alerts.File)!, "inhibition.yaml"), Stop);
        var configuration = folder.Write("alertmanager.yaml", $"route: {{receiver: none}}\nreceivers: [{{name: none}}]\n{rules}");
        var address = new Uri($"http://127.0.0.1:{Ports.Free()}/");
        await using var alertmanager = BackgroundProcess.Start(
            Tool.Alertmanager.Require(),
            ["--config.file", configuration, "--storage.path", folder.File("data"), "--web.listen-address", address.Authority, "--cluster.listen-address="]);
        await alertmanager.WaitUntilAsync("Alertmanager is ready", token => Readiness.IsOkAsync(new(address, "/-/ready"), token));
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = address };

        using var response = await http.PostAsJsonAsync("api/v2/alerts", delivered.Concat(inhibited).Select(Parse), Stop);

        response.EnsureSuccessStatusCode();
        string[] active = [];
        await Eventually.TrueAsync("the inhibition applies", BackgroundProcess.StartPatience, async _ =>
        {
            var alerts = await http.GetFromJsonAsync<JsonArray>("api/v2/alerts?inhibited=false", Stop);
            active = [.. alerts!.Select(alert => $"{alert!["annotations"]!["text"]}")];
            return !active.Intersect(inhibited).Any();
        });
        Assert.Equal(delivered.Order(), active.Order());
    }
}
