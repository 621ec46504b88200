{{- if .Values.rbac.create }}
{{- $root := . }}
{{- $missing := include "xmpp-operator.missing" . | fromJsonArray }}
{{- range $namespace := include "xmpp-operator.namespaces" . | fromJsonArray }}
{{- if not (has $namespace $missing) }}
---
# What the operator does with clusters, in one namespace or in all. A test compares it with what the program asks for.
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ ternary "Role" "ClusterRole" (not $root.Values.watchAllNamespaces) }}
metadata:
  name: {{ include "xmpp-operator.name" $root }}
  {{- if not $root.Values.watchAllNamespaces }}
  namespace: {{ $namespace }}
  {{- end }}
  labels:
    {{- include "xmpp-operator.labels" $root | nindent 4 }}
rules:
  - apiGroups: ["xmppcluster.dev"]
    resources: ["xmppclusters"]
    verbs: ["list", "patch", "watch"]
  - apiGroups: ["xmppcluster.dev"]
    resources: ["xmppclusters/status"]
    verbs: ["patch"]
  - apiGroups: [""]
    resources: ["configmaps"]
    verbs: ["create", "delete", "get", "list", "patch", "watch"]
  - apiGroups: [""]
    resources: ["secrets", "services"]
    verbs: ["create", "delete", "get", "list", "patch", "watch"]
  - apiGroups: [""]
    resources: ["pods"]
    verbs: ["create", "delete", "get", "list", "patch", "watch"]
  - apiGroups: [""]
    resources: ["persistentvolumeclaims"]
    verbs: ["create", "delete", "get", "list", "patch", "watch"]
  - apiGroups: ["batch"]
    resources: ["cronjobs"]
    verbs: ["create", "delete", "get", "list", "patch", "watch"]
  - apiGroups: ["batch"]
    resources: ["jobs"]
    verbs: ["create", "delete", "list", "patch", "watch"]
  - apiGroups: ["apps"]
    resources: ["statefulsets"]
    verbs: ["create", "delete", "get", "list", "patch", "watch"]
  - apiGroups: ["apps"]
    resources: ["controllerrevisions"]
    verbs: ["get"]
  - apiGroups: ["policy"]
    resources: ["poddisruptionbudgets"]
    verbs: ["create", "delete", "get", "list", "patch", "watch"]
  - apiGroups: ["networking.k8s.io"]
    resources: ["networkpolicies"]
    verbs: ["create", "delete", "get", "list", "patch", "watch"]
  - apiGroups: ["events.k8s.io"]
    resources: ["events"]
    verbs: ["create", "list", "patch"]
  # Only if a cluster asks for them: ways in for browsers, certificates of cert-manager, records of ExternalDNS, the proxy for Jitsi.
  - apiGroups: ["apps"]
    resources: ["daemonsets"]
    verbs: ["create", "delete", "get", "patch"]
  - apiGroups: ["networking.k8s.io"]
    resources: ["ingresses"]
    verbs: ["create", "delete", "get", "patch"]
  - apiGroups: ["gateway.networking.k8s.io"]
    resources: ["backendtlspolicies", "httproutes"]
    verbs: ["create", "delete", "get", "patch"]
  - apiGroups: ["cert-manager.io"]
    resources: ["certificates"]
    verbs: ["create", "delete", "get", "patch"]
  - apiGroups: ["externaldns.k8s.io"]
    resources: ["dnsendpoints"]
    verbs: ["create", "delete", "get", "patch"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ ternary "RoleBinding" "ClusterRoleBinding" (not $root.Values.watchAllNamespaces) }}
metadata:
  name: {{ include "xmpp-operator.name" $root }}
  {{- if not $root.Values.watchAllNamespaces }}
  namespace: {{ $namespace }}
  {{- end }}
  labels:
    {{- include "xmpp-operator.labels" $root | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ ternary "Role" "ClusterRole" (not $root.Values.watchAllNamespaces) }}
  name: {{ include "xmpp-operator.name" $root }}
subjects:
  - kind: ServiceAccount
    name: {{ include "xmpp-operator.serviceAccount" $root }}
    namespace: {{ $root.Release.Namespace }}
{{- end }}
{{- end }}
---
# Which replica acts.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "xmpp-operator.name" . }}-lease
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "xmpp-operator.labels" . | nindent 4 }}
rules:
  - apiGroups: ["coordination.k8s.io"]
    resources: ["leases"]
    verbs: ["create"]
  - apiGroups: ["coordination.k8s.io"]
    resources: ["leases"]
    resourceNames: [{{ include "xmpp-operator.name" . | quote }}]
    verbs: ["get", "update"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "xmpp-operator.name" . }}-lease
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "xmpp-operator.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "xmpp-operator.name" . }}-lease
subjects:
  - kind: ServiceAccount
    name: {{ include "xmpp-operator.serviceAccount" . }}
    namespace: {{ .Release.Namespace }}
{{- if include "xmpp-operator.readsNodes" . }}
---
# The zones of the members.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "xmpp-operator.name" . }}-nodes-{{ .Release.Namespace }}
  labels:
    {{- include "xmpp-operator.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: ["nodes"]
    verbs: ["get"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ include "xmpp-operator.name" . }}-nodes-{{ .Release.Namespace }}
  labels:
    {{- include "xmpp-operator.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ include "xmpp-operator.name" . }}-nodes-{{ .Release.Namespace }}
subjects:
  - kind: ServiceAccount
    name: {{ include "xmpp-operator.serviceAccount" . }}
    namespace: {{ .Release.Namespace }}
{{- end }}
{{- end }}
