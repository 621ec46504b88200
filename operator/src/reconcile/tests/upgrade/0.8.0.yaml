# What the operator of release 0.8.0 wrote for each spec. Never change this file.
bridges:
  spec:
    domain: example.test
    replicas: 1
    bridges: &id001
    - name: cb1
  configuration: |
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
  annotations:
    xmppcluster.dev/applied: cbaa37f644fca69cfd4451da6be8827a
    xmppcluster.dev/asked: 4a82012c76eab2807bb2ed4adeca699d
    xmppcluster.dev/built: 4125c853f45701fb62221f0ac036baec
    xmppcluster.dev/claims: 1Gi/
    xmppcluster.dev/keeps-memory-limit: 'false'
    xmppcluster.dev/operator: xmpp-operator/xmpp-operator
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
        xmppcluster.dev/serving: 'true'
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
        image: xmpp-node:0.8.0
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
jitsi:
  spec:
    domain: example.test
    replicas: 1
    bridges: *id001
    clients:
      enabled: true
      webSocket:
        enabled: true
    jitsi:
      release: jitsi
  configuration: |
    [admin]
    listen = "[::]:8443"

    [clients]
    anonymous_users = 10000
    direct_listen = "[::]:5221"
    http_listen = "[::]:5280"
    listen = "[::]:5222"
    on_conflict = "replace"
    plain = false
    resources = 16
    trusted_proxies = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"]
    websocket_listen = "[::]:5443"

    [cluster]

    [component]
    certificate = "/etc/xmpp/certificate/tls.crt"
    key = "/etc/xmpp/certificate/tls.key"
    listen = "[::]:5223"

    [limits]
    failed_handshakes = 5
    failed_handshakes_per_address = 100
    failed_handshakes_per_bridge = 20
    handshake_timeout = "10s"
    max_depth = 64
    max_stanza_bytes = 262144
    session_queue_bytes = 16777216
    session_queue_stanzas = 10000
    session_window_bytes = 1048576
    session_window_stanzas = 256
    snapshot_log_bytes = 8388608
    unauthenticated = 512

    [metrics]
    listen = "[::]:9090"

    [node]
    dir = "/var/lib/xmpp/node"
    name = "xmpp-0"

    [peer]
    advertise = "xmpp-0.xmpp-nodes.calls.svc.cluster.local:7222"
    ca = "/etc/xmpp/node-certificates/ca.crt"
    certificate = "/etc/xmpp/node-certificates/xmpp-0.crt"
    key = "/etc/xmpp/node-certificates/xmpp-0.key"
    listen = "[::]:7222"

    [timing]
    barrier_timeout = "10s"
    election_max = "300ms"
    election_min = "150ms"
    handshake_backoff = "1s"
    handshake_backoff_max = "30s"
    heartbeat = "50ms"
    quorum_grace = "5s"
    silence = "300ms"
    stop_timeout = "10s"

    [web]
    listen = "off"

    [xmpp]
    domain = "example.test"
  annotations:
    xmppcluster.dev/applied: 98bd4256670de48ebc48e586a7105196
    xmppcluster.dev/asked: 2091615a3037594a210feb29b6a64405
    xmppcluster.dev/built: 69ca87d1fea63230a5722a0e1402e255
    xmppcluster.dev/claims: 1Gi/
    xmppcluster.dev/keeps-memory-limit: 'false'
    xmppcluster.dev/operator: xmpp-operator/xmpp-operator
  template:
    metadata:
      annotations:
        kubectl.kubernetes.io/default-container: xmpp-node
        xmppcluster.dev/configuration: c93c648547c1d2cf500178cb2ac10b36
      labels:
        app.kubernetes.io/component: member
        app.kubernetes.io/instance: xmpp
        app.kubernetes.io/managed-by: xmpp-operator
        app.kubernetes.io/name: xmpp-node
        app.kubernetes.io/part-of: xmpp-cluster
        xmppcluster.dev/serving: 'true'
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
        image: xmpp-node:0.8.0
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
        - containerPort: 5222
          name: xmpp-client
          protocol: TCP
        - containerPort: 5221
          name: xmpps-client
          protocol: TCP
        - containerPort: 5443
          name: xmpp-websocket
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
            memory: 1900Mi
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
  proxy:
    metadata:
      annotations:
        xmppcluster.dev/configuration: b1ffd71fdc9fb143b066b09bf4aa4207
      labels:
        app.kubernetes.io/component: proxy
        app.kubernetes.io/instance: xmpp
        app.kubernetes.io/managed-by: xmpp-operator
        app.kubernetes.io/name: xmpp-jitsi-proxy
        app.kubernetes.io/part-of: xmpp-cluster
    spec:
      automountServiceAccountToken: false
      containers:
      - command:
        - haproxy
        - -W
        - -db
        - -f
        - /etc/xmpp-proxy/haproxy.cfg
        env:
        - name: POD_IP
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
        image: docker.io/library/haproxy:3.2-alpine
        imagePullPolicy: IfNotPresent
        lifecycle:
          preStop:
            sleep:
              seconds: 3
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /livez
            port: health
          periodSeconds: 10
          timeoutSeconds: 2
        name: haproxy
        ports:
        - containerPort: 5222
          name: xmpp-client
          protocol: TCP
        - containerPort: 5280
          name: xmpp-http
          protocol: TCP
        - containerPort: 8404
          name: health
          protocol: TCP
        readinessProbe:
          failureThreshold: 6
          httpGet:
            path: /readyz
            port: health
          periodSeconds: 2
          timeoutSeconds: 2
        resources:
          limits:
            memory: 512Mi
          requests:
            cpu: 10m
            memory: 48Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /etc/xmpp-proxy
          name: config
          readOnly: true
      enableServiceLinks: false
      nodeSelector:
        kubernetes.io/os: linux
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 10
      tolerations:
      - operator: Exists
      volumes:
      - configMap:
          name: xmpp-jitsi-proxy
        name: config
