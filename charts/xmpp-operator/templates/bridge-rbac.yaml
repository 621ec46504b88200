{{- if and .Values.rbac.create .Values.bridgeNamespaces }}
{{- $root := . }}
{{- $all := has "*" .Values.bridgeNamespaces }}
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
  - apiGroups: [""]
    resources: ["secrets"]
    verbs: ["create", "delete", "get", "list", "patch", "watch"]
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
# A Role is deleted with its namespace. This lets the operator tell that from a missing permission.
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
    verbs: ["get"]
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
