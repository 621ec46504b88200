{{- define "xmpp-operator.bridgeRole" -}}
{{- printf "%s-bridge-secrets-%s" (include "xmpp-operator.name" .) .Release.Namespace -}}
{{- end -}}

{{- if and .Values.rbac.create .Values.bridgeNamespaceSelector }}
{{- $name := include "xmpp-operator.bridgeRole" . }}
{{- $account := include "xmpp-operator.serviceAccount" . }}
# The operator binds this role to itself in each selected namespace that has XmppBridges.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}
  labels:
    {{- include "xmpp-operator.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: ["secrets"]
    verbs: ["create", "delete", "get", "list", "patch", "watch"]
---
# RBAC cannot select namespaces by their labels, so this policy does.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels:
    {{- include "xmpp-operator.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: ["rbac.authorization.k8s.io"]
        apiVersions: ["v1"]
        operations: ["CREATE"]
        resources: ["rolebindings"]
  matchConditions:
    - name: from-the-operator
      expression: request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:{{ $account }}'
  variables:
    - name: labels
      expression: namespaceObject.metadata.labels
  validations:
    - expression: >-
        object.metadata.name == '{{ $name }}' && object.roleRef.kind == 'ClusterRole' && object.roleRef.name == '{{ $name }}' &&
        object.subjects.all(it, it.kind == 'ServiceAccount' && it.name == '{{ $account }}' && dyn(it)['namespace'] == '{{ .Release.Namespace }}')
      message: the operator may only bind its ClusterRole for bridges to its own ServiceAccount
    - expression: >-
        request.namespace in {{ .Values.bridgeNamespaces | default list | toJson }} || (true
        {{- range $key, $value := .Values.bridgeNamespaceSelector.matchLabels }}
        && {{ toJson $key }} in variables.labels && variables.labels[{{ toJson $key }}] == {{ toJson $value }}
        {{- end }}
        {{- range .Values.bridgeNamespaceSelector.matchExpressions }}
        && {{ if has .operator (list "NotIn" "DoesNotExist") }}!{{ end }}({{ toJson .key }} in variables.labels
        {{- if has .operator (list "In" "NotIn") }} && variables.labels[{{ toJson .key }}] in {{ toJson .values }}{{ end }})
        {{- end }})
      message: the namespace does not match the operator's Helm value bridgeNamespaceSelector
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels:
    {{- include "xmpp-operator.labels" . | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: ["Deny"]
{{- end }}
