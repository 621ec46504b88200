---
apiVersion: v1
data:
  XMPP_BOSH_URL_BASE: http://xmpp-jitsi.calls.svc.cluster.local:5280
  XMPP_PORT: "5222"
  XMPP_SERVER: xmpp-jitsi.calls.svc.cluster.local
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/component: proxy
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-jitsi-proxy
    app.kubernetes.io/part-of: xmpp-cluster
  name: xmpp-jitsi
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
  haproxy.cfg: |
    global
        nbthread 2
        # 20 000 connections. Some runtimes allow a billion files, for which HAProxy would reserve memory.
        fd-hard-limit 40100
        # Streams do not end by themselves. Their clients resume them through the next proxy.
        hard-stop-after 2s

    resolvers kubernetes
        parse-resolv-conf
        timeout resolve 2s
        hold nx 30s
        # The name server may have been on the host that died, and that must not end the connections to the other members.
        hold timeout 24h
        hold refused 24h
        hold other 24h

    defaults
        balance leastconn
        option redispatch 1
        timeout connect 1s
        # The members close silent streams themselves, after 24h at most.
        timeout client 25h
        timeout server 25h
        # The kernel of a member answers these probes however busy it is. With `tcp-ut`, which has no effect on `default-server`, a silent host
        # loses its idle and its busy connections within 5 s.
        option srvtcpka
        srvtcpka-idle 1s
        srvtcpka-intvl 1s
        srvtcpka-cnt 3
        default-server resolvers kubernetes resolve-prefer ipv4 init-addr none

    # Members are not ready during an election. Six failed checks take at least 5 s, which is as long as a member without a majority
    # keeps its streams, and at most 9 s if its host is silent.
    backend members
        option httpchk GET /readyz
        timeout connect 500ms
        timeout check 1s
        server xmpp-0 xmpp-0.xmpp-nodes.calls.svc.cluster.local:9090 tcp-ut 4s check inter 1s fall 6 rise 1
        server xmpp-1 xmpp-1.xmpp-nodes.calls.svc.cluster.local:9090 tcp-ut 4s check inter 1s fall 6 rise 1
        server xmpp-2 xmpp-2.xmpp-nodes.calls.svc.cluster.local:9090 tcp-ut 4s check inter 1s fall 6 rise 1
        server xmpp-3 xmpp-3.xmpp-nodes.calls.svc.cluster.local:9090 tcp-ut 4s check inter 1s fall 6 rise 1
        server xmpp-4 xmpp-4.xmpp-nodes.calls.svc.cluster.local:9090 tcp-ut 4s check inter 1s fall 6 rise 1
        server xmpp-5 xmpp-5.xmpp-nodes.calls.svc.cluster.local:9090 tcp-ut 4s check inter 1s fall 6 rise 1
        server xmpp-6 xmpp-6.xmpp-nodes.calls.svc.cluster.local:9090 tcp-ut 4s check inter 1s fall 6 rise 1

    listen programs
        bind "${POD_IP}:5222"
        bind 127.0.0.1:5222
        server xmpp-0 xmpp-0.xmpp-nodes.calls.svc.cluster.local:5222 tcp-ut 4s track members/xmpp-0 on-marked-down shutdown-sessions
        server xmpp-1 xmpp-1.xmpp-nodes.calls.svc.cluster.local:5222 tcp-ut 4s track members/xmpp-1 on-marked-down shutdown-sessions
        server xmpp-2 xmpp-2.xmpp-nodes.calls.svc.cluster.local:5222 tcp-ut 4s track members/xmpp-2 on-marked-down shutdown-sessions
        server xmpp-3 xmpp-3.xmpp-nodes.calls.svc.cluster.local:5222 tcp-ut 4s track members/xmpp-3 on-marked-down shutdown-sessions
        server xmpp-4 xmpp-4.xmpp-nodes.calls.svc.cluster.local:5222 tcp-ut 4s track members/xmpp-4 on-marked-down shutdown-sessions
        server xmpp-5 xmpp-5.xmpp-nodes.calls.svc.cluster.local:5222 tcp-ut 4s track members/xmpp-5 on-marked-down shutdown-sessions
        server xmpp-6 xmpp-6.xmpp-nodes.calls.svc.cluster.local:5222 tcp-ut 4s track members/xmpp-6 on-marked-down shutdown-sessions

    listen browsers
        mode http
        bind "${POD_IP}:5280"
        bind 127.0.0.1:5280
        option forwardfor
        timeout http-request 30s
        server xmpp-0 xmpp-0.xmpp-nodes.calls.svc.cluster.local:5280 tcp-ut 4s track members/xmpp-0 on-marked-down shutdown-sessions
        server xmpp-1 xmpp-1.xmpp-nodes.calls.svc.cluster.local:5280 tcp-ut 4s track members/xmpp-1 on-marked-down shutdown-sessions
        server xmpp-2 xmpp-2.xmpp-nodes.calls.svc.cluster.local:5280 tcp-ut 4s track members/xmpp-2 on-marked-down shutdown-sessions
        server xmpp-3 xmpp-3.xmpp-nodes.calls.svc.cluster.local:5280 tcp-ut 4s track members/xmpp-3 on-marked-down shutdown-sessions
        server xmpp-4 xmpp-4.xmpp-nodes.calls.svc.cluster.local:5280 tcp-ut 4s track members/xmpp-4 on-marked-down shutdown-sessions
        server xmpp-5 xmpp-5.xmpp-nodes.calls.svc.cluster.local:5280 tcp-ut 4s track members/xmpp-5 on-marked-down shutdown-sessions
        server xmpp-6 xmpp-6.xmpp-nodes.calls.svc.cluster.local:5280 tcp-ut 4s track members/xmpp-6 on-marked-down shutdown-sessions

    frontend health
        mode http
        bind "${POD_IP}:8404"
        timeout http-request 5s
        http-request return status 200 if { path /livez } || { nbsrv(programs) gt 0 }
        http-request return status 503
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/component: proxy
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-jitsi-proxy
    app.kubernetes.io/part-of: xmpp-cluster
  name: xmpp-jitsi-proxy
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
    app.kubernetes.io/component: proxy
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-jitsi-proxy
    app.kubernetes.io/part-of: xmpp-cluster
  name: xmpp-jitsi
  namespace: calls
  ownerReferences:
  - apiVersion: xmppcluster.dev/v1alpha1
    controller: true
    kind: XmppCluster
    name: xmpp
    uid: 11111111-2222-3333-4444-555555555555
