using System.Text.RegularExpressions;

namespace Pico.IntegrationTests.Metrics;

/// <summary>An AlertmanagerConfig routes only the alerts whose <c>namespace</c> label names its own namespace.</summary>
public sealed class AlertNamespaceTests
{
    // "unless on ()" only filters, and keeps the labels of its left side.
    [Fact]
    public void Aggregations_KeepNamespaceAndCluster() =>
        Assert.DoesNotMatch(@"\b(by|on) \((?!namespace, cluster\b)(?!(?<=unless on \()\))", File.ReadAllText(Alerts.File));

    [Fact]
    public async Task RenderedAlerts_HaveTheNamespaceOfTheirSeries_OrElseThatOfTheRelease()
    {
        using var folder = new TempFolder();
        var helm = new Command(
            new("helm", "helm"), "template", "pico", Path.Combine(Repository.Root, "charts", "pico"), "--namespace=pico",
            "--set=monitoring.prometheusRule.enabled=true", "--show-only=templates/alerts.yaml");
        var rules = (await helm.RunAsync()).Succeeded().Text.Split("\nspec:\n")[1];
        Assert.Equal(Alerts.Names.Count, Regex.Count(rules, @"labels:\s+namespace: "));
        folder.Write("rules.yaml", rules);
        var tests = folder.Write("tests.yaml", """
            rule_files: [rules.yaml]
            tests:
              - interval: 1m
                input_series:
                  - {series: 'pico_agent_tunnels{namespace="shop", job="agents"}', values: 0+0x10}
                  - {series: 'pico_controller_leader{namespace="edge", job="controller"}', values: 0+0x10}
                  - {series: 'pico_controller_leader{namespace="pico", job="controller"}', values: 1+0x10}
                  - {series: 'pico_list_broken{job="static"}', values: 1+0x10}
                promql_expr_test:
                  - expr: &firing count by (alertname, namespace) (ALERTS{alertstate="firing"})
                    eval_time: 10m
                    exp_samples:
                      - {labels: '{alertname="PicoAgentNotConnected", namespace="shop"}', value: 1}
                      - {labels: '{alertname="PicoControllerNoLeader", namespace="edge"}', value: 1}
                      - {labels: '{alertname="PicoListBroken", namespace="pico"}', value: 1}
                      - {labels: '{alertname="PicoNoServer", namespace="pico"}', value: 1}
              # Two releases have the same job name, and only one of them is split.
              - interval: 1m
                input_series:
                  - {series: 'pico_node_info{namespace="pico", job="pico-admin", instance="a"}', values: 1+0x10}
                  - {series: 'pico_cluster_peers{namespace="pico", job="pico-admin", instance="a"}', values: 0+0x10}
                  - {series: 'pico_node_info{namespace="edge", job="pico-admin", instance="b"}', values: 1+0x10}
                  - {series: 'pico_node_info{namespace="edge", job="pico-admin", instance="c"}', values: 1+0x10}
                  - {series: 'pico_cluster_peers{namespace="edge", job="pico-admin", instance="b"}', values: 0+0x10}
                promql_expr_test:
                  - expr: *firing
                    eval_time: 10m
                    exp_samples:
                      - {labels: '{alertname="PicoClusterSplit", namespace="edge"}', value: 1}
            """);

        await Alerts.TestAsync(tests);
    }
}
