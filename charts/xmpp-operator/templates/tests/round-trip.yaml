# `helm test` speaks XMPP: a cluster of one member is made, a bridge finds it by SRV, registers with the generated Secret,
# sends itself a message through the replicated log, and ends well when that came back.
{{- $namespace := index (include "xmpp-operator.namespaces" . | fromJsonArray) 0 }}
{{- $name := printf "%s-test" (include "xmpp-operator.name" . | trunc 35 | trimSuffix "-") }}
{{- $secrets := include "xmpp-operator.pullSecrets" . | fromJsonArray }}
{{- $shared := dict }}
{{- range $field, $value := dict "imagePullSecrets" $secrets "nodeSelector" .Values.nodeSelector "tolerations" .Values.tolerations }}
{{- if $value }}
{{- $_ := set $shared $field $value }}
{{- end }}
{{- end }}
{{- $common := dict }}
{{- range $key, $value := .Values.commonLabels }}
{{- /* The operator sets these itself. */}}
{{- if not (regexMatch "^app[.]kubernetes[.]io/(name|instance|component|part-of|managed-by)$" $key) }}
{{- $_ := set $common $key $value }}
{{- end }}
{{- end }}
{{- $probe := dict "xmppcluster.dev/probe" $name }}
apiVersion: xmppcluster.dev/v1alpha1
kind: XmppCluster
metadata:
  name: {{ $name }}
  namespace: {{ $namespace }}
  {{- with .Values.commonLabels }}
  labels:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-weight: "0"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  domain: {{ .Values.tests.domain | quote }}
  replicas: 1
  image: {{ include "xmpp-operator.nodeImage" . | quote }}
  imagePullPolicy: {{ .Values.image.pullPolicy }}
  storage:
    size: 256Mi
    whenDeleted: Delete
  bridges:
    - name: probe
  {{- with $common }}
  commonMetadata:
    labels:
      {{- toYaml . | nindent 6 }}
  {{- end }}
  {{- with $shared }}
  podTemplate:
    spec:
      {{- toYaml . | nindent 6 }}
  {{- end }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-probe
  namespace: {{ $namespace }}
  {{- with .Values.commonLabels }}
  labels:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-weight: "0"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  podSelector:
    matchLabels:
      {{- toYaml $probe | nindent 6 }}
  policyTypes: ["Egress"]
  egress:
    {{- include "xmpp-operator.dnsRule" . | nindent 4 }}
    - ports:
        - {protocol: TCP, port: 5223}
      to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: xmpp-node
              app.kubernetes.io/instance: {{ $name | quote }}
    {{- with (.Values.networkPolicy).egress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
---
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-probe
  namespace: {{ $namespace }}
  labels:
    {{- merge dict $probe (.Values.podLabels | default dict) (.Values.commonLabels | default dict) | toYaml | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-weight: "1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  {{- with $shared }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
  securityContext:
    {{- $context := include "xmpp-operator.podSecurityContext" . | fromYaml }}
    {{- include "xmpp-operator.override" (list $context (dict "fsGroup" ($context.fsGroup | default $context.runAsGroup))) | nindent 4 }}
  containers:
    - name: callbridge
      image: {{ include "xmpp-operator.nodeImage" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command: ["callbridge"]
      args: ["--binding", "/bindings/xmpp", "--probe"]
      securityContext:
        {{- include "xmpp-operator.securityContext" . | nindent 8 }}
      volumeMounts:
        - name: binding
          mountPath: /bindings/xmpp
          readOnly: true
  volumes:
    - name: binding
      secret:
        secretName: {{ $name }}-bridge-probe
        defaultMode: 0440
