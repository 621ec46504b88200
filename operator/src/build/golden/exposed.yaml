---
apiVersion: v1
data:
  xmpp-0.toml: |
    [node]
    name = "xmpp-0"
    dir = "/var/lib/xmpp/node"

    [xmpp]
    domain = "example.test"

    [component]
    listen = "[::]:5223"
    certificate = "/etc/xmpp/certificate/tls.crt"
    key = "/etc/xmpp/certificate/tls.key"

    [peer]
    listen = "[::]:7222"
    advertise = "xmpp-0.xmpp-nodes.calls.svc.cluster.local:7222"
    certificate = "/etc/xmpp/node-certificates/xmpp-0.crt"
    key = "/etc/xmpp/node-certificates/xmpp-0.key"
    ca = "/etc/xmpp/node-certificates/ca.crt"

    [admin]
    listen = "[::]:8443"

    [metrics]
    listen = "[::]:9090"

    [web]
    listen = "off"

    [cluster]

    [limits]
    max_stanza_bytes = 262144
    max_depth = 64
    connections = 10000
    unauthenticated = 512
    failed_handshakes = 5
    failed_handshakes_per_address = 100
    failed_handshakes_per_bridge = 20
    handshake_timeout = "10s"
    session_queue_stanzas = 10000
    session_queue_bytes = 16777216
    state_bytes = 268435456
    session_window_stanzas = 256
    session_window_bytes = 1048576
    snapshot_log_bytes = 8388608

    [timing]
    detach_timeout = "30s"
    quorum_grace = "5s"
    heartbeat = "50ms"
    election_min = "150ms"
    election_max = "300ms"
    silence = "300ms"
    barrier_timeout = "10s"
    idle_timeout = "30s"
    handshake_backoff = "1s"
    handshake_backoff_max = "30s"
    stop_timeout = "10s"
  xmpp-1.toml: |
    [node]
    name = "xmpp-1"
    dir = "/var/lib/xmpp/node"

    [xmpp]
    domain = "example.test"

    [component]
    listen = "[::]:5223"
    certificate = "/etc/xmpp/certificate/tls.crt"
    key = "/etc/xmpp/certificate/tls.key"

    [peer]
    listen = "[::]:7222"
    advertise = "xmpp-1.xmpp-nodes.calls.svc.cluster.local:7222"
    certificate = "/etc/xmpp/node-certificates/xmpp-1.crt"
    key = "/etc/xmpp/node-certificates/xmpp-1.key"
    ca = "/etc/xmpp/node-certificates/ca.crt"

    [admin]
    listen = "[::]:8443"

    [metrics]
    listen = "[::]:9090"

    [web]
    listen = "off"

    [cluster]

    [limits]
    max_stanza_bytes = 262144
    max_depth = 64
    connections = 10000
    unauthenticated = 512
    failed_handshakes = 5
    failed_handshakes_per_address = 100
    failed_handshakes_per_bridge = 20
    handshake_timeout = "10s"
    session_queue_stanzas = 10000
    session_queue_bytes = 16777216
    state_bytes = 268435456
    session_window_stanzas = 256
    session_window_bytes = 1048576
    snapshot_log_bytes = 8388608

    [timing]
    detach_timeout = "30s"
    quorum_grace = "5s"
    heartbeat = "50ms"
    election_min = "150ms"
    election_max = "300ms"
    silence = "300ms"
    barrier_timeout = "10s"
    idle_timeout = "30s"
    handshake_backoff = "1s"
    handshake_backoff_max = "30s"
    stop_timeout = "10s"
  xmpp-2.toml: |
    [node]
    name = "xmpp-2"
    dir = "/var/lib/xmpp/node"

    [xmpp]
    domain = "example.test"

    [component]
    listen = "[::]:5223"
    certificate = "/etc/xmpp/certificate/tls.crt"
    key = "/etc/xmpp/certificate/tls.key"

    [peer]
    listen = "[::]:7222"
    advertise = "xmpp-2.xmpp-nodes.calls.svc.cluster.local:7222"
    certificate = "/etc/xmpp/node-certificates/xmpp-2.crt"
    key = "/etc/xmpp/node-certificates/xmpp-2.key"
    ca = "/etc/xmpp/node-certificates/ca.crt"

    [admin]
    listen = "[::]:8443"

    [metrics]
    listen = "[::]:9090"

    [web]
    listen = "off"

    [cluster]

    [limits]
    max_stanza_bytes = 262144
    max_depth = 64
    connections = 10000
    unauthenticated = 512
    failed_handshakes = 5
    failed_handshakes_per_address = 100
    failed_handshakes_per_bridge = 20
    handshake_timeout = "10s"
    session_queue_stanzas = 10000
    session_queue_bytes = 16777216
    state_bytes = 268435456
    session_window_stanzas = 256
    session_window_bytes = 1048576
    snapshot_log_bytes = 8388608

    [timing]
    detach_timeout = "30s"
    quorum_grace = "5s"
    heartbeat = "50ms"
    election_min = "150ms"
    election_max = "300ms"
    silence = "300ms"
    barrier_timeout = "10s"
    idle_timeout = "30s"
    handshake_backoff = "1s"
    handshake_backoff_max = "30s"
    stop_timeout = "10s"
  xmpp-3.toml: |
    [node]
    name = "xmpp-3"
    dir = "/var/lib/xmpp/node"

    [xmpp]
    domain = "example.test"

    [component]
    listen = "[::]:5223"
    certificate = "/etc/xmpp/certificate/tls.crt"
    key = "/etc/xmpp/certificate/tls.key"

    [peer]
    listen = "[::]:7222"
    advertise = "xmpp-3.xmpp-nodes.calls.svc.cluster.local:7222"
    certificate = "/etc/xmpp/node-certificates/xmpp-3.crt"
    key = "/etc/xmpp/node-certificates/xmpp-3.key"
    ca = "/etc/xmpp/node-certificates/ca.crt"

    [admin]
    listen = "[::]:8443"

    [metrics]
    listen = "[::]:9090"

    [web]
    listen = "off"

    [cluster]

    [limits]
    max_stanza_bytes = 262144
    max_depth = 64
    connections = 10000
    unauthenticated = 512
    failed_handshakes = 5
    failed_handshakes_per_address = 100
    failed_handshakes_per_bridge = 20
    handshake_timeout = "10s"
    session_queue_stanzas = 10000
    session_queue_bytes = 16777216
    state_bytes = 268435456
    session_window_stanzas = 256
    session_window_bytes = 1048576
    snapshot_log_bytes = 8388608

    [timing]
    detach_timeout = "30s"
    quorum_grace = "5s"
    heartbeat = "50ms"
    election_min = "150ms"
    election_max = "300ms"
    silence = "300ms"
    barrier_timeout = "10s"
    idle_timeout = "30s"
    handshake_backoff = "1s"
    handshake_backoff_max = "30s"
    stop_timeout = "10s"
  xmpp-4.toml: |
    [node]
    name = "xmpp-4"
    dir = "/var/lib/xmpp/node"

    [xmpp]
    domain = "example.test"

    [component]
    listen = "[::]:5223"
    certificate = "/etc/xmpp/certificate/tls.crt"
    key = "/etc/xmpp/certificate/tls.key"

    [peer]
    listen = "[::]:7222"
    advertise = "xmpp-4.xmpp-nodes.calls.svc.cluster.local:7222"
    certificate = "/etc/xmpp/node-certificates/xmpp-4.crt"
    key = "/etc/xmpp/node-certificates/xmpp-4.key"
    ca = "/etc/xmpp/node-certificates/ca.crt"

    [admin]
    listen = "[::]:8443"

    [metrics]
    listen = "[::]:9090"

    [web]
    listen = "off"

    [cluster]

    [limits]
    max_stanza_bytes = 262144
    max_depth = 64
    connections = 10000
    unauthenticated = 512
    failed_handshakes = 5
    failed_handshakes_per_address = 100
    failed_handshakes_per_bridge = 20
    handshake_timeout = "10s"
    session_queue_stanzas = 10000
    session_queue_bytes = 16777216
    state_bytes = 268435456
    session_window_stanzas = 256
    session_window_bytes = 1048576
    snapshot_log_bytes = 8388608

    [timing]
    detach_timeout = "30s"
    quorum_grace = "5s"
    heartbeat = "50ms"
    election_min = "150ms"
    election_max = "300ms"
    silence = "300ms"
    barrier_timeout = "10s"
    idle_timeout = "30s"
    handshake_backoff = "1s"
    handshake_backoff_max = "30s"
    stop_timeout = "10s"
  xmpp-5.toml: |
    [node]
    name = "xmpp-5"
    dir = "/var/lib/xmpp/node"

    [xmpp]
    domain = "example.test"

    [component]
    listen = "[::]:5223"
    certificate = "/etc/xmpp/certificate/tls.crt"
    key = "/etc/xmpp/certificate/tls.key"

    [peer]
    listen = "[::]:7222"
    advertise = "xmpp-5.xmpp-nodes.calls.svc.cluster.local:7222"
    certificate = "/etc/xmpp/node-certificates/xmpp-5.crt"
    key = "/etc/xmpp/node-certificates/xmpp-5.key"
    ca = "/etc/xmpp/node-certificates/ca.crt"

    [admin]
    listen = "[::]:8443"

    [metrics]
    listen = "[::]:9090"

    [web]
    listen = "off"

    [cluster]

    [limits]
    max_stanza_bytes = 262144
    max_depth = 64
    connections = 10000
    unauthenticated = 512
    failed_handshakes = 5
    failed_handshakes_per_address = 100
    failed_handshakes_per_bridge = 20
    handshake_timeout = "10s"
    session_queue_stanzas = 10000
    session_queue_bytes = 16777216
    state_bytes = 268435456
    session_window_stanzas = 256
    session_window_bytes = 1048576
    snapshot_log_bytes = 8388608

    [timing]
    detach_timeout = "30s"
    quorum_grace = "5s"
    heartbeat = "50ms"
    election_min = "150ms"
    election_max = "300ms"
    silence = "300ms"
    barrier_timeout = "10s"
    idle_timeout = "30s"
    handshake_backoff = "1s"
    handshake_backoff_max = "30s"
    stop_timeout = "10s"
  xmpp-6.toml: |
    [node]
    name = "xmpp-6"
    dir = "/var/lib/xmpp/node"

    [xmpp]
    domain = "example.test"

    [component]
    listen = "[::]:5223"
    certificate = "/etc/xmpp/certificate/tls.crt"
    key = "/etc/xmpp/certificate/tls.key"

    [peer]
    listen = "[::]:7222"
    advertise = "xmpp-6.xmpp-nodes.calls.svc.cluster.local:7222"
    certificate = "/etc/xmpp/node-certificates/xmpp-6.crt"
    key = "/etc/xmpp/node-certificates/xmpp-6.key"
    ca = "/etc/xmpp/node-certificates/ca.crt"

    [admin]
    listen = "[::]:8443"

    [metrics]
    listen = "[::]:9090"

    [web]
    listen = "off"

    [cluster]

    [limits]
    max_stanza_bytes = 262144
    max_depth = 64
    connections = 10000
    unauthenticated = 512
    failed_handshakes = 5
    failed_handshakes_per_address = 100
    failed_handshakes_per_bridge = 20
    handshake_timeout = "10s"
    session_queue_stanzas = 10000
    session_queue_bytes = 16777216
    state_bytes = 268435456
    session_window_stanzas = 256
    session_window_bytes = 1048576
    snapshot_log_bytes = 8388608

    [timing]
    detach_timeout = "30s"
    quorum_grace = "5s"
    heartbeat = "50ms"
    election_min = "150ms"
    election_max = "300ms"
    silence = "300ms"
    barrier_timeout = "10s"
    idle_timeout = "30s"
    handshake_backoff = "1s"
    handshake_backoff_max = "30s"
    stop_timeout = "10s"
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/component: member
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-node
    app.kubernetes.io/part-of: xmpp-cluster
  name: xmpp-config
  namespace: calls
  ownerReferences:
  - apiVersion: xmppcluster.dev/v1alpha1
    controller: true
    kind: XmppCluster
    name: xmpp
    uid: 11111111-2222-3333-4444-555555555555
