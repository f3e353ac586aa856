# Pods reach the public HTTP endpoint NAME-web as http://NAME-web.jobs:8000. See docs/reach-clusters.md.
# The Service's name must be the endpoint ID, and the servers' proxy.base-domain must list its namespace.
apiVersion: v1
kind: Service
metadata: {name: NAME-web, namespace: jobs}
spec:
  type: ExternalName
  externalName: pico-proxy.pico.svc.cluster.local
