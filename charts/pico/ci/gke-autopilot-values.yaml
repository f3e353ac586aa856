# GKE Autopilot rewrites requests below its minimum, and without bursting it sets limits to requests. The port is for private clusters.
# For an Ingress or a Gateway. GKE refuses routes with timeouts. Google's load balancers keep idle connections for 600 s, and need a while to drop a server.
# With server.sessionGracePeriod, a load balancer and an upgrade of the nodes wait for a server for an hour at most, and a scale-down for 10 minutes.
# With networkPolicy.enabled, put the addresses of Google's health checkers into networkPolicy.adminFrom. A LoadBalancer Service does not need that.
# GKE ignores an Ingress that has only a className. Leave that empty, and set the annotation kubernetes.io/ingress.class to gce or gce-internal.
gke: {enabled: true}
gateway: {timeouts: false}
server:
  config: {proxy: {keep-alive-timeout: 620s}}
  minReadySeconds: 15
  drainDelay: 20s
  gracePeriod: 75s
  terminationGracePeriodSeconds: 90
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