---
apiVersion: v1
data:
  ca.crt: |
    a certificate
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/component: member
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-node
    app.kubernetes.io/part-of: xmpp-cluster
  name: xmpp-trust
  namespace: calls
  ownerReferences:
  - apiVersion: xmppcluster.dev/v1alpha1
    controller: true
    kind: XmppCluster
    name: xmpp
    uid: 11111111-2222-3333-4444-555555555555
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: member
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-node
    app.kubernetes.io/part-of: xmpp-cluster
  name: xmpp-nodes
  namespace: calls
  ownerReferences:
  - apiVersion: xmppcluster.dev/v1alpha1
    controller: true
    kind: XmppCluster
    name: xmpp
    uid: 11111111-2222-3333-4444-555555555555
spec:
  clusterIP: None
  ports:
  - name: xmpp-peer
    port: 7222
    protocol: TCP
    targetPort: 7222
  - name: admin
    port: 8443
    protocol: TCP
    targetPort: 8443
  - name: metrics
    port: 9090
    protocol: TCP
    targetPort: 9090
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/name: xmpp-node
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: member
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-node
    app.kubernetes.io/part-of: xmpp-cluster
  name: xmpp
  namespace: calls
  ownerReferences:
  - apiVersion: xmppcluster.dev/v1alpha1
    controller: true
    kind: XmppCluster
    name: xmpp
    uid: 11111111-2222-3333-4444-555555555555
