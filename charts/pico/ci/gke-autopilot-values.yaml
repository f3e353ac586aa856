# GKE Autopilot rewrites requests below its minimum, and without bursting it sets limits to requests. The port is for private clusters.
server:
  resources:
    requests: {cpu: 500m, memory: 1Gi}
    limits: {cpu: 500m, memory: 1Gi}
controller:
  ports: {webhook: 10250}
  resources:
    requests: {cpu: 250m, memory: 512Mi}
    limits: {cpu: 250m, memory: 512Mi}
injector:
  agent:
    resources:
      requests: {cpu: 250m, memory: 256Mi}
      limits: {cpu: 250m, memory: 256Mi}
