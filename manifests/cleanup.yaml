# Rendered from charts/pico by `make manifests`.
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: pico-cleanup
  namespace: pico
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: cleanup
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: cleanup
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pico-cleanup
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: cleanup
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: cleanup
rules:
  - apiGroups:
    - apps
    resources:
    - deployments
    verbs:
    - list
    - delete
  - apiGroups:
    - ""
    resources:
    - serviceaccounts
    verbs:
    - list
    - delete
  - apiGroups:
    - ""
    resourceNames:
    - pico-agent-endpoints
    resources:
    - configmaps
    verbs:
    - list
    - patch
    - delete
  - apiGroups:
    - pico.dev
    resources:
    - picoendpoints
    verbs:
    - list
  - apiGroups:
    - pico.dev
    resources:
    - picoendpoints/status
    verbs:
    - patch
  - apiGroups:
    - admissionregistration.k8s.io
    resources:
    - mutatingwebhookconfigurations
    verbs:
    - list
  - apiGroups:
    - rbac.authorization.k8s.io
    resources:
    - clusterroles
    verbs:
    - list
  - apiGroups:
    - ""
    resources:
    - pods
    verbs:
    - list
  - apiGroups:
    - ""
    resources:
    - namespaces
    verbs:
    - get
    - patch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: pico-cleanup
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: cleanup
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: cleanup
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: pico-cleanup}
subjects:
  - {kind: ServiceAccount, name: pico-cleanup, namespace: pico}
---
# In the release's own namespace: the controller's Lease and Secrets, and what it made for remote endpoints.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: pico-cleanup-own
  namespace: pico
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: cleanup
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: cleanup
rules:
  - {apiGroups: [pico.dev], resources: [picocustomers, picoworkloadclusters], verbs: [list]}
  - {apiGroups: [pico.dev], resources: [picocustomers/status, picoworkloadclusters/status], verbs: [patch]}
  - {apiGroups: [""], resources: [services], verbs: [list, delete]}
  - {apiGroups: [networking.k8s.io], resources: [networkpolicies], verbs: [list, delete]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [pico-controller], verbs: [list, delete]}
  - {apiGroups: [""], resources: [secrets], resourceNames: [pico-webhook-certificate], verbs: [list, delete]}
  - {apiGroups: [""], resources: [secrets], resourceNames: [pico-gossip], verbs: [list, delete]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: pico-cleanup-own
  namespace: pico
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: cleanup
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: cleanup
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: pico-cleanup-own}
subjects:
  - {kind: ServiceAccount, name: pico-cleanup, namespace: pico}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: pico-cleanup
  namespace: pico
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: cleanup
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: cleanup
spec:
  backoffLimit: 2
  # The longest that a removal waits for a pod that cannot start.
  activeDeadlineSeconds: 90
  template:
    metadata:
      labels:
        app.kubernetes.io/name: pico
        app.kubernetes.io/instance: pico
        app.kubernetes.io/component: cleanup
        pico.dev/component: cleanup
    spec:
      restartPolicy: Never
      serviceAccountName: pico-cleanup
      automountServiceAccountToken: true
      enableServiceLinks: false
      securityContext:
        fsGroup: 1654
        runAsGroup: 1654
        runAsNonRoot: true
        runAsUser: 1654
        seccompProfile:
          type: RuntimeDefault
      nodeSelector:
        kubernetes.io/os: linux
      containers:
        - name: cleanup
          image: pico-server:0.17.0
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          args:
            - cleanup
            - --release=pico
            - --gossip-key.secret-name=pico-gossip
            - --leadership.lease-name=pico-controller
            - --webhook.secret-name=pico-webhook-certificate
            - --timeout=60s
            - --log.format=json
          resources:
            limits:
              memory: 256Mi
            requests:
              cpu: 20m
              memory: 96Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
            runAsGroup: 1654
            runAsNonRoot: true
            runAsUser: 1654
            seccompProfile:
              type: RuntimeDefault