spec:
  clusterIP: None
  ports:
  - name: xmpp-component
    port: 5223
    protocol: TCP
    targetPort: 5223
  selector:
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/name: xmpp-node
    xmppcluster.dev/serving: "true"
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: member
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-node
    app.kubernetes.io/part-of: xmpp-cluster
  name: xmpp-0-outside
  namespace: calls
  ownerReferences:
  - apiVersion: xmppcluster.dev/v1alpha1
    controller: true
    kind: XmppCluster
    name: xmpp
    uid: 11111111-2222-3333-4444-555555555555
spec:
  externalTrafficPolicy: Local
  ports:
  - name: xmpp-component
    port: 5223
    protocol: TCP
    targetPort: 5223
  selector:
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/name: xmpp-node
    statefulset.kubernetes.io/pod-name: xmpp-0
    xmppcluster.dev/serving: "true"
  type: NodePort
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: member
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-node
    app.kubernetes.io/part-of: xmpp-cluster
  name: xmpp-1-outside
  namespace: calls
  ownerReferences:
  - apiVersion: xmppcluster.dev/v1alpha1
    controller: true
    kind: XmppCluster
    name: xmpp
    uid: 11111111-2222-3333-4444-555555555555
spec:
  externalTrafficPolicy: Local
  ports:
  - name: xmpp-component
    port: 5223
    protocol: TCP
    targetPort: 5223
  selector:
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/name: xmpp-node
    statefulset.kubernetes.io/pod-name: xmpp-1
    xmppcluster.dev/serving: "true"
  type: NodePort
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: member
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-node
    app.kubernetes.io/part-of: xmpp-cluster
  name: xmpp-2-outside
  namespace: calls
  ownerReferences:
  - apiVersion: xmppcluster.dev/v1alpha1
    controller: true
    kind: XmppCluster
    name: xmpp
    uid: 11111111-2222-3333-4444-555555555555
