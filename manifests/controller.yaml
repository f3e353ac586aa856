# Rendered from charts/pico by `make manifests`.
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: pico-controller
  namespace: pico
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: controller
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: controller
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pico-controller
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: controller
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: controller
rules:
  - apiGroups:
    - pico.dev
    resources:
    - picoendpoints
    - picocustomers
    - picoworkloadclusters
    verbs:
    - list
    - watch
  - apiGroups:
    - pico.dev
    resources:
    - picoendpoints/status
    - picocustomers/status
    - picoworkloadclusters/status
    verbs:
    - patch
  - apiGroups:
    - ""
    resources:
    - pods
    verbs:
    - list
    - watch
    - patch
  - apiGroups:
    - ""
    resourceNames:
    - pico-agent-endpoints
    resources:
    - configmaps
    verbs:
    - list
    - watch
    - patch
    - delete
  - apiGroups:
    - ""
    resources:
    - configmaps
    verbs:
    - create
  - apiGroups:
    - apps
    resources:
    - deployments
    - statefulsets
    - daemonsets
    verbs:
    - list
    - watch
  - apiGroups:
    - ""
    resources:
    - events
    verbs:
    - list
    - watch
    - create
    - patch
  - apiGroups:
    - ""
    resources:
    - resourcequotas
    - limitranges
    verbs:
    - list
  - apiGroups:
    - ""
    resources:
    - services
    verbs:
    - list
    - watch
  - apiGroups:
    - discovery.k8s.io
    resources:
    - endpointslices
    verbs:
    - list
    - watch
  - apiGroups:
    - policy
    resources:
    - poddisruptionbudgets
    verbs:
    - list
    - create
    - patch
    - delete
  - apiGroups:
    - ""
    resources:
    - serviceaccounts
    verbs:
    - get
    - create
    - patch
    - delete
  - apiGroups:
    - apps
    resources:
    - deployments
    verbs:
    - get
    - create
    - patch
    - delete
  - apiGroups:
    - apps
    resources:
    - replicasets
    verbs:
    - list
    - delete
  - apiGroups:
    - ""
    resources:
    - pods
    verbs:
    - delete
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pico-cluster-view
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: controller
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: controller
rules:
  - apiGroups:
    - ""
    resources:
    - namespaces
    verbs:
    - list
    - watch
  - apiGroups:
    - admissionregistration.k8s.io
    resources:
    - mutatingwebhookconfigurations
    verbs:
    - list
    - watch
  - apiGroups:
    - rbac.authorization.k8s.io
    resources:
    - clusterroles
    verbs:
    - list
    - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pico-injector
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: controller
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: controller
rules:
  - apiGroups:
    - admissionregistration.k8s.io
    resourceNames:
    - pico-injector
    resources:
    - mutatingwebhookconfigurations
    verbs:
    - get
    - list
    - watch
    - update
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: pico-controller
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: controller
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: controller
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: pico-controller}
subjects:
  - {kind: ServiceAccount, name: pico-controller, namespace: pico}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: pico-cluster-view
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: controller
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: controller
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: pico-cluster-view}
subjects:
  - {kind: ServiceAccount, name: pico-controller, namespace: pico}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: pico-injector
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: controller
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: controller
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: pico-injector}
subjects:
  - {kind: ServiceAccount, name: pico-controller, namespace: pico}