spec:
  internalTrafficPolicy: Local
  ports:
  - name: xmpp-client
    port: 5222
    protocol: TCP
    targetPort: 5222
  - name: xmpp-http
    port: 5280
    protocol: TCP
    targetPort: 5280
  selector:
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/name: xmpp-jitsi-proxy
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/component: proxy
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-jitsi-proxy
    app.kubernetes.io/part-of: xmpp-cluster
  name: xmpp-jitsi-proxy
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
    - port: 5222
      protocol: TCP
    - port: 5280
      protocol: TCP
    - port: 9090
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
    - port: 5222
      protocol: TCP
    - port: 8404
      protocol: TCP
  - from:
    - podSelector: {}
    ports:
    - port: 5280
      protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/instance: xmpp
      app.kubernetes.io/name: xmpp-jitsi-proxy
  policyTypes:
  - Ingress
  - Egress
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  labels:
    app.kubernetes.io/component: proxy
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-jitsi-proxy
    app.kubernetes.io/part-of: xmpp-cluster
  name: xmpp-jitsi-proxy
  namespace: calls
  ownerReferences:
  - apiVersion: xmppcluster.dev/v1alpha1
    controller: true
    kind: XmppCluster
    name: xmpp
    uid: 11111111-2222-3333-4444-555555555555
spec:
  selector:
    matchLabels:
      app.kubernetes.io/instance: xmpp
      app.kubernetes.io/name: xmpp-jitsi-proxy
  template:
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
  updateStrategy:
    rollingUpdate:
      maxSurge: 25%
      maxUnavailable: 0
    type: RollingUpdate