spec:
  externalTrafficPolicy: Local
  ports:
  - name: xmpp-component
    port: 5223
    protocol: TCP
    targetPort: 5223
  selector:
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/name: xmpp-node
    statefulset.kubernetes.io/pod-name: xmpp-2
    xmppcluster.dev/serving: "true"
  type: NodePort
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: member
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-node
    app.kubernetes.io/part-of: xmpp-cluster
  name: xmpp
  namespace: calls
  ownerReferences:
  - apiVersion: xmppcluster.dev/v1alpha1
    controller: true
    kind: XmppCluster
    name: xmpp
    uid: 11111111-2222-3333-4444-555555555555
spec:
  egress:
  - ports:
    - port: 7222
      protocol: TCP
    to:
    - podSelector:
        matchLabels:
          app.kubernetes.io/instance: xmpp
          app.kubernetes.io/name: xmpp-node
  - ports:
    - port: 53
      protocol: TCP
    - port: 53
      protocol: UDP
    - port: 5353
      protocol: TCP
    - port: 5353
      protocol: UDP
    - port: 8053
      protocol: TCP
    - port: 8053
      protocol: UDP
  ingress:
  - ports:
    - port: 5223
      protocol: TCP
  - ports:
    - port: 9090
      protocol: TCP
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/instance: xmpp
          app.kubernetes.io/name: xmpp-node
    ports:
    - port: 7222
      protocol: TCP
  - from:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: xmpp-operator
      podSelector:
        matchLabels:
          app.kubernetes.io/name: xmpp-operator
    ports:
    - port: 8443
      protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/instance: xmpp
      app.kubernetes.io/name: xmpp-node
  policyTypes:
  - Ingress
  - Egress
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/component: member
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-node
    app.kubernetes.io/part-of: xmpp-cluster
  name: xmpp-protected
  namespace: calls
  ownerReferences:
  - apiVersion: xmppcluster.dev/v1alpha1
    controller: true
    kind: XmppCluster
    name: xmpp
    uid: 11111111-2222-3333-4444-555555555555
