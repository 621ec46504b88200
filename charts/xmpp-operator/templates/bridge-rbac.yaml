{{- if and .Values.rbac.create (or .Values.bridgeNamespaces .Values.bridgeNamespaceSelector) }}
{{- $root := . }}
{{- $selects := not (empty .Values.bridgeNamespaceSelector) }}
{{- $all := has "*" (.Values.bridgeNamespaces | default list) }}
{{- if and $all $selects }}
{{- fail "bridgeNamespaces has \"*\", so bridgeNamespaceSelector would exclude nothing: remove one of them" }}
{{- end }}
{{- $all = or $all $selects }}
{{- /* Releases in different namespaces can have the same name, and serve the same applications. */}}
{{- $name := printf "%s-bridges-%s" (include "xmpp-operator.name" .) .Release.Namespace }}
{{- /* A namespace that does not exist is skipped. Without a cluster to ask, `lookup` finds none. */}}
{{- $asked := lookup "v1" "Namespace" "" "default" }}
{{- range $namespace := ternary (list "*") .Values.bridgeNamespaces $all }}
{{- if or $all (not $asked) (eq $namespace $root.Release.Namespace) (lookup "v1" "Namespace" "" $namespace) }}
---
# What the operator does with XmppBridges. A test compares it with what the program asks for.
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ ternary "ClusterRole" "Role" $all }}
metadata:
  name: {{ $name }}
  {{- if not $all }}
  namespace: {{ $namespace | quote }}
  {{- end }}
  labels:
    {{- include "xmpp-operator.labels" $root | nindent 4 }}
rules:
  - apiGroups: ["xmppcluster.dev"]
    resources: ["xmppbridges"]
    verbs: ["list", "watch"]
  - apiGroups: ["xmppcluster.dev"]
    resources: ["xmppbridges/status"]
    verbs: ["patch"]
  - apiGroups: ["events.k8s.io"]
    resources: ["events"]
    verbs: ["create", "patch"]
  {{- if $all }}
  - apiGroups: [""]
    resources: ["namespaces"]
    verbs: ["get", "list", "watch"]
  {{- end }}
  {{- if $selects }}
  # The policy in bridge-selector.yaml confines these to the selected namespaces.
  - apiGroups: ["rbac.authorization.k8s.io"]
    resources: ["rolebindings"]
    verbs: ["create"]
  - apiGroups: ["rbac.authorization.k8s.io"]
    resources: ["rolebindings"]
    resourceNames: [{{ include "xmpp-operator.bridgeRole" $root | quote }}]
    verbs: ["delete", "list", "watch"]
  - apiGroups: ["rbac.authorization.k8s.io"]
    resources: ["clusterroles"]
    resourceNames: [{{ include "xmpp-operator.bridgeRole" $root | quote }}]
    verbs: ["bind"]
  {{- else }}
  - apiGroups: [""]
    resources: ["secrets"]
    verbs: ["create", "delete", "get", "list", "patch", "watch"]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ ternary "ClusterRoleBinding" "RoleBinding" $all }}
metadata:
  name: {{ $name }}
  {{- if not $all }}
  namespace: {{ $namespace | quote }}
  {{- end }}
  labels:
    {{- include "xmpp-operator.labels" $root | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ ternary "ClusterRole" "Role" $all }}
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ include "xmpp-operator.serviceAccount" $root }}
    namespace: {{ $root.Release.Namespace }}
{{- end }}
{{- end }}
{{- if not $all }}
---
# A Role is deleted with its namespace. This lets the operator tell that from a missing permission, and see labels.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}
  labels:
    {{- include "xmpp-operator.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: ["namespaces"]
    resourceNames: {{ toJson .Values.bridgeNamespaces }}
    verbs: ["get", "list", "watch"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name }}
  labels:
    {{- include "xmpp-operator.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ include "xmpp-operator.serviceAccount" . }}
    namespace: {{ .Release.Namespace }}
{{- end }}
{{- end }}
