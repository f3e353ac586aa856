# Alertmanager's inhibition rules for alerts.yaml, so that one cause sends one notification: docs/monitoring.md#dashboards-and-alerts.
# The chart makes an AlertmanagerConfig of them (monitoring.alertmanagerConfig); without it, add them to Alertmanager's configuration.
# Targets are listed by name and cause, so that refused clients, certificates, lists and servers always get through. An empty cause is an alert without one.
# A warning never inhibits a critical alert. Alertmanager takes missing labels for equal, so each label that must be present has a matcher on both sides.
inhibit_rules:
  # The targets need no site's label, since endpoint="other" and the endpoints of a cluster's namespace rules have none.
  - source_matchers: ['alertname="PicoFleetOffline"']
    target_matchers: ['alertname=~"PicoCustomerOffline|PicoWorkloadClusterOffline|PicoAgentsLost|PicoRequestsForNobody"']
    equal: [namespace, cluster, job]
  - source_matchers: ['alertname="PicoFleetOffline"']
    target_matchers:
      - 'alertname=~"PicoEndpointDown|PicoEndpointErrors|PicoEndpointSlow|PicoConnectionsFail|PicoConnectionsCut"'
      - 'cause=~"|unreachable|agent_lost"'
    equal: [namespace, cluster, job]
  - source_matchers: ['alertname="PicoCustomerOffline"', 'customer=~".+"']
    target_matchers:
      - 'alertname=~"PicoEndpointErrors|PicoEndpointSlow|PicoConnectionsFail|PicoConnectionsCut"'
      - 'cause=~"|unreachable|agent_lost"'
      - 'customer=~".+"'
    equal: [namespace, cluster, job, customer]
  - source_matchers: ['alertname="PicoWorkloadClusterOffline"', 'workload_cluster=~".+"']
    target_matchers:
      - 'alertname=~"PicoEndpointErrors|PicoEndpointSlow|PicoConnectionsFail|PicoConnectionsCut"'
      - 'cause=~"|unreachable|agent_lost"'
      - 'workload_cluster=~".+"'
    equal: [namespace, cluster, job, workload_cluster]
  - source_matchers: ['alertname="PicoEndpointDown"', 'endpoint=~".+"']
    target_matchers: ['alertname="PicoEndpointErrors"', 'endpoint=~".+"']
    equal: [namespace, cluster, job, endpoint]
  # A customer that falls silent is offline only after upstream.resume-timeout, so these two fire before its own alert.
  - source_matchers: ['alertname="PicoConnectionsCut"', 'cause="agent_lost"', 'customer=~".+"']
    target_matchers: ['alertname="PicoConnectionsFail"', 'cause="unreachable"', 'customer=~".+"']
    equal: [namespace, cluster, job, customer, endpoint]
  - source_matchers: ['alertname="PicoNodeFailed"']
    target_matchers: ['alertname="PicoConnectionsCut"', 'cause="node_lost"']
    equal: [namespace, cluster, job]
