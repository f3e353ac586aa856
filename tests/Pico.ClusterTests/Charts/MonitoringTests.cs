using System.Text.Json.Nodes;
using Pico.Configuration.Loading;

namespace Pico.ClusterTests.Charts;

/// <summary>Dashboards and alerts are in the release as they are in the chart's files, and only if they are asked for.</summary>
public sealed class MonitoringTests
{
    [Fact]
    public async Task Alerts_ThatAreAskedFor_AreThoseOfTheFile_WithWholeLinks()
    {
        var rendering = await Helm.RenderAsync(ValueSets.Everything, ValueSets.Kubernetes[^1]);

        var rule = Assert.Single(rendering.Of("PrometheusRule"));
        Assert.Equal("prometheus", rule.Labels["release"]);
        var rules = rule.Spec["groups"]![0]!["rules"]!.AsArray();
        var file = ReadFile("alerts.yaml")["groups"]![0]!["rules"]!.AsArray();
        Assert.Equal(file.Select(r => (string)r!["expr"]!), rules.Select(r => (string)r!["expr"]!));
        Assert.All(AlertsOf(rendering), alert =>
            Assert.Equal($"https://docs.example.com/pico/runbook.md#{alert.Key.ToLowerInvariant()}", (string?)alert.Value["annotations"]!["runbook_url"]));
    }

    [Theory]
    [InlineData("", null)]
    [InlineData("https://docs.example.com/pico/runbook.html", "https://docs.example.com/pico/runbook.html#piconoserver")]
    public async Task RunbookLink_LeadsToTheGivenPage_OrIsLeftOut(string runbookBase, string? link)
    {
        var rendering = await Helm.RenderWithAsync($"monitoring: {{prometheusRule: {{enabled: true, runbookBase: '{runbookBase}'}}}}");

        Assert.Equal(link, (string?)AlertsOf(rendering)["PicoNoServer"]["annotations"]!["runbook_url"]);
    }

    [Fact]
    public async Task DisabledAlert_IsTheOnlyOneLeftOut()
    {
        var all = AlertsOf(await Helm.RenderAsync(ValueSets.Everything, ValueSets.Kubernetes[^1]));

        var kept = AlertsOf(await Helm.RenderWithAsync("monitoring: {prometheusRule: {enabled: true, disabled: [PicoFleetOffline]}}"));

        Assert.Equal(["PicoFleetOffline"], all.Keys.Except(kept.Keys));
    }

    [Fact]
    public async Task DisabledAlert_ThatDoesNotExist_IsRefused()
    {
        var result = await Helm.TryAsync("monitoring: {prometheusRule: {enabled: true, disabled: [PicoFleetDown]}}");

        Assert.Contains("monitoring.prometheusRule.disabled: there is no alert \"PicoFleetDown\"", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Release_WhoseControllerWasRemoved_DoesNotMissIt()
    {
        var rendering = await Helm.RenderWithAsync("{controller: {enabled: false}, monitoring: {prometheusRule: {enabled: true}}}");

        Assert.EndsWith("(pico_controller_leader) == 0", (string?)AlertsOf(rendering)["PicoControllerNoLeader"]["expr"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task AlertmanagerConfig_HasTheRulesOfTheFile()
    {
        var rendering = await Helm.RenderAsync(ValueSets.Everything, ValueSets.Kubernetes[^1]);

        var config = Assert.Single(rendering.Of("AlertmanagerConfig"));
        Assert.Equal("prometheus", config.Labels["release"]);
        Assert.Equal(
            ReadFile("inhibition.yaml")["inhibit_rules"]!.AsArray()
                .Select(rule => $"{Join(rule!["source_matchers"])} > {Join(rule["target_matchers"])} = {Join(rule["equal"])}"),
            config.Spec["inhibitRules"]!.AsArray().Select(rule => $"{Join(rule!["sourceMatch"])} > {Join(rule["targetMatch"])} = {Join(rule["equal"])}"));

        static string Join(JsonNode? list) => string.Join(
            ", ", list!.AsArray().Select(item => item is JsonObject ? $"{item["name"]}{item["matchType"]}\"{item["value"]}\"" : $"{item}"));
    }

    [Fact]
    public async Task Dashboards_ThatAreAskedFor_AreThoseOfTheFiles_WhereGrafanaLooks()
    {
        var rendering = await Helm.RenderAsync(ValueSets.Everything, ValueSets.Kubernetes[^1]);

        var maps = rendering.Of("ConfigMap").Where(m => m.Labels.GetValueOrDefault("grafana_dashboard") == "1").ToArray();
        Assert.Equal(
            Directory.GetFiles(Path.Combine(Helm.Chart, "files", "dashboards")).Select(f => "pico-" + Path.GetFileName(f)).Order(),
            maps.SelectMany(m => m.Json["data"]!.AsObject().Select(d => d.Key)).Order());
        foreach (var (name, content) in maps.SelectMany(m => m.Json["data"]!.AsObject()))
        {
            var file = await File.ReadAllTextAsync(Path.Combine(Helm.Chart, "files", "dashboards", name["pico-".Length..]), TestContext.Current.CancellationToken);
            Assert.True(JsonNode.DeepEquals(JsonNode.Parse(file), JsonNode.Parse((string)content!)), name);
        }
    }

    [Fact]
    public async Task DashboardsAndAlerts_ThatNobodyAsksFor_AreNotThere()
    {
        var rendering = await Helm.RenderAsync(ValueSets.Default, ValueSets.Kubernetes[^1]);

        Assert.Empty(rendering.Of("PrometheusRule"));
        Assert.Empty(rendering.Of("AlertmanagerConfig"));
        Assert.DoesNotContain(rendering.Of("ConfigMap"), m => m.Name.Contains("dashboard", StringComparison.Ordinal));
    }

    [Fact]
    public async Task ServiceMonitor_FindsServersThatLinger_AndNamesThemAfterTheAdminService()
    {
        var rendering = await Helm.RenderWithAsync("monitoring: {serviceMonitor: {enabled: true, relabelings: [{targetLabel: team, replacement: edge}]}}");

        var monitor = rendering.Get("ServiceMonitor", "pico-server").Spec;
        var service = Assert.Single(rendering.Of("Service"), s => KubeObject.Selects(SelectorTests.Labels(monitor["selector"]), s.Labels));
        Assert.True((bool?)service.Spec["publishNotReadyAddresses"]);
        Assert.Null(rendering.Get("Service", "pico-admin").Spec["publishNotReadyAddresses"]);
        Assert.Equal(
            ["job=pico-admin", "service=pico-admin", "team=edge"],
            monitor["endpoints"]![0]!["relabelings"]!.AsArray().Select(rule => $"{rule!["targetLabel"]}={rule["replacement"]}"));
    }

    private static Dictionary<string, JsonNode> AlertsOf(Rendering rendering) =>
        Assert.Single(rendering.Of("PrometheusRule")).Spec["groups"]![0]!["rules"]!.AsArray()
            .Where(rule => rule!["alert"] is not null)
            .ToDictionary(rule => $"{rule!["alert"]}", rule => rule!);

    private static JsonNode ReadFile(string name) =>
        JsonNode.Parse(YamlDocuments.Read(File.ReadAllText(Path.Combine(Helm.Chart, "files", name))).Single().Value.GetRawText())!;
}
