# Unit tests of the chart's alerts: promtool test rules alerts.test.yaml. Samples are 30 s apart, as in the chart's monitors.
rule_files: [../../../charts/pico/files/alerts.yaml]
evaluation_interval: 30s
tests:
  - name: The balancer is away from minute 10 to minute 25
    interval: 30s
    input_series:
      - {series: 'pico_customers{instance="a", state="connected"}', values: 8x19 0x29 8x40}
      - {series: 'pico_customers{instance="a", state="offline"}', values: 0x19 8x29 0x40}
      - {series: 'pico_customers{instance="b", state="connected"}', values: 8x19 0x29 8x40}
      - {series: 'pico_customers{instance="b", state="offline"}', values: 0x19 8x29 0x40}
    promql_expr_test:
      - {expr: &fleet 'count(ALERTS{alertname="PicoFleetOffline", alertstate="firing"}) or vector(0)', eval_time: 10m30s, exp_samples: &quiet [{value: 0}]}
      - {expr: *fleet, eval_time: 11m, exp_samples: &fires [{value: 1}]}
      - {expr: *fleet, eval_time: 34m, exp_samples: *fires}
      - {expr: *fleet, eval_time: 35m30s, exp_samples: *quiet}

  - name: All servers restart during the outage, and no longer know that the clusters of auth.issuers were connected
    interval: 30s
    input_series:
      - {series: 'pico_customers{instance="old", state="connected"}', values: 3x19 0x19 stale}
      - {series: 'pico_customers{instance="old", state="offline"}', values: 0x19 3x19 stale}
      - {series: 'pico_workload_cluster_state{instance="old", workload_cluster="a", state="connected"}', values: 1x19 stale}
      - {series: 'pico_workload_cluster_state{instance="old", workload_cluster="b", state="connected"}', values: 1x19 stale}
      - {series: 'pico_workload_cluster_state{instance="old", workload_cluster="a", state="offline"}', values: _x20 1x19 stale}
      - {series: 'pico_workload_cluster_state{instance="old", workload_cluster="b", state="offline"}', values: _x20 1x19 stale}
      - {series: 'pico_customers{instance="new", state="connected"}', values: _x50 0x70}
      - {series: 'pico_customers{instance="new", state="offline"}', values: _x50 3x70}
      - {series: 'pico_workload_cluster_state{instance="new", workload_cluster="a", state="pending"}', values: _x50 1x70}
      - {series: 'pico_workload_cluster_state{instance="new", workload_cluster="b", state="pending"}', values: _x50 1x70}
    promql_expr_test:
      - expr: min_over_time((count(ALERTS{alertname="PicoFleetOffline", alertstate="firing"}) or vector(0))[48m:30s])
        eval_time: 1h
        exp_samples: *fires

  - name: None of these is an outage of a fleet
    interval: 30s
    input_series:
      - {series: 'pico_customers{job="four sites", state="connected"}', values: 4x19 0x40}
      - {series: 'pico_customers{job="four sites", state="offline"}', values: 0x19 4x40}
      - {series: 'pico_customers{job="ten new sites", state="connected"}', values: 3x60}
      - {series: 'pico_customers{job="ten new sites", state="offline"}', values: 0x19 10x40}
      - {series: 'pico_customers{job="never connected", state="connected"}', values: 0x60}
      - {series: 'pico_customers{job="never connected", state="offline"}', values: 10x60}
      - {series: 'pico_customers{job="most are suspended", state="connected"}', values: 30x19 6x40}
      - {series: 'pico_customers{job="most are suspended", state="offline"}', values: 5x60}
      - {series: 'pico_customers{job="a short outage", state="connected"}', values: 20x19 0 0 20x40}
      - {series: 'pico_customers{job="a short outage", state="offline"}', values: 0x19 20 20 0x40}
      - {series: 'pico_customers{job="no scrapes", state="connected"}', values: 20x19 stale}
      - {series: 'pico_customers{job="no scrapes", state="offline"}', values: 6x19 stale}
      - {series: 'pico_customers{job="one server is cut off", instance="a", state="connected"}', values: 20x60}
      - {series: 'pico_customers{job="one server is cut off", instance="a", state="offline"}', values: 0x60}
      - {series: 'pico_customers{job="one server is cut off", instance="b", state="connected"}', values: 20x19 0x40}
      - {series: 'pico_customers{job="one server is cut off", instance="b", state="offline"}', values: 0x19 20x40}
    promql_expr_test:
      - {expr: 'last_over_time(ALERTS{alertname="PicoFleetOffline", alertstate="firing"}[1h])', eval_time: 30m, exp_samples: []}

  - name: An endpoint is offline after ten minutes, and stays so while its tunnel moves to another server
    interval: 30s
    input_series:
      - {series: 'pico_endpoint_problem{instance="a", endpoint="store-db", workload_cluster="store"}', values: 1x24 stale}
      - {series: 'pico_endpoint_problem{instance="b", endpoint="store-db", workload_cluster="store"}', values: _x27 1x20}
      - {series: 'pico_endpoint_problem{instance="a", endpoint="acme-db", customer="acme"}', values: 1x30}
      - {series: 'pico_endpoint_problem{instance="b", endpoint="acme-db", customer="acme"}', values: 1x30}
      - {series: 'pico_endpoint_problem{instance="a", endpoint="acme-web", customer="acme"}', values: 1x19 stale}
    promql_expr_test:
      - {expr: &firing 'sum without (__name__, alertstate, severity) (ALERTS{alertstate="firing", alertname!="PicoNoServer"})', eval_time: 9m30s, exp_samples: []}
      - expr: *firing
        eval_time: 10m
        exp_samples: &offline
          - {labels: '{alertname="PicoEndpointOffline", endpoint="store-db", workload_cluster="store"}', value: 1}
          - {labels: '{alertname="PicoEndpointOffline", endpoint="acme-db", customer="acme"}', value: 1}
      - {expr: *firing, eval_time: 14m, exp_samples: *offline}

  - name: Alerts about an endpoint have its site's label, and fire without one
    interval: 30s
    input_series:
      - {series: 'pico_requests_total{endpoint="store-web", workload_cluster="store", status="502"}', values: 0+9x30}
      - {series: 'pico_requests_total{endpoint="other", status="502"}', values: 0+9x30}
      - {series: 'pico_request_time_to_head_seconds_bucket{endpoint="acme-web", customer="acme", le="5"}', values: 0+9x30}
      - {series: 'pico_request_time_to_head_seconds_bucket{endpoint="acme-web", customer="acme", le="+Inf"}', values: 0+9x30}
      - {series: 'pico_tcp_failures_total{endpoint="store-db", workload_cluster="store", cause="unreachable"}', values: 0+9x30}
      - {series: 'pico_tcp_connections_total{endpoint="store-db", workload_cluster="store"}', values: 0+9x30}
      - {series: 'pico_tcp_cuts_total{endpoint="store-db", workload_cluster="store", cause="agent_lost"}', values: 0x15 1x15}
      - {series: 'pico_endpoint_upstreams{endpoint="acme-db", customer="acme", state="open"}', values: 0x30}
      - {series: 'pico_endpoint_upstreams{endpoint="acme-db", customer="acme", state="ejected"}', values: 2x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="PicoEndpointDown", endpoint="store-web", workload_cluster="store"}', value: 1}
          - {labels: '{alertname="PicoEndpointErrors", endpoint="store-web", workload_cluster="store"}', value: 1}
          - {labels: '{alertname="PicoEndpointDown", endpoint="other"}', value: 1}
          - {labels: '{alertname="PicoEndpointErrors", endpoint="other"}', value: 1}
          - {labels: '{alertname="PicoEndpointSlow", endpoint="acme-web", customer="acme"}', value: 1}
          - {labels: '{alertname="PicoConnectionsFail", endpoint="store-db", workload_cluster="store", cause="unreachable"}', value: 1}
          - {labels: '{alertname="PicoConnectionsCut", endpoint="store-db", workload_cluster="store", cause="agent_lost"}', value: 1}
          - {labels: '{alertname="PicoEndpointUnavailable", endpoint="acme-db", customer="acme"}', value: 1}

  - name: An agent that does not respond is no fault of its service, and hides none behind another agent
    interval: 30s
    input_series:
      - {series: 'pico_endpoint_upstreams{endpoint="web", state="open"}', values: 0x10}
      - {series: 'pico_endpoint_upstreams{endpoint="web", state="ejected"}', values: 2x10}
      - {series: 'pico_endpoint_unresponsive_upstreams{endpoint="web"}', values: 2x10}
      - {series: 'pico_endpoint_upstreams{endpoint="dead", state="open"}', values: 0x10}
      - {series: 'pico_endpoint_upstreams{endpoint="dead", state="ejected"}', values: 2x10}
      - {series: 'pico_endpoint_unresponsive_upstreams{endpoint="dead"}', values: 1x10}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: [{labels: '{alertname="PicoEndpointUnavailable", endpoint="dead"}', value: 1}]}

  # 65 s without a service, and 100 s in which nobody asks for it, are up to six samples.
  - name: An outage of a service that has ended raises no alert, and one that lasts does
    interval: 30s
    input_series:
      - {series: 'pico_endpoint_upstreams{endpoint="brief", state="open"}', values: 2 0x5 2x10}
      - {series: 'pico_endpoint_upstreams{endpoint="brief", state="ejected"}', values: 0 2x5 0x10}
      - {series: 'pico_endpoint_upstreams{endpoint="lasting", state="open"}', values: 2 0x16}
      - {series: 'pico_endpoint_upstreams{endpoint="lasting", state="ejected"}', values: 0 2x16}
    promql_expr_test:
      - {expr: *firing, eval_time: 3m, exp_samples: []}
      - {expr: *firing, eval_time: 3m30s, exp_samples: [{labels: '{alertname="PicoEndpointUnavailable", endpoint="lasting"}', value: 1}]}

  - name: A refused renewal is one alert after two minutes, also while servers are replaced, and none if it is mended sooner
    interval: 30s
    input_series:
      - {series: 'pico_workload_cluster_renewal_refused{instance="a", workload_cluster="store"}', values: 1x2 stale}
      - {series: 'pico_workload_cluster_renewal_refused{instance="b", workload_cluster="store"}', values: _x2 1x8 stale}
      - {series: 'pico_workload_cluster_renewal_refused{instance="a", workload_cluster="mended"}', values: 1x3 stale}
    promql_expr_test:
      - {expr: *firing, eval_time: 1m30s, exp_samples: []}
      - {expr: *firing, eval_time: 2m, exp_samples: [{labels: '{alertname="PicoRenewalRefused", workload_cluster="store"}', value: 1}]}
      - {expr: *firing, eval_time: 6m, exp_samples: []}

  - name: A CA's last days raise a warning that names it, and its expiry raises nothing
    interval: 30s
    input_series:
      - {series: 'pico_certificate_remaining_seconds{port="upstream"}', values: 31536000-30x40}
      - {series: 'pico_certificate_remaining_seconds{port="upstream-ca"}', values: 901-30x30 stale}
      - {series: 'pico_certificate_warning_period_seconds{port="upstream"}', values: 1209600x40}
      - {series: 'pico_certificate_warning_period_seconds{port="upstream-ca"}', values: 1209600x30 stale}
    promql_expr_test:
      - {expr: *firing, eval_time: 15m, exp_samples: [{labels: '{alertname="PicoCertificateEnding", port="upstream-ca"}', value: 1}]}
      - {expr: *firing, eval_time: 18m, exp_samples: []}

  - name: A certificate of six days raises a warning in its last day, and not before
    interval: 30s
    input_series:
      - {series: 'pico_certificate_remaining_seconds{port="proxy"}', values: 87599-30x100}
      - {series: 'pico_certificate_remaining_seconds{port="ingress"}', values: 87599-30x100}
      - {series: 'pico_certificate_warning_period_seconds{port="proxy"}', values: 86400x100}
      - {series: 'pico_certificate_warning_period_seconds{port="ingress"}', values: 86400x100}
    promql_expr_test:
      - {expr: *firing, eval_time: 29m, exp_samples: []}
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="PicoCertificateEnding", port="proxy"}', value: 1}
          - {labels: '{alertname="PicoCertificateEnding", port="ingress"}', value: 1}

  - name: Controllers that are gone raise nothing while another is scraped, but one that cannot lead does
    interval: 30s
    input_series:
      - {series: 'pico_controller_leader{namespace="uninstalled", job="a"}', values: 1x9 stale}
      - {series: 'pico_controller_leader{cluster="switched-off", namespace="pico", job="a"}', values: 1x9 stale}
      - {series: 'pico_controller_leader{namespace="pico", job="a"}', values: 1x9 stale}
      - {series: 'pico_controller_leader{cluster="new-label", namespace="pico", job="b"}', values: _x12 1x120}
      - {series: 'pico_controller_leader{namespace="stuck", job="a"}', values: 0x120}
    promql_expr_test:
      - {expr: *firing, eval_time: 1h, exp_samples: [{labels: '{alertname="PicoControllerNoLeader", namespace="stuck", job="a"}', value: 1}]}

  - name: Controllers that are gone have no leader if no other is scraped
    interval: 30s
    input_series:
      - {series: 'pico_controller_leader{namespace="gone", job="a"}', values: 1x9 stale}
      - {series: 'pico_node_info{namespace="without", job="a"}', values: 1x120}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m, exp_samples: []}
      - {expr: *firing, eval_time: 1h, exp_samples: [{labels: '{alertname="PicoControllerNoLeader", namespace="gone", job="a"}', value: 1}]}

  - name: A leader that cannot read the cluster for ten minutes raises an alert, but a slow start does not
    interval: 30s
    input_series:
      - {series: 'pico_controller_problems{namespace="stuck", job="a", kind="cache_not_synced"}', values: 1x30}
      - {series: 'pico_controller_problems{namespace="slow", job="a", kind="cache_not_synced"}', values: 1x10 0x20}
    promql_expr_test:
      - {expr: &problems 'count by (namespace, kind) (ALERTS{alertname="PicoControllerProblem", alertstate="firing"})', eval_time: 9m30s, exp_samples: []}
      - {expr: *problems, eval_time: 10m, exp_samples: [{labels: '{namespace="stuck", kind="cache_not_synced"}', value: 1}]}

  - name: A crash is one alert, which names the server if the scrapes show it
    interval: 30s
    input_series:
      - {series: 'pico_node_start_time_seconds{job="restarted", instance="a"}', values: 1x9 stale 330x50}
      - {series: 'pico_node_start_time_seconds{job="restarted", instance="b"}', values: 1x60}
      - {series: 'pico_events_total{job="restarted", instance="b", kind="node_failed"}', values: 0x8 1x50}
      - {series: 'pico_events_total{job="restarted", instance="c", kind="node_failed"}', values: 0x9 1x50}
      - {series: 'pico_node_start_time_seconds{job="gone", instance="a"}', values: 1x9 stale}
      - {series: 'pico_events_total{job="gone", instance="b", kind="node_failed"}', values: 0x8 1x50}
      - {series: 'pico_events_total{job="gone", instance="c", kind="node_failed"}', values: 0x9 1x50}
      - {series: 'pico_node_start_time_seconds{job="cut off", instance="a"}', values: 1x60}
      - {series: 'pico_events_total{job="cut off", instance="b", kind="node_failed"}', values: 0x8 1x50}
      - {series: 'pico_events_total{job="cut off", instance="c", kind="node_failed"}', values: 0x9 1x50}
      - {series: 'pico_node_start_time_seconds{job="rolled", instance="a"}', values: 1x9 stale}
      - {series: 'pico_events_total{job="rolled", instance="b", kind="node_left"}', values: 0x9 1x50}
      - {series: 'pico_events_total{job="rolled", instance="b", kind="node_failed"}', values: 0x60}
    promql_expr_test:
      - expr: count by (job, instance) (last_over_time(ALERTS{alertname="PicoNodeFailed"}[1h]))
        eval_time: 30m
        exp_samples:
          - {labels: '{job="restarted", instance="a"}', value: 1}
          - {labels: '{job="gone", instance="a"}', value: 1}
          - {labels: '{job="cut off"}', value: 1}

  - name: Packets for a failed server whose address is reused raise no alert
    interval: 30s
    input_series:
      - {series: 'pico_gossip_dropped_total{reason="other_life"}', values: 0+30x24}
      - {series: 'pico_gossip_dropped_total{reason="unknown_key"}', values: 0+30x24}
    promql_expr_test:
      - {expr: *firing, eval_time: 12m, exp_samples: [{labels: '{alertname="PicoGossipDropped", reason="unknown_key"}', value: 1}]}

  - name: Two installations that differ only by the label cluster are judged apart
    interval: 30s
    input_series:
      - {series: 'pico_node_info{cluster="east", instance="a"}', values: 1x20}
      - {series: 'pico_node_info{cluster="west", instance="a"}', values: 1x20}
      - {series: 'pico_cluster_peers{cluster="east", instance="a"}', values: 0x20}
      - {series: 'pico_cluster_peers{cluster="west", instance="a"}', values: 0x20}
      - {series: 'pico_list_digest{cluster="east", instance="a", list="customers"}', values: 1x20}
      - {series: 'pico_list_digest{cluster="west", instance="a", list="customers"}', values: 2x20}
      - {series: 'pico_customers{cluster="east", instance="a", state="offline"}', values: 1x20}
      - {series: 'pico_customers{cluster="west", instance="a", state="offline"}', values: 0x20}
      - {series: 'pico_customer_offline{cluster="east", instance="a", customer="acme"}', values: 1x20}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: [{labels: '{alertname="PicoCustomerOffline", cluster="east", customer="acme"}', value: 1}]}
