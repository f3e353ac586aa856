# AKS edits the namespaceSelector of webhooks, and a server-side apply (Helm 4) then conflicts with it. The chart excludes kube-system itself.
# With server.sessionGracePeriod, stay well below the node pool's drain timeout, as with 5m.
# An upgrade of the nodes fails after that time, which is 30 minutes by default.
injector:
  annotations: {admissions.enforcer/disabled: "true"}
