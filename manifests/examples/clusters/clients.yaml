# The ServiceAccounts of the server cluster that a PicoWorkloadCluster lists as clients. See docs/reach-clusters.md.
# Anyone who can create pods in a namespace can use its ServiceAccounts, so in production give each team its own namespace.
apiVersion: v1
kind: Namespace
metadata: {name: jobs}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: sync, namespace: jobs}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: ops, namespace: jobs}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: prometheus, namespace: jobs}
