# Rendered from charts/pico by `make manifests`.
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pico-picoendpoints-edit
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: users
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: users
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
rules:
  - apiGroups: [pico.dev]
    resources: [picoendpoints, picocustomers]
    verbs: ["create","update","patch","delete","deletecollection"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pico-picoendpoints-view
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: users
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: users
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [pico.dev]
    resources: [picoendpoints, picocustomers, picoworkloadclusters]
    verbs: ["get","list","watch"]
  - apiGroups: [pico.dev]
    resources: [picoendpoints/status, picocustomers/status, picoworkloadclusters/status]
    verbs: [get]
---
# A PicoWorkloadCluster can permit any endpoint ID, so the role that edits endpoints and customers does not cover it.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pico-picoworkloadclusters-admin
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: users
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: users
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [pico.dev]
    resources: [picoworkloadclusters]
    verbs: ["get","list","watch","create","update","patch","delete","deletecollection"]