---
# In the release's own namespace: the Lease by which one controller leads, its conditions, and the Secrets that it makes.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: pico-controller-own
  namespace: pico
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: controller
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: controller
rules:
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [pico-controller], verbs: [get, update]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [pico-controller], verbs: [get]}
  - {apiGroups: [apps], resources: [deployments/status], resourceNames: [pico-controller], verbs: [patch]}
  - {apiGroups: [""], resources: [events], verbs: [create, patch]}
  - {apiGroups: [""], resources: [configmaps], resourceNames: [pico-ids], verbs: [list, watch, patch]}
  # Remote endpoints, also those of customers.
  - {apiGroups: [pico.dev], resources: [picoendpoints], verbs: [create, patch, delete]}
  - {apiGroups: [""], resources: [services], verbs: [list, watch, create, patch, delete]}
  - {apiGroups: [networking.k8s.io], resources: [networkpolicies], verbs: [list, watch, delete]}
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
  - {apiGroups: [""], resources: [secrets], resourceNames: [pico-webhook-certificate], verbs: [get, list, watch, update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: pico-controller-own
  namespace: pico
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: controller
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: controller
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: pico-controller-own}
subjects:
  - {kind: ServiceAccount, name: pico-controller, namespace: pico}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: pico-controller
  namespace: pico
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: controller
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: controller
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: pico
      app.kubernetes.io/instance: pico
      app.kubernetes.io/component: controller
  # The webhook answers throughout.
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: pico
        app.kubernetes.io/instance: pico
        app.kubernetes.io/component: controller
        pico.dev/component: controller
      annotations:
        kubectl.kubernetes.io/default-container: controller
    spec:
      serviceAccountName: pico-controller
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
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
              app.kubernetes.io/component: controller
              app.kubernetes.io/instance: pico
              app.kubernetes.io/name: pico
          matchLabelKeys:
          - pod-template-hash
          maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
      nodeSelector:
        kubernetes.io/os: linux
      containers:
        - name: controller
          image: pico-server:0.17.0
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          args:
            - controller
            - --bind-addr=:8005
            - --webhook.bind-addr=:8443
            - --webhook.service-name=pico-webhook
            - --webhook.configuration-name=pico-injector
            - --webhook.secret-name=pico-webhook-certificate
            - --leadership.lease-name=pico-controller
            - --release=pico
            - --gossip-key.secret-name=pico-gossip
            - --gossip-key.entry=keys
            - --controller-deployment=pico-controller
            - --service-refs=true
            - --check-agents=true
            - --remote.server-labels=app.kubernetes.io/component=server,app.kubernetes.io/instance=pico,app.kubernetes.io/name=pico
            - --remote.network-policy=pico-server
            - --remote.token-file=/var/run/secrets/pico/admin/token
            - --touch-pods=true
            - --agent.image=pico-agent:0.17.0
            - --agent.image-pull-policy=IfNotPresent
            - --agent.server=ws://pico-upstream.pico.svc.cluster.local:8001
            - --agent.client-audience=pico-clients.pico.pico
            - --agent.proxy-url=ws://pico-proxy.pico.svc.cluster.local:8000
            - --agent.token-audience=pico
            - --agent.cpu-request
            - "10m"
            - --agent.cpu-limit
            - ""
            - --agent.memory-request
            - "24Mi"
            - --agent.memory-limit
            - "128Mi"
            - --log.level=info
            - --log.format=json
          env:
            - {name: PICO_NAMESPACE, valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.namespace}}}
          ports:
            - {name: admin, containerPort: 8005}
            - {name: webhook, containerPort: 8443}
          startupProbe:
            httpGet: {path: /health, port: admin}
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /health, port: admin}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /ready, port: admin}
            periodSeconds: 2
            timeoutSeconds: 2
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
          volumeMounts:
            - {name: pico-admin, mountPath: /var/run/secrets/pico/admin, readOnly: true}
      volumes:
        - name: pico-admin
          projected:
            defaultMode: 0440
            sources:
              - serviceAccountToken: {audience: pico-admin, expirationSeconds: 3600, path: token}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: pico-controller
  namespace: pico
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: controller
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: controller
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: pico
      app.kubernetes.io/instance: pico
      app.kubernetes.io/component: controller
---
apiVersion: v1
kind: Service
metadata:
  name: pico-webhook
  namespace: pico
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: controller
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: controller
spec:
  selector:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: controller
  ports:
    - {name: webhook, port: 443, targetPort: webhook}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: pico-injector
  labels:
    app.kubernetes.io/name: pico
    app.kubernetes.io/instance: pico
    app.kubernetes.io/component: controller
    app.kubernetes.io/version: "0.17.0"
    app.kubernetes.io/part-of: pico
    pico.dev/component: controller
webhooks:
  - name: injector.pico.dev
    admissionReviewVersions: [v1]
    clientConfig:
      service: {name: pico-webhook, namespace: pico, path: /inject, port: 443}
    rules:
      - {apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE], scope: Namespaced}
    # With Fail, a rollout waits for the controller. With Ignore, it replaces working pods with pods that have no sidecar.
    failurePolicy: Fail
    sideEffects: None
    reinvocationPolicy: IfNeeded
    timeoutSeconds: 5
    namespaceSelector:
      matchExpressions:
      - key: kubernetes.io/metadata.name
        operator: NotIn
        values:
        - kube-system
        - kube-node-lease
    objectSelector:
      matchExpressions:
        - {key: pico.dev/component, operator: DoesNotExist}
    # Only pods that ask for a sidecar, if only by a misspelt annotation, are sent at all, so no other pod ever waits for the controller.
    # The annotation pico.dev/inject counts before the label.
    matchConditions:
      - name: asks-for-an-agent
        expression: >-
          (has(object.metadata.annotations) && 'pico.dev/forward' in object.metadata.annotations)
          || (has(object.metadata.annotations) && 'pico.dev/inject' in object.metadata.annotations ? object.metadata.annotations['pico.dev/inject'] != 'false'
          : has(object.metadata.labels) && 'pico.dev/inject' in object.metadata.labels ? object.metadata.labels['pico.dev/inject'] != 'false'
          : has(object.metadata.annotations) && object.metadata.annotations.exists(key, key.startsWith('pico.dev/')))
