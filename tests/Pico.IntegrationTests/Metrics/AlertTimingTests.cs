namespace Pico.IntegrationTests.Metrics;

/// <summary>When the alerts fire with their real delays, by promtool.</summary>
public sealed class AlertTimingTests
{
    [Fact]
    public async Task FaultsOfAFleet_RaiseTheirAlerts_AndInnocentEventsDoNot()
    {
        var tests = Path.Combine(Repository.Root, "tests", "Pico.IntegrationTests", "Metrics", "alerts.test.yaml");

        await Alerts.TestAsync(tests);
    }

    // SiteMetricsTests shows that a server exports these series: the last item has no name in the other metrics.
    [Fact]
    public Task LastItem_OfAThousandClusters_RaisesItsAlert() => PassAsync($$"""
        - input_series:
        {{string.Join('\n', Enumerable.Range(1, 1000).Select(ConnectedStore))}}
            - {series: 'pico_tcp_failures_total{endpoint="other", cause="unreachable"}', values: 0x20}
            - {series: 'pico_endpoint_problem{endpoint="store-1000-db", workload_cluster="store-1000"}', values: 1x20}
          promql_expr_test:
            - expr: count by (alertname, endpoint, workload_cluster) (ALERTS{alertstate="firing", alertname!="PicoNoServer"})
              eval_time: 10m
              exp_samples: [{labels: '{alertname="PicoEndpointOffline", endpoint="store-1000-db", workload_cluster="store-1000"}', value: 1}]
        """);

    [Fact]
    public Task WorkloadCluster_AlertsIfOfflineOrInvalid_AlsoWhileServersAreReplaced() => PassAsync("""
        - input_series:
            - {series: 'pico_workload_cluster_state{instance="a", workload_cluster="lost", state="offline"}', values: 1x6 stale}
            - {series: 'pico_workload_cluster_state{instance="b", workload_cluster="lost", state="offline"}', values: _x6 1x10}
            - {series: 'pico_workload_cluster_state{workload_cluster="broken", state="invalid"}', values: 1x20}
            - {series: 'pico_workload_cluster_state{workload_cluster="closed", state="suspended"}', values: 1x20}
            - {series: 'pico_workload_cluster_state{workload_cluster="unused", state="pending"}', values: 1x20}
            - {series: 'pico_workload_cluster_state{workload_cluster="rebooted", state="offline"}', values: 1x8 stale}
            - {series: 'pico_workload_cluster_state{instance="a", workload_cluster="split", state="offline"}', values: 1x20}
            - {series: 'pico_workload_cluster_state{instance="b", workload_cluster="split", state="connected"}', values: 1x20}
          promql_expr_test:
            - expr: count by (alertname, workload_cluster) (ALERTS{alertstate="firing", workload_cluster!=""})
              eval_time: 5m
              exp_samples:
                - {labels: '{alertname="PicoWorkloadClusterOffline", workload_cluster="lost"}', value: 1}
                - {labels: '{alertname="PicoWorkloadClusterInvalid", workload_cluster="broken"}', value: 1}
        """);

    // At the end, the agents' tokens of an hour and of ten minutes have two minutes and 20 s left.
    [Fact]
    public Task AlertsOfAnExpiry_FireBeforeIt() => PassAsync("""
        - input_series:
            - {series: 'pico_certificate_remaining_seconds{port="proxy"}', values: 1209600-30x120}
            - {series: 'pico_certificate_remaining_seconds{port="ingress"}', values: 1209600-30x120}
            - {series: 'pico_certificate_warning_period_seconds{port="proxy"}', values: 1209600x120}
            - {series: 'pico_certificate_warning_period_seconds{port="ingress"}', values: 1209600x120}
            - {series: pico_controller_certificate_remaining_seconds, values: 259200-30x120}
            - {series: 'pico_expiring_credential_remaining_seconds{holder="acme", credential="secret"}', values: 259200-30x120}
            - {series: pico_agent_token_remaining_seconds, values: 3600-30x120}
            - {series: 'pico_agent_token_remaining_seconds{pod="ten-minutes"}', values: _x97 590-30x20}
          promql_expr_test:
            - expr: count by (alertname) (ALERTS{alertstate="firing", alertname!="PicoNoServer"})
              eval_time: 58m
              exp_samples:
                - {labels: '{alertname="PicoCertificateEnding"}', value: 2}
                - {labels: '{alertname="PicoWebhookCertificateExpires"}', value: 1}
                - {labels: '{alertname="PicoCredentialExpiring"}', value: 1}
                - {labels: '{alertname="PicoAgentTokenExpires"}', value: 2}
        """);

    // The kubelet renews a token at 80% of its lifetime, or up to 90 s later.
    [Fact]
    public Task AgentTokens_ThatAreRenewedInTime_RaiseNoAlert() => PassAsync("""
        - input_series:
            - {series: 'pico_agent_token_remaining_seconds{pod="hour"}', values: 3600-30x99 3600-30x99}
            - {series: 'pico_agent_token_remaining_seconds{pod="ten-minutes"}', values: 600-30x19 600-30x19 600-30x19 stale}
            - {series: 'pico_agent_token_remaining_seconds{pod="five-minutes"}', values: 290-30x8 290-30x8 290-30x8 stale}
          promql_expr_test:
            - expr: last_over_time(ALERTS{alertstate="firing", alertname="PicoAgentTokenExpires"}[2h])
              eval_time: 90m
              exp_samples: []
        """);

    private static string ConnectedStore(int number) =>
        $$"""    - {series: 'pico_workload_cluster_state{workload_cluster="store-{{number}}", state="connected"}', values: 1x20}""";

    private static async Task PassAsync(string test)
    {
        using var folder = new TempFolder();
        var file = folder.Write("tests.yaml", $"rule_files: ['{Alerts.File}']\nevaluation_interval: 30s\ntests:\n{test}\n  interval: 30s\n");

        await Alerts.TestAsync(file);
    }
}
