# Rendered from charts/pico by `make manifests`.
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: pico-server
  namespace: pico
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: server
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: server
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pico-server-zones
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: server
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: server
rules:
  - apiGroups:
    - ""
    resources:
    - nodes
    verbs:
    - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pico-server-claims
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: server
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: server
rules:
  - apiGroups:
    - pico.dev
    resources:
    - picoendpoints
    verbs:
    - list
    - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pico-server-keys
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: server
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: server
rules:
  - nonResourceURLs:
    - /openid/v1/jwks
    verbs:
    - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: pico-server-zones
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: server
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: server
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: pico-server-zones}
subjects:
  - {kind: ServiceAccount, name: pico-server, namespace: pico}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: pico-server-claims
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: server
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: server
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: pico-server-claims}
subjects:
  - {kind: ServiceAccount, name: pico-server, namespace: pico}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: pico-server-keys
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: server
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: server
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: pico-server-keys}
subjects:
  - {kind: ServiceAccount, name: pico-server, namespace: pico}
---
# Servers know each other's pods.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: pico-server-pods
  namespace: pico
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: server
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: server
rules:
  - {apiGroups: [""], resources: [pods], verbs: [list, watch]}
  - {apiGroups: [""], resources: [pods/eviction], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: pico-server-access
  namespace: pico
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: server
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: server
rules:
  - apiGroups:
    - ""
    resourceNames:
    - pico-revoked
    resources:
    - configmaps
    verbs:
    - list
    - watch
  - apiGroups:
    - pico.dev
    resources:
    - picoworkloadclusters
    verbs:
    - list
    - watch
  - apiGroups:
    - ""
    resourceNames:
    - pico-ids
    resources:
    - configmaps
    verbs:
    - list
    - watch
    - patch
  - apiGroups:
    - pico.dev
    resources:
    - picocustomers
    verbs:
    - list
    - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: pico-server-pods
  namespace: pico
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: server
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: server
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: pico-server-pods}
subjects:
  - {kind: ServiceAccount, name: pico-server, namespace: pico}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: pico-server-access
  namespace: pico
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: server
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: server
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: pico-server-access}
subjects:
  - {kind: ServiceAccount, name: pico-server, namespace: pico}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: pico-server
  namespace: pico
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: server
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: server
data:
  server.yaml: |
    admin:
      auth: {}
      bind-addr: :8003
    cluster:
      bind-addr: :8002
      join:
      - pico-gossip.pico.svc.cluster.local:8002
      key-files:
      - /etc/pico/gossip/keys
      kubernetes:
        evict-unreachable: true
        namespace: pico
        selector: app.kubernetes.io/component=server,app.kubernetes.io/instance=pico,app.kubernetes.io/name=pico
    drain-delay: 5s
    grace-period: 60s
    log:
      format: json
      level: info
    proxy:
      auth: {}
      bind-addr: :8000
    upstream:
      auth:
        issuers:
        - audience: pico
          kubernetes-keys: true
          name: cluster
        unclaimed: open
      bind-addr: :8001
---
# Apart from the configuration, so that a new line restarts no server.
apiVersion: v1
kind: ConfigMap
metadata:
  name: pico-revoked
  namespace: pico
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: server
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: server
data:
  agents: ""
  clients: ""
  operators: ""
---
# The servers record here which namespace has which endpoint ID. It has no data in the chart, so that applying the chart again keeps the entries.
apiVersion: v1
kind: ConfigMap
metadata:
  name: pico-ids
  namespace: pico
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: ids
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: ids
  annotations:
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/ssa: merge
---
apiVersion: v1
kind: Service
metadata:
  name: pico-proxy
  namespace: pico
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: server
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: server
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: server
  ports:
    - name: proxy
      port: 8000
      targetPort: proxy
---
apiVersion: v1
kind: Service
metadata:
  name: pico-upstream
  namespace: pico
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: server
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: server
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: server
  ports:
    - name: upstream
      port: 8001
      targetPort: upstream
---
apiVersion: v1
kind: Service
metadata:
  name: pico-admin
  namespace: pico
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: server
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: server
spec:
  selector:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: server
  ports:
    - {name: admin, port: 8003, targetPort: admin}
