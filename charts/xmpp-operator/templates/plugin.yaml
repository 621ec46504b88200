{{- if .Values.plugin.role }}
# What a user of `kubectl xmpp` needs, to be bound in the clusters' namespaces. A test compares it with what the program asks for.
# The right to run commands in a member's pod is the right to all that the member may: give it to administrators.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "xmpp-operator.name" . }}-plugin
  labels:
    {{- include "xmpp-operator.labels" . | nindent 4 }}
rules:
  - apiGroups: ["xmppcluster.dev"]
    resources: ["xmppclusters"]
    verbs: ["get", "list"]
  - apiGroups: ["xmppcluster.dev"]
    resources: ["xmppbridges"]
    verbs: ["list"]
  - apiGroups: [""]
    resources: ["pods", "persistentvolumeclaims"]
    verbs: ["list"]
  - apiGroups: [""]
    resources: ["pods/exec", "pods/portforward"]
    verbs: ["create", "get"]
  - apiGroups: [""]
    resources: ["pods", "pods/log", "configmaps"]
    verbs: ["get"]
  - apiGroups: ["apps"]
    resources: ["statefulsets"]
    verbs: ["get"]
  - apiGroups: ["batch"]
    resources: ["jobs"]
    verbs: ["list"]
  - apiGroups: ["events.k8s.io"]
    resources: ["events"]
    verbs: ["list"]
{{- end }}
