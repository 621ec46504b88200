{{- if and .Values.rbac.create .Values.rbac.aggregate .Values.crds.create }}
# Adds XmppClusters and XmppBridges to the ClusterRoles `view`, `edit` and `admin` of Kubernetes.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "xmpp-operator.name" . }}-view
  labels:
    {{- include "xmpp-operator.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: ["xmppcluster.dev"]
    resources: ["xmppclusters", "xmppclusters/status", "xmppbridges", "xmppbridges/status"]
    verbs: ["get", "list", "watch"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "xmpp-operator.name" . }}-edit
  labels:
    {{- include "xmpp-operator.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: ["xmppcluster.dev"]
    resources: ["xmppclusters", "xmppclusters/scale", "xmppbridges"]
    verbs: ["create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"]
{{- end }}
