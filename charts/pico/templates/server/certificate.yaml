{{- with and (include "pico.hasServers" .) .Values.server.tls.upstreamIssuerRef }}
{{- /* A public authority signs no name of the cluster, so the Service's name is there only if there is no other. */}}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "pico.metadata" (dict "root" $ "component" "server" "name" (printf "%s-upstream" (include "pico.fullname" $))) | nindent 2 }}
spec:
  secretName: {{ include "pico.upstreamSecret" $ }}
  {{- $name := default (include "pico.serviceHost" (dict "root" $ "port" "upstream")) $.Values.server.tls.upstreamServerName }}
  {{- $isAddress := regexMatch ":|^[0-9.]+$" $name }}
  {{- /* Vault and Venafi want a common name. It may have 64 characters, and public authorities refuse an address there. */}}
  {{- if and (not $isAddress) (le (len $name) 64) }}
  commonName: {{ quote $name }}
  {{- end }}
  {{ ternary "ipAddresses" "dnsNames" $isAddress }}: [{{ quote $name }}]
  issuerRef:
    {{- toYaml . | nindent 4 }}
{{- end }}
