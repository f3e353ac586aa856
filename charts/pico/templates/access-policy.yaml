{{- if .Values.crd.install }}
{{- $name := printf "%s-blank-access" (include "pico.clusterName" .) }}
# The CRDs refuse a blank access, but kubectl apply removes the key before it sends the resource. Only its annotation still shows it.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "crd" "name" $name "clusterScoped" true) | nindent 2 }}
spec:
  failurePolicy: Fail
  # The defaults are spelled out. This field is atomic, so a server-side apply would conflict with those that the API server adds.
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - {apiGroups: [pico.dev], apiVersions: ["*"], resources: [picoendpoints, picocustomers], operations: [CREATE, UPDATE], scope: "*"}
  variables:
    - name: applied
      expression: object.metadata.?annotations['kubectl.kubernetes.io/last-applied-configuration'].orValue('')
    # A stored resource can still be labeled, patched and deleted.
    - name: isStored
      expression: >-
        oldObject != null && oldObject.metadata.?annotations['kubectl.kubernetes.io/last-applied-configuration'].orValue('') == variables.applied
    # A backup has the annotation too. Backup tools name no field manager, whereas kubectl apply and the GitOps tools built on it do.
    - name: isRestored
      expression: >-
        oldObject == null && request.options.?fieldManager.orValue('') in ['', 'kubectl-create']
  validations:
    - expression: >-
        variables.isStored || variables.isRestored || !variables.applied.matches('"spec":.*[{,]"access":null')
      message: "access is blank, which would leave the endpoint open: indent its settings below it, such as 'token: true', or remove the key"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "crd" "name" $name "clusterScoped" true) | nindent 2 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
{{- end }}
