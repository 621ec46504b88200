{{- $policy := .Values.networkPolicy | default dict }}
{{- if $policy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "xmpp-operator.name" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "xmpp-operator.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "xmpp-operator.selector" . | nindent 6 }}
  policyTypes: ["Ingress", "Egress"]
  ingress:
    - ports:
        - {protocol: TCP, port: 9090}
      {{- with $policy.metricsPeers }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- with $policy.ingress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  egress:
    {{- include "xmpp-operator.dnsRule" . | nindent 4 }}
    # The API server is no pod, and a policy sees the port behind its Service.
    - ports:
        {{- range $policy.apiServerPorts | default (list 443 6443 8443) }}
        - {protocol: TCP, port: {{ . }}}
        {{- end }}
    # The admin port of the members.
    - ports:
        - {protocol: TCP, port: 8443}
      to:
        - namespaceSelector: {}
          podSelector:
            matchLabels:
              app.kubernetes.io/name: xmpp-node
    {{- with $policy.egress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
