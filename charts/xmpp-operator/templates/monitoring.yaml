{{- $monitoring := .Values.monitoring }}
{{- $name := include "xmpp-operator.name" . }}
{{- if $monitoring.podMonitor }}
---
# The members. Alerts and dashboard know a cluster by its namespace and the label xmpp_cluster.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}-members
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "xmpp-operator.labels" . | fromYaml | merge (deepCopy ($monitoring.labels | default dict)) | toYaml | nindent 4 }}
spec:
  namespaceSelector:
    {{- if .Values.watchAllNamespaces }}
    any: true
    {{- else }}
    matchNames:
      {{- include "xmpp-operator.namespaces" . | fromJsonArray | toYaml | nindent 6 }}
    {{- end }}
  selector:
    matchLabels:
      app.kubernetes.io/name: xmpp-node
      app.kubernetes.io/managed-by: xmpp-operator
  podMetricsEndpoints:
    - port: metrics
      interval: {{ $monitoring.interval }}
      relabelings:
        - sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_instance]
          targetLabel: xmpp_cluster
{{- end }}
{{- if $monitoring.serviceMonitor }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "xmpp-operator.labels" . | nindent 4 }}
spec:
  # Each replica is scraped by itself, also while it waits for the Lease.
  clusterIP: None
  selector:
    {{- include "xmpp-operator.selector" . | nindent 4 }}
  ports:
    - name: metrics
      port: 9090
      targetPort: metrics
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "xmpp-operator.labels" . | fromYaml | merge (deepCopy ($monitoring.labels | default dict)) | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "xmpp-operator.selector" . | nindent 6 }}
  endpoints:
    - port: metrics
      interval: {{ $monitoring.interval }}
{{- end }}
{{- if $monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "xmpp-operator.labels" . | fromYaml | merge (deepCopy ($monitoring.labels | default dict)) | toYaml | nindent 4 }}
spec:
  {{- $rules := .Files.Get "files/alerts.yaml" }}
  {{- with $monitoring.docs }}
  {{- $rules = replace "runbook_url: how-to/monitoring.md" (printf "runbook_url: %s/how-to/monitoring.md" (trimSuffix "/" .)) $rules }}
  {{- end }}
  {{- $rules | fromYaml | toYaml | nindent 2 }}
{{- end }}
{{- if $monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "xmpp-operator.labels" . | nindent 4 }}
    grafana_dashboard: "1"
data:
  xmpp.json: |
    {{- .Files.Get "files/dashboard.json" | nindent 4 }}
{{- end }}
