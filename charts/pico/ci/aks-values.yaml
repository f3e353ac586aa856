# AKS edits the namespaceSelector of webhooks, and a server-side apply (Helm 4) then conflicts with it. The chart excludes kube-system itself.
injector:
  annotations: {admissions.enforcer/disabled: "true"}
