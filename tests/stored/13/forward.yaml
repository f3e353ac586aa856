server: 'ws://localhost:8000'  # default
server-tls:
  # ca-file: ''  # default
  # certificate-file: ''  # default
  # key-file: ''  # default
  # server-name: ''  # default
  insecure: 'false'  # default
# http-proxy: ''  # default
# http-proxy-ca-file: ''  # default
# token: ''  # default
# token-file: ''  # default
server-connect-timeout: '5s'  # default
grace-period: '10s'  # default
# probe-addr: ''  # default
# ports-key: ''  # default
# ports-file: ''  # default
log:
  level: 'info'  # default
  format: 'text'  # default