---
# Resolves to every server, also to those that are not ready yet: they must find each other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: pico-gossip
  namespace: pico
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: server
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: server
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: server
  ports:
    - {name: gossip, port: 8002, targetPort: gossip}
    - {name: gossip-udp, port: 8002, targetPort: gossip-udp, protocol: UDP}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: pico-server
  namespace: pico
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: server
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: server
  annotations:
    pico.dev/tolerations: '[{"effect":"NoExecute","key":"node.kubernetes.io/unreachable","operator":"Exists","tolerationSeconds":30},{"effect":"NoExecute","key":"node.kubernetes.io/not-ready","operator":"Exists","tolerationSeconds":30}]'
spec:
  replicas: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: pico
      app.kubernetes.io/instance: pico
      app.kubernetes.io/component: server
  # A new server is ready before an old one leaves.
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: pico
        app.kubernetes.io/instance: pico
        app.kubernetes.io/component: server
        pico.dev/component: server
        # Services of remote endpoints select this.
        pico.dev/service-ports: "true"
        pico.dev/publishable-upstream: "true"
      annotations:
        # Another configuration is taken up by new servers, one at a time.
        checksum/config: 5047dd7b7283f52e57fdf78bf23ec2872cb658a474614987e70591a9ef8019c7
        kubectl.kubernetes.io/default-container: server
    spec:
      serviceAccountName: pico-server
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: 75
      securityContext:
        fsGroup: 1654
        runAsGroup: 1654
        runAsNonRoot: true
        runAsUser: 1654
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: server
              app.kubernetes.io/instance: pico
              app.kubernetes.io/name: pico
          matchLabelKeys:
          - pod-template-hash
          maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: server
                  app.kubernetes.io/instance: pico
                  app.kubernetes.io/name: pico
              topologyKey: topology.kubernetes.io/zone
            weight: 50
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
        - effect: NoExecute
          key: node.kubernetes.io/unreachable
          operator: Exists
          tolerationSeconds: 30
        - effect: NoExecute
          key: node.kubernetes.io/not-ready
          operator: Exists
          tolerationSeconds: 30
      containers:
        - name: server
          image: pico-server:0.17.0
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          args: [server, --config, /etc/pico/server.yaml]
          env:
            - {name: PICO_NODE_ID, valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {apiVersion: v1, fieldPath: status.podIP}}}
            - {name: PICO_CLUSTER_ADVERTISE_ADDR, value: "$(POD_IP)"}
            - {name: PICO_CLUSTER_KUBERNETES_POD_UID, valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.uid}}}
            - {name: PICO_PROXY_SERVICE_PORTS, value: "20000-29999"}
            - {name: PICO_ADMIN_CONTROLLER_ACCOUNT, value: "pico/pico-controller"}
            - {name: PICO_PROXY_CLIENT_AUDIENCE, value: "pico-clients.pico.pico"}
            - {name: PICO_CLUSTER_KUBERNETES_REVOKED_FOLDER, value: /etc/pico/revoked}
            - {name: PICO_CLUSTER_KUBERNETES_REVOKED_CONFIG_MAP, value: pico-revoked}
            - {name: PICO_PROXY_ALLOW_UNAUTHENTICATED_FROM, value: "0.0.0.0/0,::/0"}
            - {name: PICO_UPSTREAM_ALLOW_UNAUTHENTICATED_FROM, value: "0.0.0.0/0,::/0"}
            - {name: PICO_ADMIN_ALLOW_UNAUTHENTICATED_FROM, value: "0.0.0.0/0,::/0"}
          ports:
            - {name: proxy, containerPort: 8000}
            - {name: upstream, containerPort: 8001}
            - {name: gossip, containerPort: 8002}
            - {name: gossip-udp, containerPort: 8002, protocol: UDP}
            - {name: admin, containerPort: 8003}
          startupProbe:
            httpGet: {path: /health, port: admin, scheme: HTTP}
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /health, port: admin, scheme: HTTP}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /ready, port: admin, scheme: HTTP}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 100m
              memory: 128Mi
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
          volumeMounts:
            - {name: config, mountPath: /etc/pico/server.yaml, subPath: server.yaml, readOnly: true}
            - {name: revoked, mountPath: /etc/pico/revoked, readOnly: true}
            - {name: gossip, mountPath: /etc/pico/gossip, readOnly: true}
      volumes:
        - {name: config, configMap: {name: pico-server}}
        - {name: revoked, configMap: {name: pico-revoked}}
        - {name: gossip, secret: {secretName: pico-gossip, defaultMode: 0440}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: pico-server
  namespace: pico
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: server
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: server
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: pico
      app.kubernetes.io/instance: pico
      app.kubernetes.io/component: server
