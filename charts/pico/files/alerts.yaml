# Alerts of Prometheus: docs/observability.md#dashboards-and-alerts. The chart makes a PrometheusRule of them (monitoring.prometheusRule); without it, name this file in rule_files.
# runbook_url is relative to the documentation's folder; the chart puts monitoring.prometheusRule.runbookBase before it.
# `make docs` writes the runbook's sections from the annotations. They are Markdown, and their links are relative to the same folder.
groups:
  - name: pico
    rules:
      - alert: PicoNoServer
        expr: >-
          absent(pico_node_info)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'Prometheus reaches no server'
          description: 'It is not known whether requests work.'
          cause: 'No server is running. Or Prometheus cannot scrape them, because of `networkPolicy.adminFrom`, `auth.operators` or a wrong PodMonitor.'
          remedy: 'Check the pods and Prometheus''s target page. `pico check` shows whether requests work.'
          runbook_url: 'runbook.md#piconoserver'
      - alert: PicoNodeNotReady
        expr: >-
          pico_node_ready == 0 and pico_node_draining == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A node runs, but is not ready'
          description: 'Load balancers skip it, and the other nodes do its work.'
          cause: 'It cannot fetch its token keys or PicoEndpoints, or [cannot join](runbook.md#a-node-cannot-join).'
          remedy: 'Read the reason at `/ready`. The log names the URLs and addresses that failed.'
          runbook_url: 'runbook.md#piconodenotready'
      - alert: PicoNodeDrainsLong
        expr: >-
          pico_node_draining == 1 unless pico_node_lingering_sessions > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'A node drains and does not exit'
          description: 'It takes no new work.'
          cause: 'Streams are still open, and `grace-period` is long. A node that [lingers](rolls.md#keep-sessions-through-a-roll) raises no alert.'
          remedy: 'Check `pico status tunnels --node ID`. Wait, or send another signal to cut them.'
          runbook_url: 'runbook.md#piconodedrainslong'
      - alert: PicoNodeFailed
        expr: >-
          increase(pico_events_total{kind="node_failed"}[10m]) > 0
          or changes(pico_node_start_time_seconds[10m]) > 0
          unless on (job, instance) max_over_time(pico_node_draining[20m]) == 1
          unless on (job) increase(pico_events_total{kind="node_left"}[20m]) > 0
        labels: {severity: warning}
        annotations:
          summary: 'A node has failed'
          description: 'It stopped answering, or was started again without a drain. Its requests were cut. Its agents connect to other nodes within seconds.'
          cause: 'It was killed, or lost its machine or network. A single server also raises this alert if you restart it, and no scrape sees its drain.'
          remedy: 'Run `pico status nodes` and `kubectl describe pod`. If `pico_gossip_refutations_total` grows, look for packet loss.'
          runbook_url: 'runbook.md#piconodefailed'
      - alert: PicoClusterSplit
        expr: >-
          count by (job) (pico_node_info) - 1 > on (job) min by (job) (pico_cluster_peers)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'Some nodes do not see all of the others'
          description: 'They do not find the endpoints of those nodes, and answer some requests with 502 `no_available_upstreams`.'
          cause: 'The network is cut, gossip keys differ, or a node [lacks `cluster.join`](clustering.md#join-a-single-server).'
          remedy: 'Compare the output of `pico status nodes` on each node. Open port 8002 for UDP and TCP, and give all nodes the same key.'
          runbook_url: 'runbook.md#picoclustersplit'
      - alert: PicoGossipDropped
        expr: >-
          sum by (job, reason) (rate(pico_gossip_dropped_total[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'A node drops gossip packets ({{ $labels.reason }})'
          description: 'If they come from your own nodes, the cluster can split.'
          cause: 'The sender has another key. If the reason is `not_admitted`, the sender is on [an untrusted network](clustering.md#join-a-single-server).'
          remedy: 'Find the sender in the debug log. If it is one of your nodes, compare the keys. Otherwise close port 8002 to it.'
          runbook_url: 'runbook.md#picogossipdropped'
      - alert: PicoCustomerOffline
        expr: >-
          count by (job, customer) (pico_customer_offline) == on (job) group_left count by (job) (pico_customers{state="offline"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A customer is offline ({{ $labels.customer }})'
          description: 'No endpoint of its record has an agent. `pico status customer {{ $labels.customer }}` says since when and why.'
          cause: 'The agent is stopped, cut off, refused or not yet installed.'
          remedy: '[Find the mistake](remote-services.md#find-a-mistake). A suspended customer raises no alert.'
          runbook_url: 'runbook.md#picocustomeroffline'
      - alert: PicoAgentCloned
        expr: >-
          max by (job) (pico_customers_warned{cause="cloned_agent"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Two agents of a customer have the same secret and name, but different addresses'
          description: 'Both of them get requests.'
          cause: 'A machine was cloned with its agent, the secret has leaked, or two replicas have the same `name`. Pico only warns.'
          remedy: >-
            Run `pico status customers --cause cloned_agent`, and ask the customer about both addresses.
            If both are intended replicas, give each its own `name`. If not, [rotate the secret](records.md#rotate-a-secret).
            The alert fires only if both agents are connected to the same node, whereas the status compares all nodes.
          runbook_url: 'runbook.md#picoagentcloned'
      - alert: PicoCertificateEnding
        expr: >-
          min by (job, port) (pico_certificate_remaining_seconds{port!="ingress"}) < 1209600 > 0
          or max by (job, port) (pico_certificate_remaining_seconds{port="ingress"}) < 1209600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'A certificate ({{ $labels.port }}) expires within 14 days'
          description: 'New connections will then fail. `pico status` names the port and the nodes.'
          cause: 'It was not renewed, or the new files cannot be used.'
          remedy: >-
            Replace the files; the server reads them within 10 s, or logs why it cannot.
            If your certificates live less than 14 days, lower the threshold of this alert.
            If the port is `ingress`, renew [the ingress's certificate](runbook.md#the-certificate-of-an-ingress).
          runbook_url: 'runbook.md#picocertificateending'
      - alert: PicoCertificateEnded
        expr: >-
          min by (job, port) (pico_certificate_remaining_seconds{port!="ingress"}) <= 0
          or max by (job, port) (pico_certificate_remaining_seconds{port="ingress"}) <= 0
          and on (job) sum by (job) (pico_tunnels) < 0.9 * sum by (job) (pico_tunnels offset 1h)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'A certificate ({{ $labels.port }}) has expired'
          description: >-
            New connections fail. Open tunnels continue, but an agent that loses its connection cannot come back.
            In the status, that looks like a failure of the customer's network.
          cause: 'It was not renewed, or the new files cannot be used.'
          remedy: >-
            Replace the certificate. Agents return by themselves.
            If the port is `ingress`, renew [the ingress's certificate](runbook.md#the-certificate-of-an-ingress).
          runbook_url: 'runbook.md#picocertificateended'
      - alert: PicoListBroken
        expr: >-
          max by (job, list) (pico_list_broken) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A node cannot apply all of its customers, revoked tokens or ports ({{ $labels.list }})'
          description: >-
            Somebody may lack access, or keep access that should have ended.
            `pico status` at any node names the node and the mistake.
          cause: >-
            The file has a mistake or cannot be read, or the node may not list PicoCustomers.
            A line of a revoked list cannot be decoded if the file mixes encodings; save it as UTF-8.
          remedy: 'Correct it. The node needs no restart.'
          runbook_url: 'runbook.md#picolistbroken'
      - alert: PicoListsDiffer
        expr: >-
          min by (job, list) (pico_list_digest) != max by (job, list) (pico_list_digest)
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: 'The nodes have different customers or revoked tokens ({{ $labels.list }})'
          description: >-
            Access that you have withdrawn may still work at some nodes.
            `pico status` names the nodes after a minute.
          cause: 'A copy of the file was not updated, a node lacks the option, or its watch of Kubernetes fails.'
          remedy: >-
            Give every node the same list, or read the log of the node that differs.
            Prometheus scrapes the nodes at different moments, so the alert also fires if a list keeps changing for three minutes.
            In that case, `pico status` shows no problem.
          runbook_url: 'runbook.md#picolistsdiffer'
      - alert: PicoEndpointDown
        expr: >-
          sum by (job, endpoint) (rate(pico_requests_total{endpoint!="", status=~"5.."}[5m])) / sum by (job, endpoint) (rate(pico_requests_total{endpoint!=""}[5m])) > 0.5
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'More than half of the requests to {{ $labels.endpoint }} fail'
          description: 'They get a status of 500 or above.'
          cause: 'The service or its agents are broken.'
          remedy: 'Run `pico status check ID`. If the label `error` of `pico_requests_total` is empty, the errors come from the service itself.'
          runbook_url: 'runbook.md#picoendpointdown'
      - alert: PicoEndpointErrors
        expr: >-
          sum by (job, endpoint) (rate(pico_requests_total{endpoint!="", status=~"5.."}[5m])) / sum by (job, endpoint) (rate(pico_requests_total{endpoint!=""}[5m])) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'More than 5 % of the requests to {{ $labels.endpoint }} fail'
          description: 'They get a status of 500 or above.'
          cause: 'One replica is broken, or some requests fail everywhere.'
          remedy: 'Check `pico status endpoint ID` and the Endpoint dashboard.'
          runbook_url: 'runbook.md#picoendpointerrors'
      - alert: PicoConnectionsFail
        expr: >-
          sum by (job, endpoint, customer, cause) (rate(pico_tcp_failures_total{cause=~"not_admitted|unknown_endpoint"}[3m])) > 0
          or sum by (job, endpoint, customer, cause) (rate(pico_tcp_failures_total[3m])) > 0
          unless sum by (job, endpoint, customer, cause) (rate(pico_tcp_failures_total[3m]))
          < on (job, endpoint) group_left 0.05 * sum by (job, endpoint) (rate(pico_tcp_connections_total[3m]))
        for: 6m
        labels: {severity: warning}
        annotations:
          summary: 'TCP connections to {{ $labels.endpoint }} fail ({{ $labels.cause }})'
          description: 'For several minutes, more than 5 % of them have failed, or a client with a token was refused. The client sees only a reset.'
          cause: >-
            With `not_admitted`, the record's `clients` lack the pod's ServiceAccount, or the endpoint does not admit the client's token.
            With `unknown_endpoint`, a client asks for a mistyped or deleted ID.
            With `address`, the endpoint's `access` does not admit the address of a client without a token.
            With `unreachable`, there is no agent, or it cannot connect to the service. With `limit`, a [limit](sizing.md#limits) refuses them.
          remedy: >-
            Run `pico status endpoint ID`, which names a refused account. Add that to the record, or stop its pods.
            For `unknown_endpoint`, run `pico status`, which names the client and the ID.
            If a port's `access` keeps out the internet's scanners, silence only the cause `address`.
          runbook_url: 'runbook.md#picoconnectionsfail'
      - alert: PicoConnectionsCut
        expr: >-
          sum by (job, endpoint, customer, cause) (
          increase(pico_tcp_cuts_total{cause!="withdrawn"}[10m]) > 0
          or pico_tcp_cuts_total{cause!="withdrawn"} > 0 and on (job, instance) time() - pico_node_start_time_seconds < 600)
        labels: {severity: warning}
        annotations:
          summary: 'Open TCP connections to {{ $labels.endpoint }} were cut ({{ $labels.cause }})'
          description: 'Their clients saw a reset, and any open transaction is lost. `pico status` shows the cuts for ten minutes, while the node that counted them runs.'
          cause: >-
            With `agent_lost`, an agent stopped, was killed, or stayed away for too long.
            With `node_lost`, a server crashed or could not be reached. With `node_stopped`, a server stopped, as in a roll; idle connections count too.
          remedy: >-
            Check that the clients have connected again. For `agent_lost`, ask the customer.
            Connections of `forward` [outlive their servers](rolls.md#connections-of-forward), and for the others a server can
            [linger](rolls.md#keep-sessions-through-a-roll).
          runbook_url: 'runbook.md#picoconnectionscut'
      - alert: PicoEndpointUnavailable
        expr: >-
          max by (job, endpoint) (pico_endpoint_upstreams{state="open"}) == 0 and on (job, endpoint) max by (job, endpoint) (pico_endpoint_upstreams{state="ejected"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'All upstreams of {{ $labels.endpoint }} are excluded'
          description: 'The endpoint has agents, but clients get 502 `upstream_unreachable`.'
          cause: 'No agent can connect to the service.'
          remedy: 'Read the agent''s log, which names the address and the error.'
          runbook_url: 'runbook.md#picoendpointunavailable'
      - alert: PicoEndpointSlow
        expr: >-
          histogram_quantile(0.99, sum by (job, endpoint, le) (rate(pico_request_time_to_head_seconds_bucket{endpoint!=""}[5m]))) > 2.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The responses of {{ $labels.endpoint }} are slow'
          description: 'More than 1 % of them take over 2.5 s to begin.'
          cause: 'The service, the network or the node is slow.'
          remedy: >-
            If `pico_agent_tunnel_round_trip_seconds` is high, the network is slow. If other endpoints are slow too, the node is.
            Silence this alert for endpoints that serve long polls.
          runbook_url: 'runbook.md#picoendpointslow'
      - alert: PicoRequestsForNobody
        expr: >-
          sum by (job) (rate(pico_requests_total{error="no_available_upstreams"}[5m])) / sum by (job) (rate(pico_requests_total[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'More than 10 % of all requests name an endpoint that nobody serves'
          description: 'Clients get 502 `no_available_upstreams`.'
          cause: 'An endpoint lost its agents, or clients use wrong names.'
          remedy: 'Run `pico status endpoints --state offline`. Requests for unknown names have an empty `endpoint` label.'
          runbook_url: 'runbook.md#picorequestsfornobody'
      - alert: PicoLimitReached
        expr: >-
          sum by (job, limit) (rate(pico_limit_hits_total[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'A limit refuses requests, connections or agents ({{ $labels.limit }})'
          description: 'Clients get 429 `rate_limited` or 503 `overloaded`, or agents are refused.'
          cause: 'Traffic exceeds a [limit](sizing.md#limits).'
          remedy: 'The event `limitReached` names the sender. Stop it, or raise the limit.'
          runbook_url: 'runbook.md#picolimitreached'
      - alert: PicoTokensRefused
        expr: >-
          sum by (job, port, reason) (rate(pico_token_refusals_total[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'A port refuses tokens ({{ $labels.port }}, {{ $labels.reason }})'
          description: 'Agents (`upstream`), clients (`proxy`) or operators (`admin`) keep getting 401.'
          cause: >-
            The alert's label `reason` names the cause.
            `unknown_key` and `signature` suggest an unfinished [key rotation](security.md#a-signing-key).
          remedy: 'Find the sender in the log, and run `pico token inspect` on its token.'
          runbook_url: 'runbook.md#picotokensrefused'
      - alert: PicoAgentsLost
        expr: >-
          sum by (job) (increase(pico_events_total{kind="agent_lost"}[10m])) > 0.5 * sum by (job) (pico_tunnels) + 1
        labels: {severity: warning}
        annotations:
          summary: 'More than half of the tunnels broke within ten minutes'
          description: 'Their streams were cut. The agents reconnect by themselves.'
          cause: 'The network failed, a load balancer closed them, or agents were killed.'
          remedy: >-
            In `pico_tunnels_ended_total`, `ping_timeout` means silence and `transport_lost` a closed connection. Check the balancer's time-outs.
            `pico_tunnel_breaks_total` also counts the breaks that tunnels survived, and `pico status agents --output wide` shows each agent's line.
            If a node logs "Many agents lost their connections at once" (event 2385), check the load balancer.
            The node then keeps those tunnels for `upstream.resume-timeout`, so that they can resume.
          runbook_url: 'runbook.md#picoagentslost'
      - alert: PicoAgentNotConnected
        expr: >-
          pico_agent_tunnels == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'An agent has no tunnel'
          description: 'Clients cannot reach its services through it.'
          cause: 'It reaches no server, or its token is rejected.'
          remedy: 'See [An agent is not connected](runbook.md#an-agent-is-not-connected).'
          runbook_url: 'runbook.md#picoagentnotconnected'
      - alert: PicoAgentFewTunnels
        expr: >-
          pico_agent_tunnels < pico_agent_tunnels_wanted
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'An agent has fewer tunnels than its option `connections`'
          description: 'It works, but is cut off if it loses its nodes.'
          cause: 'There are too few nodes, or the balancer always picks the same one.'
          remedy: 'Add servers, and disable the balancer''s affinity.'
          runbook_url: 'runbook.md#picoagentfewtunnels'
      - alert: PicoAgentRegistrationRefused
        expr: >-
          pico_agent_registrations_refused > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The servers refuse an endpoint of a connected agent'
          description: 'Clients cannot reach the endpoint through this agent.'
          cause: 'Its token does not permit the endpoint, somebody else has claimed the ID, or the endpoint has another protocol.'
          remedy: 'See [An endpoint is refused](runbook.md#an-endpoint-is-refused).'
          runbook_url: 'runbook.md#picoagentregistrationrefused'
      - alert: PicoAgentServiceUnhealthy
        expr: >-
          pico_agent_endpoints_unhealthy > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'An agent has withdrawn an endpoint'
          description: 'It offers the endpoint again when the service is healthy. The endpoint''s other agents continue.'
          cause: 'The service fails its health check.'
          remedy: 'Find the service in the agent''s `/status`, and call it directly.'
          runbook_url: 'runbook.md#picoagentserviceunhealthy'
      - alert: PicoAgentTokenExpires
        expr: >-
          pico_agent_token_remaining_seconds < 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'An agent''s token expires within five minutes'
          description: 'The servers then end the agent''s tunnels.'
          cause: 'Nothing has renewed the agent''s `token-file`. In Kubernetes, the kubelet should renew it after 80 % of the token''s lifetime.'
          remedy: '[Replace the token](security.md#a-token), or read the kubelet''s log.'
          runbook_url: 'runbook.md#picoagenttokenexpires'
      - alert: PicoControllerNoLeader
        expr: >-
          max by (job) (pico_controller_leader) == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'No controller leads'
          description: 'Changes to PicoEndpoints have no effect. Traffic continues.'
          cause: 'No controller can write the Lease.'
          remedy: 'Read the controller''s log. Check the API server and the [permissions](permissions.md).'
          runbook_url: 'runbook.md#picocontrollernoleader'
      - alert: PicoReconcilesFail
        expr: >-
          sum by (job, kind) (rate(pico_controller_reconcile_duration_seconds_count{result="error"}[5m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The controller keeps retrying a change ({{ $labels.kind }})'
          description: 'A PicoEndpoint, ConfigMap or Deployment is not as it should be. The pauses between the attempts grow.'
          cause: 'The API server is down, or a permission, webhook or quota blocks the write.'
          remedy: 'Read the controller''s log and `kubectl describe pep`.'
          runbook_url: 'runbook.md#picoreconcilesfail'
      - alert: PicoPodsMissed
        expr: >-
          max by (job) (pico_controller_pods_missed) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'Annotated pods run without their sidecar'
          description: 'Clients cannot reach their services through Pico, and their forwarded ports are closed.'
          cause: 'The webhook was unreachable when they were created, or its configuration did not exist yet, as can happen in a restore.'
          remedy: >-
            Check the controller and the firewall. Then recreate the pods that this command lists:
            `kubectl get events -A --field-selector reason=InjectionMissed`.
          runbook_url: 'runbook.md#picopodsmissed'
      - alert: PicoInjectionFails
        expr: >-
          sum by (job) (rate(pico_controller_admissions_total{outcome="failed"}[5m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The webhook fails'
          description: 'Pods start without an agent.'
          cause: 'The webhook gets requests that it cannot read.'
          remedy: 'Read the controller''s log. If the API server sent them, report a bug.'
          runbook_url: 'runbook.md#picoinjectionfails'
      - alert: PicoWebhookCertificateExpires
        expr: >-
          min by (job) (pico_controller_certificate_remaining_seconds) < 259200
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The webhook''s certificate expires within three days'
          description: 'New pods will then get no agent.'
          cause: 'It was not renewed. Depending on its source, that is the job of the controller, of cert-manager, or your own.'
          remedy: 'Check `injector.certificate`, its Secret, and the leader''s log.'
          runbook_url: 'runbook.md#picowebhookcertificateexpires'
      - alert: PicoControllerProblem
        expr: >-
          max by (job, kind) (pico_controller_problems{kind!="other_release"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The controller has found a problem with agents ({{ $labels.kind }})'
          description: 'It counts the problem in `pico_controller_problems`.'
          cause: >-
            The label `kind` names one of [the controller's problems](runbook.md#the-controller-reports-a-problem), in a spelling such as `webhook_not_called`.
            The problem `OtherRelease` raises no alert.
          remedy: 'Read the conditions and Events in `kubectl -n pico describe deployment pico-controller`.'
          runbook_url: 'runbook.md#picocontrollerproblem'
