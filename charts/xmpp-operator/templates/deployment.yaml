{{- if and .Values.watchAllNamespaces .Values.watchNamespaces }}
{{- fail "watchAllNamespaces serves every namespace: leave watchNamespaces empty" }}
{{- end }}
{{- if eq (toString .Values.enabled) "false" }}
{{- fail (printf "enabled is false, but has no effect: add `condition: %s.enabled` to the dependency in the parent's Chart.yaml" .Chart.Name) }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "xmpp-operator.name" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "xmpp-operator.labels" . | nindent 4 }}
  {{- with .Values.deploymentAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels:
      {{- include "xmpp-operator.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "xmpp-operator.labelsWith" (list . .Values.podLabels) | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "xmpp-operator.serviceAccount" . }}
      enableServiceLinks: false
      {{- with include "xmpp-operator.pullSecrets" . | fromJsonArray }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext:
        {{- include "xmpp-operator.podSecurityContext" . | nindent 8 }}
      containers:
        - name: xmpp-operator
          image: {{ include "xmpp-operator.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: XMPP_OPERATOR_NAMESPACES
              value: {{ ternary "*" (include "xmpp-operator.namespaces" . | fromJsonArray | join ",") .Values.watchAllNamespaces | quote }}
            {{- with .Values.bridgeNamespaces }}
            - name: XMPP_OPERATOR_BRIDGE_NAMESPACES
              value: {{ join "," . | quote }}
            {{- end }}
            {{- with .Values.bridgeNamespaceSelector }}
            - name: XMPP_OPERATOR_BRIDGE_NAMESPACE_SELECTOR
              value: {{ toJson . | quote }}
            - name: XMPP_OPERATOR_BRIDGE_ROLE
              value: {{ include "xmpp-operator.bridgeRole" $ | quote }}
            - name: XMPP_OPERATOR_SERVICE_ACCOUNT
              value: {{ include "xmpp-operator.serviceAccount" $ | quote }}
            {{- end }}
            - name: XMPP_OPERATOR_LEASE
              value: {{ include "xmpp-operator.name" . | quote }}
            - name: XMPP_NODE_IMAGE
              value: {{ include "xmpp-operator.nodeImage" . | quote }}
            {{- with .Values.proxyImage }}
            - name: XMPP_PROXY_IMAGE
              value: {{ . | quote }}
            {{- end }}
            {{- with .Values.commonLabels }}
            - name: XMPP_OPERATOR_LABELS
              value: {{ toJson . | quote }}
            {{- end }}
            {{- if include "xmpp-operator.readsNodes" . }}
            - name: XMPP_OPERATOR_READ_NODES
              value: "true"
            {{- end }}
            {{- with .Values.clusterDomain }}
            - name: XMPP_CLUSTER_DOMAIN
              value: {{ . | quote }}
            {{- end }}
            - name: XMPP_LOG
              value: {{ .Values.logFilter | quote }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - name: metrics
              containerPort: 9090
              protocol: TCP
          livenessProbe:
            httpGet:
              path: /livez
              port: metrics
          readinessProbe:
            httpGet:
              path: /readyz
              port: metrics
            periodSeconds: 2
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            {{- include "xmpp-operator.securityContext" . | nindent 12 }}
          {{- with .Values.extraVolumeMounts }}
          volumeMounts:
            {{- toYaml . | nindent 12 }}
          {{- end }}
      {{- with .Values.extraVolumes }}
      volumes:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.dnsConfig }}
      dnsConfig:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        {{- $own := dict "matchLabels" (include "xmpp-operator.selector" . | fromYaml) }}
        {{- range .Values.topologySpreadConstraints }}
        - {{ include "xmpp-operator.override" (list (dict "labelSelector" $own) .) | indent 10 | trim }}
        {{- else }}
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          {{- /* Pods that a rollout is about to end must not count. */}}
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels:
              {{- include "xmpp-operator.selector" . | nindent 14 }}
        {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
