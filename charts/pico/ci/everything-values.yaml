# Every feature enabled.
commonLabels: {team: edge, audited: true}
commonAnnotations: {example.com/owner: edge, example.com/account: 123456789012}
ipFamilyPolicy: PreferDualStack
images:
  registry: registry.example.com/pico
  pullSecrets: [registry]
server:
  config: {proxy: {base-domain: example.com, trusted-proxies: [10.0.0.0/8]}}
  sessionGracePeriod: 30m
  upstream: {proxyProtocol: true, trustedProxies: [192.0.2.1/32, "2001:db8::/64"]}
  tls: {proxySecret: proxy-tls, proxyServerName: pico.example.com, upstreamSecret: upstream-tls, upstreamServerName: agents.example.com, adminSecret: admin-tls}
  services:
    proxy: {type: LoadBalancer, externalTrafficPolicy: Local, loadBalancerSourceRanges: [192.0.2.0/24]}
    upstream: {type: NodePort, nodePort: 30001}
  autoscaling: {enabled: true, metrics: [{type: Resource, resource: {name: memory, target: {type: Utilization, averageUtilization: 80}}}]}
  affinity: {nodeAffinity: {}}
  nodeSelector: {edge: true}
  podDisruptionBudget: {unhealthyPodEvictionPolicy: AlwaysAllow}
  tolerations: [{key: edge, operator: Exists}]
  priorityClassName: system-cluster-critical
  podLabels: {tier: edge, canary: false}
  podAnnotations: {example.com/scrape: true}
  extraEnv: [{name: TZ, value: UTC}]
  extraVolumes: [{name: extra, emptyDir: {}}]
  extraVolumeMounts: [{name: extra, mountPath: /extra}]
auth:
  agents: {keysSecret: agent-keys, publicKeyEntries: [a.pem, b.pem], issuer: https://issuer.example.com, audience: pico, requireEndpoints: true}
  clients: {keysSecret: client-keys, jwksEntry: jwks.json}
  operators: {keysSecret: operator-keys, secretEntries: [secret]}
  serviceAccounts: {policy: prefix}
  issuers:
    - {name: eu, configMap: eu-keys, issuer: https://kubernetes.default.svc.cluster.local, namespaces: {shop: [orders, "shop-*"], "*": ["eu-*"]}}
    - {name: us, secret: us-keys, entry: keys.json, namespaces: {shop: ["us-*"]}}
    - {name: pipeline, jwksUrl: "https://issuer.example.com/jwks", audience: tunnels}
controller:
  urlTemplate: https://{endpoint}.example.com
injector:
  namespaceSelector: {matchLabels: {pico: true}}
ingress:
  proxy: {enabled: true, className: nginx, hosts: ["*.example.com"], tls: [{hosts: ["*.example.com"], secretName: wildcard}]}
  upstream: {enabled: true, className: nginx, hosts: [tunnel.example.com], annotations: {nginx.ingress.kubernetes.io/proxy-read-timeout: "3600"}}
gateway:
  proxy: {enabled: true, parentRefs: [{name: public}], hostnames: ["*.example.com"]}
  upstream: {enabled: true, parentRefs: [{name: public}], hostnames: [tunnel.example.com]}
networkPolicy:
  enabled: true
  proxyFrom: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ingress}}}]
  adminFrom: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}]
monitoring:
  podMonitor: {enabled: true}
  serviceMonitor: {enabled: true, labels: {release: prometheus}}
  prometheusRule: {enabled: true, labels: {release: prometheus}, runbookBase: "https://docs.example.com/pico/"}
  alertmanagerConfig: {enabled: true, labels: {release: prometheus}}
  dashboards: {enabled: true, annotations: {grafana_folder: Pico}}