spec:
  maxUnavailable: 0
  selector:
    matchExpressions:
    - key: xmppcluster.dev/disruption
      operator: NotIn
      values:
      - budgeted
      - allowed
    matchLabels:
      app.kubernetes.io/instance: xmpp
      app.kubernetes.io/name: xmpp-node
  unhealthyPodEvictionPolicy: IfHealthyBudget
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/component: member
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-node
    app.kubernetes.io/part-of: xmpp-cluster
  name: xmpp
  namespace: calls
  ownerReferences:
  - apiVersion: xmppcluster.dev/v1alpha1
    controller: true
    kind: XmppCluster
    name: xmpp
    uid: 11111111-2222-3333-4444-555555555555
spec:
  minAvailable: 2
  selector:
    matchExpressions:
    - key: xmppcluster.dev/disruption
      operator: In
      values:
      - budgeted
    matchLabels:
      app.kubernetes.io/instance: xmpp
      app.kubernetes.io/name: xmpp-node
  unhealthyPodEvictionPolicy: IfHealthyBudget
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  labels:
    app.kubernetes.io/component: member
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-node
    app.kubernetes.io/part-of: xmpp-cluster
  name: xmpp
  namespace: calls
  ownerReferences:
  - apiVersion: xmppcluster.dev/v1alpha1
    controller: true
    kind: XmppCluster
    name: xmpp
    uid: 11111111-2222-3333-4444-555555555555
spec:
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  podManagementPolicy: Parallel
  replicas: 3
  selector:
    matchLabels:
      app.kubernetes.io/instance: xmpp
      app.kubernetes.io/name: xmpp-node
  serviceName: xmpp-nodes
  template:
    metadata:
      annotations:
        kubectl.kubernetes.io/default-container: xmpp-node
        xmppcluster.dev/configuration: 1bf592e837c1c3e1db5449ecb8664182
      labels:
        app.kubernetes.io/component: member
        app.kubernetes.io/instance: xmpp
        app.kubernetes.io/managed-by: xmpp-operator
        app.kubernetes.io/name: xmpp-node
        app.kubernetes.io/part-of: xmpp-cluster
        xmppcluster.dev/serving: "true"
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/instance: xmpp
                  app.kubernetes.io/name: xmpp-node
              topologyKey: kubernetes.io/hostname
            weight: 100
      automountServiceAccountToken: false
      containers:
      - args:
        - --config
        - /etc/xmpp/config/$(POD_NAME).toml
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: XMPP_NODE
          value: /var/lib/xmpp/node
        - name: XMPP_MANAGED_BY
          value: XmppCluster calls/xmpp
        image: xmpp-node:0.9.0
        imagePullPolicy: IfNotPresent
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /livez
            port: metrics
          periodSeconds: 5
          timeoutSeconds: 2
        name: xmpp-node
        ports:
        - containerPort: 5223
          name: xmpp-component
          protocol: TCP
        - containerPort: 7222
          name: xmpp-peer
          protocol: TCP
        - containerPort: 8443
          name: admin
          protocol: TCP
        - containerPort: 9090
          name: metrics
          protocol: TCP
        readinessProbe:
          failureThreshold: 2
          httpGet:
            path: /readyz
            port: metrics
          periodSeconds: 1
          timeoutSeconds: 2
        resources:
          limits:
            memory: 1Gi
          requests:
            cpu: 100m
            memory: 128Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        startupProbe:
          failureThreshold: 60
          httpGet:
            path: /livez
            port: metrics
          periodSeconds: 1
          timeoutSeconds: 2
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /var/lib/xmpp
          name: data
        - mountPath: /etc/xmpp/config
          name: config
          readOnly: true
        - mountPath: /etc/xmpp/certificate
          name: certificate
          readOnly: true
        - mountPath: /etc/xmpp/node-certificates
          name: node-certificates
          readOnly: true
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 30
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/instance: xmpp
            app.kubernetes.io/name: xmpp-node
        maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
      - labelSelector:
          matchLabels:
            app.kubernetes.io/instance: xmpp
            app.kubernetes.io/name: xmpp-node
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
      volumes:
      - configMap:
          name: xmpp-config
        name: config
      - name: certificate
        secret:
          defaultMode: 288
          secretName: xmpp-certificate
      - name: node-certificates
        secret:
          defaultMode: 288
          secretName: xmpp-node-certificates
  updateStrategy:
    type: OnDelete
  volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      labels:
        app.kubernetes.io/instance: xmpp
        app.kubernetes.io/name: xmpp-node
      name: data
    spec:
      accessModes:
      - ReadWriteOnce
      resources:
        requests:
          storage: 1Gi
