proxy:
  bind-addr: ':8000'  # default
  # ports: ''  # default
  # ports-file: ''  # default
  # service-ports: ''  # default
  # tls-passthrough-bind-addr: ''  # default
  allow-unauthenticated-tls-passthrough: 'false'  # default
  # base-domain: ''  # default
  # trusted-proxies: ''  # default
  proxy-protocol: 'false'  # default
  proxy-protocol-from-http-proxy: 'false'  # default
  connect-timeout: '10s'  # default
  restart-wait: '5s'  # default
  request-head-timeout: '30s'  # default
  response-head-timeout: '5m'  # default
  idle-timeout: '5m'  # default
  keep-alive-timeout: '2m10s'  # default
  stream-idle-timeout: '0'  # default
  max-request-head-size: '32KiB'  # default
  max-response-head-size: '64KiB'  # default
  max-connections: '50000'  # default
  # allow-unauthenticated-from: ''  # default
  tls:
    # certificate-file: ''  # default
    # key-file: ''  # default
    # client-ca-file: ''  # default
    client-auth: 'auto'  # default
  auth:
    # secret: ''  # default
    # secret-files: ''  # default
    # public-key: ''  # default
    # public-key-files: ''  # default
    # jwks-file: ''  # default
    # jwks-url: ''  # default
    # algorithms: ''  # default
    # issuer: ''  # default
    # audience: ''  # default
    clock-skew: '30s'  # default
    # require-endpoints: ''  # default
    # revoked-file: ''  # default
  # client-audience: ''  # default
  # open-endpoints: ''  # default
  allow-preflights: 'true'  # default
  send-subject: 'false'  # default
  access-log:
    enabled: 'false'  # default
    output: 'stdout'  # default
    format: 'json'  # default
    sample: '1'  # default
    slow: '1s'  # default
    query: 'names'  # default
    # request-headers: ''  # default
    # response-headers: ''  # default
  max-connections-per-client: '10000'  # default
  max-requests-per-endpoint: '10000'  # default
  max-requests-per-client: '0'  # default
  max-rate-per-endpoint: '0'  # default
  max-rate-per-client: '0'  # default
  max-request-body-size: '0'  # default
upstream:
  bind-addr: ':8001'  # default
  # trusted-proxies: ''  # default
  proxy-protocol: 'false'  # default
  max-tunnels: '10000'  # default
  resume-timeout: '2m'  # default
  min-resume-timeout: '5s'  # default
  congestion-control: 'bbr'  # default
  max-tunnels-per-token: '1000'  # default
  max-endpoints-per-tunnel: '1000'  # default
  max-streams-per-tunnel: '20000'  # default
  max-connections: '20000'  # default
  max-handshakes-per-client: '1000'  # default
  handshake-timeout: '15s'  # default
  # allow-unauthenticated-from: ''  # default
  tls:
    # certificate-file: ''  # default
    # key-file: ''  # default
    # client-ca-file: ''  # default
    client-auth: 'auto'  # default
  auth:
    # secret: ''  # default
    # secret-files: ''  # default
    # public-key: ''  # default
    # public-key-files: ''  # default
    # jwks-file: ''  # default
    # jwks-url: ''  # default
    # algorithms: ''  # default
    # issuer: ''  # default
    # audience: ''  # default
    clock-skew: '30s'  # default
    # require-endpoints: ''  # default
    # revoked-file: ''  # default
    # customers-file: ''  # default
    # issuers: ''  # default
    unclaimed: 'open'  # default
admin:
  bind-addr: ':8003'  # default
  # controller-account: ''  # default
  # allow-unauthenticated-from: ''  # default
  tls:
    # certificate-file: ''  # default
    # key-file: ''  # default
    # client-ca-file: ''  # default
    client-auth: 'auto'  # default
  auth:
    # secret: ''  # default
    # secret-files: ''  # default
    # public-key: ''  # default
    # public-key-files: ''  # default
    # jwks-file: ''  # default
    # jwks-url: ''  # default
    # algorithms: ''  # default
    # issuer: ''  # default
    # audience: ''  # default
    clock-skew: '30s'  # default
    # require-endpoints: ''  # default
    # revoked-file: ''  # default
cluster:
  # join: ''  # default
  join-timeout: '10s'  # default
  bind-addr: ':8002'  # default
  # advertise-addr: ''  # default
  # key: ''  # default
  # key-files: ''  # default
  # zone: ''  # default
  kubernetes:
    # selector: ''  # default
    # service: ''  # default
    # namespace: ''  # default
    # pod-uid: ''  # default
    evict-unreachable: 'false'  # default
    # claim-namespaces: ''  # default
    # revoked-folder: ''  # default
    # revoked-config-map: ''  # default
# kube-config: ''  # default
node-id: 'pico-0'  # --node-id
grace-period: '1m'  # default
session-grace-period: '0'  # default
drain-delay: '1s'  # default
log:
  level: 'info'  # default
  format: 'text'  # default
