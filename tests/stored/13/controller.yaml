# namespace: ''  # default
# watch-namespaces: ''  # default
# release: ''  # default
gossip-key:
  # secret-name: ''  # default
  entry: 'keys'  # default
# copy-pull-secrets: ''  # default
# kube-config: ''  # default
bind-addr: ':8005'  # default
# controller-deployment: ''  # default
local-servers: 'true'  # default
# cluster-name: ''  # default
service-refs: 'true'  # default
check-agents: 'true'  # default
workers: '4'  # default
touch-pods: 'true'  # default
# url-template: ''  # default
agent:
  probe-command: 'true'  # default
  image: 'pico-agent:dev'  # default
  image-pull-policy: 'IfNotPresent'  # default
  # image-pull-secrets: ''  # default
  sidecar-mode: 'auto'  # default
  server: 'ws://pico-upstream.pico.svc:8001'  # --agent.server
  # server-ca: ''  # default
  # server-name: ''  # default
  # config: ''  # default
  # tolerations: ''  # default
  # node-selector: ''  # default
  # priority-class-name: ''  # default
  # pod-labels: ''  # default
  # pod-annotations: ''  # default
  token-audience: 'pico'  # default
  # client-audience: ''  # default
  proxy-url: 'ws://pico-proxy.pico.svc:8000'  # default
  # proxy-ca: ''  # default
  # proxy-name: ''  # default
  token-lifetime: '1h'  # default
  port: '8004'  # default
  run-as-user: '1654'  # default
  cpu-request: '10m'  # default
  # cpu-limit: ''  # default
  memory-request: '32Mi'  # default
  memory-limit: '128Mi'  # default
remote:
  # server-labels: ''  # default
  # token-file: ''  # default
  # certificate-file: ''  # default
  # default-from: ''  # default
  # network-policy: ''  # default
  # ip-family-policy: ''  # default
webhook:
  bind-addr: ':8443'  # default
  # certificate-file: ''  # default
  # key-file: ''  # default
  secret-name: 'pico-webhook-certificate'  # default
  service-name: 'pico-webhook'  # default
  configuration-name: 'pico-injector'  # default
  certificate-lifetime: '90d'  # default
  drain-delay: '3s'  # default
  # excluded-namespaces: ''  # default
leadership:
  lease-name: 'pico-controller'  # default
  lease-duration: '15s'  # default
  renew-deadline: '10s'  # default
  retry-period: '2s'  # default
log:
  level: 'info'  # default
  format: 'text'  # default
