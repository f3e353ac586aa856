# Alerts of Prometheus: docs/observability.md#dashboards-and-alerts. The chart makes a PrometheusRule of them (monitoring.prometheusRule); without it, name this file in rule_files.
# runbook_url is relative to the documentation's folder; the chart puts monitoring.prometheusRule.runbookBase before it.
groups:
  - name: pico
    rules:
      - alert: PicoNoServer
        expr: >-
          absent(pico_node_info)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'No server of Pico is scraped'
          description: 'No server answers Prometheus. Whether requests work is not known.'
          runbook_url: 'runbook.md#piconoserver'
      - alert: PicoNodeNotReady
        expr: >-
          pico_node_ready == 0 and pico_node_draining == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A node runs and is not ready'
          description: 'The node is left out by load balancers, the others do its work.'
          runbook_url: 'runbook.md#piconodenotready'
      - alert: PicoNodeDrainsLong
        expr: >-
          pico_node_draining == 1 unless pico_node_lingering_sessions > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'A node drains for long'
          description: 'A node takes nothing new and does not end.'
          runbook_url: 'runbook.md#piconodedrainslong'
      - alert: PicoNodeFailed
        expr: >-
          increase(pico_events_total{kind="node_failed"}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: 'A node has failed'
          description: 'A node stopped answering and was taken out. Requests under way through it were cut; agents reconnect to others within seconds.'
          runbook_url: 'runbook.md#piconodefailed'
      - alert: PicoClusterSplit
        expr: >-
          count by (job) (pico_node_info) - 1 > on (job) min by (job) (pico_cluster_peers)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'Nodes do not see all of the others'
          description: 'Requests that reach one part of the cluster do not find endpoints of the other: 502 `no_available_upstreams`, by turns.'
          runbook_url: 'runbook.md#picoclustersplit'
      - alert: PicoGossipDropped
        expr: >-
          sum by (job, reason) (rate(pico_gossip_dropped_total[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Packets of gossip are thrown away ({{ $labels.reason }})'
          description: 'A node gets packets on its gossip port that it cannot use.'
          runbook_url: 'runbook.md#picogossipdropped'
      - alert: PicoCustomerOffline
        expr: >-
          count by (job, customer) (pico_customer_offline) == on (job) group_left count by (job) (pico_customers{state="offline"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The customer {{ $labels.customer }} is offline'
          description: 'No agent serves any endpoint of its record. `pico status customer {{ $labels.customer }}` says since when and why.'
          runbook_url: 'runbook.md#picocustomeroffline'
      - alert: PicoAgentCloned
        expr: >-
          max by (job) (pico_customers_warned{cause="cloned_agent"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Two agents use one secret and one name at different addresses'
          description: 'Both get requests. `pico status customers --cause cloned_agent` names the customer.'
          runbook_url: 'runbook.md#picoagentcloned'
      - alert: PicoCertificateEnding
        expr: >-
          min by (job, port) (pico_certificate_remaining_seconds{port!="ingress"}) < 1209600 > 0
          or max by (job, port) (pico_certificate_remaining_seconds{port="ingress"}) < 1209600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'A certificate ({{ $labels.port }}) ends within 14 days'
          description: 'When it has ended, new connections fail.'
          runbook_url: 'runbook.md#picocertificateending'
      - alert: PicoCertificateEnded
        expr: >-
          min by (job, port) (pico_certificate_remaining_seconds{port!="ingress"}) <= 0
          or max by (job, port) (pico_certificate_remaining_seconds{port="ingress"}) <= 0
          and on (job) sum by (job) (pico_tunnels) < 0.9 * sum by (job) (pico_tunnels offset 1h)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'A certificate ({{ $labels.port }}) has ended'
          description: 'New connections fail. An agent that loses its connection stays out.'
          runbook_url: 'runbook.md#picocertificateended'
      - alert: PicoListBroken
        expr: >-
          max by (job, list) (pico_list_broken) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A node cannot put all of {{ $labels.list }} in force'
          description: 'Somebody may have no access who should, or keep access who should not. `pico status` names the node and the mistake.'
          runbook_url: 'runbook.md#picolistbroken'
      - alert: PicoListsDiffer
        expr: >-
          min by (job, list) (pico_list_digest) != max by (job, list) (pico_list_digest)
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: 'The nodes have different versions of {{ $labels.list }}'
          description: 'A withdrawal of access may not hold at every node. `pico status` names the nodes.'
          runbook_url: 'runbook.md#picolistsdiffer'
      - alert: PicoEndpointDown
        expr: >-
          sum by (job, endpoint) (rate(pico_requests_total{endpoint!="", status=~"5.."}[5m])) / sum by (job, endpoint) (rate(pico_requests_total{endpoint!=""}[5m])) > 0.5
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'Most requests to {{ $labels.endpoint }} fail'
          description: 'More than half of the requests to the endpoint are answered with 500 and above.'
          runbook_url: 'runbook.md#picoendpointdown'
      - alert: PicoEndpointErrors
        expr: >-
          sum by (job, endpoint) (rate(pico_requests_total{endpoint!="", status=~"5.."}[5m])) / sum by (job, endpoint) (rate(pico_requests_total{endpoint!=""}[5m])) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'More than 5 % of the requests to {{ $labels.endpoint }} fail'
          description: 'Some requests to the endpoint are answered with 500 and above.'
          runbook_url: 'runbook.md#picoendpointerrors'
      - alert: PicoEndpointUnavailable
        expr: >-
          max by (job, endpoint) (pico_endpoint_upstreams{state="open"}) == 0 and on (job, endpoint) max by (job, endpoint) (pico_endpoint_upstreams{state="ejected"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'All upstreams of {{ $labels.endpoint }} are left out'
          description: 'Agents serve the endpoint, and none of them gets through to its service: 502 `upstream_unreachable`.'
          runbook_url: 'runbook.md#picoendpointunavailable'
      - alert: PicoEndpointSlow
        expr: >-
          histogram_quantile(0.99, sum by (job, endpoint, le) (rate(pico_request_time_to_head_seconds_bucket{endpoint!=""}[5m]))) > 2.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The slowest percent of the requests to {{ $labels.endpoint }} waits more than 2.5 s for an answer to begin'
          description: 'Clients wait.'
          runbook_url: 'runbook.md#picoendpointslow'
      - alert: PicoRequestsForNobody
        expr: >-
          sum by (job) (rate(pico_requests_total{error="no_available_upstreams"}[5m])) / sum by (job) (rate(pico_requests_total[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'More than 10 % of all requests name an endpoint that nobody serves'
          description: 'Clients get 502 `no_available_upstreams`.'
          runbook_url: 'runbook.md#picorequestsfornobody'
      - alert: PicoLimitReached
        expr: >-
          sum by (job, limit) (rate(pico_limit_hits_total[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The limit {{ $labels.limit }} refuses requests, connections or agents'
          description: 'Clients get 429 `rate_limited` or 503 `overloaded`, or agents are refused.'
          runbook_url: 'runbook.md#picolimitreached'
      - alert: PicoTokensRefused
        expr: >-
          sum by (job, port, reason) (rate(pico_token_refusals_total[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Tokens are refused on the {{ $labels.port }} port ({{ $labels.reason }})'
          description: 'Agents (`upstream`), clients (`proxy`) or operators (`admin`) are refused with 401.'
          runbook_url: 'runbook.md#picotokensrefused'
      - alert: PicoAgentsLost
        expr: >-
          sum by (job) (increase(pico_events_total{kind="agent_lost"}[10m])) > 0.5 * sum by (job) (pico_tunnels) + 1
        labels: {severity: warning}
        annotations:
          summary: 'Many tunnels of agents broke'
          description: 'More tunnels were lost in ten minutes than half of those there are. Agents reconnect by themselves; streams on the lost tunnels were cut.'
          runbook_url: 'runbook.md#picoagentslost'
      - alert: PicoAgentNotConnected
        expr: >-
          pico_agent_tunnels == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'An agent has no tunnel'
          description: 'What this agent serves is not reachable through it.'
          runbook_url: 'runbook.md#picoagentnotconnected'
      - alert: PicoAgentFewTunnels
        expr: >-
          pico_agent_tunnels < pico_agent_tunnels_wanted
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'An agent has fewer tunnels than it wants'
          description: 'It works, and would be cut off if the node that it has were lost.'
          runbook_url: 'runbook.md#picoagentfewtunnels'
      - alert: PicoAgentRegistrationRefused
        expr: >-
          pico_agent_registrations_refused > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Servers refuse what an agent wants to serve'
          description: 'The endpoint is not reachable through this agent.'
          runbook_url: 'runbook.md#picoagentregistrationrefused'
      - alert: PicoAgentServiceUnhealthy
        expr: >-
          pico_agent_endpoints_unhealthy > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The service behind an agent fails its health check'
          description: 'The agent does not offer the endpoint until the service is well again; other agents of it serve on.'
          runbook_url: 'runbook.md#picoagentserviceunhealthy'
      - alert: PicoAgentTokenExpires
        expr: >-
          pico_agent_token_remaining_seconds < 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'An agent''s token expires in less than five minutes and was not replaced'
          description: 'The servers end the agent''s tunnels when it expires.'
          runbook_url: 'runbook.md#picoagenttokenexpires'
      - alert: PicoControllerNoLeader
        expr: >-
          max by (job) (pico_controller_leader) == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'No controller leads'
          description: 'PicoEndpoints that are made or changed have no effect; what works goes on.'
          runbook_url: 'runbook.md#picocontrollernoleader'
      - alert: PicoReconcilesFail
        expr: >-
          sum by (job, kind) (rate(pico_controller_reconcile_duration_seconds_count{result="error"}[5m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The controller fails to do its work ({{ $labels.kind }})'
          description: 'Some PicoEndpoint, ConfigMap or Deployment is not as it should be. It is tried again and again, ever more rarely.'
          runbook_url: 'runbook.md#picoreconcilesfail'
      - alert: PicoPodsMissed
        expr: >-
          max by (job) (pico_controller_pods_missed) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'Pods that ask for an agent were made without one'
          description: 'What these pods should serve is not reachable through them.'
          runbook_url: 'runbook.md#picopodsmissed'
      - alert: PicoInjectionFails
        expr: >-
          sum by (job) (rate(pico_controller_admissions_total{outcome="failed"}[5m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The webhook does not understand what the API server sends'
          description: 'Pods start as they are, without an agent.'
          runbook_url: 'runbook.md#picoinjectionfails'
      - alert: PicoWebhookCertificateExpires
        expr: >-
          min by (job) (pico_controller_certificate_remaining_seconds) < 259200
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The webhook''s certificate expires in less than three days'
          description: 'When it has expired pods start without agents.'
          runbook_url: 'runbook.md#picowebhookcertificateexpires'
      - alert: PicoControllerProblem
        expr: >-
          max by (job, kind) (pico_controller_problems{kind!="other_release"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The controller has found a problem with agents ({{ $labels.kind }})'
          description: 'The conditions of the controller''s Deployment and the Events say where.'
          runbook_url: 'runbook.md#picocontrollerproblem'
