endpoints: 'web/http://localhost:4000'  # --endpoints
# endpoints-file: ''  # default
# pod-labels-file: ''  # default
server: 'ws://localhost:8001'  # default
server-tls:
  # ca-file: ''  # default
  # certificate-file: ''  # default
  # key-file: ''  # default
  # server-name: ''  # default
  insecure: 'false'  # default
  # ca: ''  # default
# http-proxy: ''  # default
# http-proxy-ca-file: ''  # default
# token: ''  # default
# token-file: ''  # default
name: 'gateway'  # --name
connections: '2'  # default
grace-period: '1m'  # default
reconnect:
  min-delay: '250ms'  # default
  max-delay: '5s'  # default
congestion-control: 'bbr'  # default
# max-bandwidth: ''  # default
server-connect-timeout: '5s'  # default
service-connect-timeout: '5s'  # default
max-concurrent-connects: '256'  # default
# bind-addr: ''  # default
# status-socket: ''  # default
# connection-log: ''  # default
# drain-key: ''  # default
strict-readiness: 'false'  # default
log:
  level: 'info'  # default
  format: 'text'  # default
