{{- if and .Values.watchAllNamespaces .Values.watchNamespaces }}
{{- fail "watchAllNamespaces serves every namespace: leave watchNamespaces empty" }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "xmpp-operator.name" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "xmpp-operator.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels:
      {{- include "xmpp-operator.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "xmpp-operator.labels" . | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "xmpp-operator.serviceAccount" . }}
      enableServiceLinks: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ . | quote }}
        {{- end }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        {{- /* OpenShift gives each namespace user ids of its own, and refuses fixed ones. */}}
        {{- if not (.Capabilities.APIVersions.Has "security.openshift.io/v1") }}
        runAsUser: 65532
        runAsGroup: 65532
        {{- end }}
        seccompProfile:
          type: RuntimeDefault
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
            - name: XMPP_OPERATOR_LEASE
              value: {{ include "xmpp-operator.name" . | quote }}
            - name: XMPP_NODE_IMAGE
              value: {{ include "xmpp-operator.nodeImage" . | quote }}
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
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          {{- /* Pods that a rollout is about to end must not count. */}}
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels:
              {{- include "xmpp-operator.selector" . | nindent 14 }}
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
