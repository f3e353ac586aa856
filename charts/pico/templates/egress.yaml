{{- if include "pico.hasEgress" . }}
{{- $release := omit (include "pico.selectorLabels" (dict "root" . "component" "") | fromYaml) "app.kubernetes.io/component" }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "egress" "name" (printf "%s-egress" (include "pico.fullname" .))) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "pico.strings" $release | nindent 6 }}
  policyTypes: [Egress]
  egress:
    # Gossip, relayed requests, the controller's queries and helm test.
    - to:
        - podSelector:
            matchLabels:
              {{- include "pico.strings" $release | nindent 14 }}
    # The controller checks agents. Each pod can choose its agent's port.
    - to:
        - namespaceSelector: {}
          podSelector:
            matchExpressions: [{key: pico.dev/agent, operator: Exists}]
      ports: [{protocol: TCP}]
    {{- include "pico.egress.rules" (dict "root" . "urls" (include "pico.egress.urls" .)) | nindent 4 }}
{{- end }}
