---
apiVersion: v1
data:
  bridges-ca.crt: |
    the CA of bridges
  clients-ca.crt: |
    the CA of clients
  trusted-ca.crt: |
    the CA of the company
  xmpp-0.toml: |
    [admin]
    listen = "[::]:8443"

    [clients]
    anonymous_users = 10000
    client_ca = "/etc/xmpp/config/clients-ca.crt"
    direct_listen = "[::]:5221"
    http_listen = "[::]:5280"
    listen = "[::]:5222"
    on_conflict = "replace"
    plain = true
    resources = 16
    trusted_proxies = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"]
    websocket_listen = "[::]:5443"

    [cluster]

    [component]
    certificate = "/etc/xmpp/certificate/tls.crt"
    client_ca = "/etc/xmpp/config/bridges-ca.crt"
    key = "/etc/xmpp/certificate/tls.key"
    listen = "[::]:5223"

    [limits]
    connections = 5000
    connections_per_address = 2000
    failed_handshakes = 5
    failed_handshakes_per_address = 100
    failed_handshakes_per_bridge = 20
    handshake_timeout = "10s"
    max_depth = 64
    max_stanza_bytes = 131072
    session_queue_bytes = 33554432
    session_queue_stanzas = 20000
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
    detach_timeout = "1m"
    election_max = "300ms"
    election_min = "150ms"
    handshake_backoff = "1s"
    handshake_backoff_max = "30s"
    heartbeat = "50ms"
    quorum_grace = "5s"
    silence = "300ms"
    stop_timeout = "10s"

    [web]
    listen = "127.0.0.1:8445"

    [xmpp]
    domain = "calls.example.test"
  xmpp-1.toml: |
    [admin]
    listen = "[::]:8443"

    [clients]
    anonymous_users = 10000
    client_ca = "/etc/xmpp/config/clients-ca.crt"
    direct_listen = "[::]:5221"
    http_listen = "[::]:5280"
    listen = "[::]:5222"
    on_conflict = "replace"
    plain = true
    resources = 16
    trusted_proxies = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"]
    websocket_listen = "[::]:5443"

    [cluster]

    [component]
    certificate = "/etc/xmpp/certificate/tls.crt"
    client_ca = "/etc/xmpp/config/bridges-ca.crt"
    key = "/etc/xmpp/certificate/tls.key"
    listen = "[::]:5223"

    [limits]
    connections = 5000
    connections_per_address = 2000
    failed_handshakes = 5
    failed_handshakes_per_address = 100
    failed_handshakes_per_bridge = 20
    handshake_timeout = "10s"
    max_depth = 64
    max_stanza_bytes = 131072
    session_queue_bytes = 33554432
    session_queue_stanzas = 20000
    session_window_bytes = 1048576
    session_window_stanzas = 256
    snapshot_log_bytes = 8388608
    unauthenticated = 512

    [metrics]
    listen = "[::]:9090"

    [node]
    dir = "/var/lib/xmpp/node"
    name = "xmpp-1"

    [peer]
    advertise = "xmpp-1.xmpp-nodes.calls.svc.cluster.local:7222"
    ca = "/etc/xmpp/node-certificates/ca.crt"
    certificate = "/etc/xmpp/node-certificates/xmpp-1.crt"
    key = "/etc/xmpp/node-certificates/xmpp-1.key"
    listen = "[::]:7222"

    [timing]
    barrier_timeout = "10s"
    detach_timeout = "1m"
    election_max = "300ms"
    election_min = "150ms"
    handshake_backoff = "1s"
    handshake_backoff_max = "30s"
    heartbeat = "50ms"
    quorum_grace = "5s"
    silence = "300ms"
    stop_timeout = "10s"

    [web]
    listen = "127.0.0.1:8445"

    [xmpp]
    domain = "calls.example.test"
  xmpp-2.toml: |
    [admin]
    listen = "[::]:8443"

    [clients]
    anonymous_users = 10000
    client_ca = "/etc/xmpp/config/clients-ca.crt"
    direct_listen = "[::]:5221"
    http_listen = "[::]:5280"
    listen = "[::]:5222"
    on_conflict = "replace"
    plain = true
    resources = 16
    trusted_proxies = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"]
    websocket_listen = "[::]:5443"

    [cluster]

    [component]
    certificate = "/etc/xmpp/certificate/tls.crt"
    client_ca = "/etc/xmpp/config/bridges-ca.crt"
    key = "/etc/xmpp/certificate/tls.key"
    listen = "[::]:5223"

    [limits]
    connections = 5000
    connections_per_address = 2000
    failed_handshakes = 5
    failed_handshakes_per_address = 100
    failed_handshakes_per_bridge = 20
    handshake_timeout = "10s"
    max_depth = 64
    max_stanza_bytes = 131072
    session_queue_bytes = 33554432
    session_queue_stanzas = 20000
    session_window_bytes = 1048576
    session_window_stanzas = 256
    snapshot_log_bytes = 8388608
    unauthenticated = 512

    [metrics]
    listen = "[::]:9090"

    [node]
    dir = "/var/lib/xmpp/node"
    name = "xmpp-2"

    [peer]
    advertise = "xmpp-2.xmpp-nodes.calls.svc.cluster.local:7222"
    ca = "/etc/xmpp/node-certificates/ca.crt"
    certificate = "/etc/xmpp/node-certificates/xmpp-2.crt"
    key = "/etc/xmpp/node-certificates/xmpp-2.key"
    listen = "[::]:7222"

    [timing]
    barrier_timeout = "10s"
    detach_timeout = "1m"
    election_max = "300ms"
    election_min = "150ms"
    handshake_backoff = "1s"
    handshake_backoff_max = "30s"
    heartbeat = "50ms"
    quorum_grace = "5s"
    silence = "300ms"
    stop_timeout = "10s"

    [web]
    listen = "127.0.0.1:8445"

    [xmpp]
    domain = "calls.example.test"
  xmpp-3.toml: |
    [admin]
    listen = "[::]:8443"

    [clients]
    anonymous_users = 10000
    client_ca = "/etc/xmpp/config/clients-ca.crt"
    direct_listen = "[::]:5221"
    http_listen = "[::]:5280"
    listen = "[::]:5222"
    on_conflict = "replace"
    plain = true
    resources = 16
    trusted_proxies = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"]
    websocket_listen = "[::]:5443"

    [cluster]

    [component]
    certificate = "/etc/xmpp/certificate/tls.crt"
    client_ca = "/etc/xmpp/config/bridges-ca.crt"
    key = "/etc/xmpp/certificate/tls.key"
    listen = "[::]:5223"

    [limits]
    connections = 5000
    connections_per_address = 2000
    failed_handshakes = 5
    failed_handshakes_per_address = 100
    failed_handshakes_per_bridge = 20
    handshake_timeout = "10s"
    max_depth = 64
    max_stanza_bytes = 131072
    session_queue_bytes = 33554432
    session_queue_stanzas = 20000
    session_window_bytes = 1048576
    session_window_stanzas = 256
    snapshot_log_bytes = 8388608
    unauthenticated = 512

    [metrics]
    listen = "[::]:9090"

    [node]
    dir = "/var/lib/xmpp/node"
    name = "xmpp-3"

    [peer]
    advertise = "xmpp-3.xmpp-nodes.calls.svc.cluster.local:7222"
    ca = "/etc/xmpp/node-certificates/ca.crt"
    certificate = "/etc/xmpp/node-certificates/xmpp-3.crt"
    key = "/etc/xmpp/node-certificates/xmpp-3.key"
    listen = "[::]:7222"

    [timing]
    barrier_timeout = "10s"
    detach_timeout = "1m"
    election_max = "300ms"
    election_min = "150ms"
    handshake_backoff = "1s"
    handshake_backoff_max = "30s"
    heartbeat = "50ms"
    quorum_grace = "5s"
    silence = "300ms"
    stop_timeout = "10s"

    [web]
    listen = "127.0.0.1:8445"

    [xmpp]
    domain = "calls.example.test"
  xmpp-4.toml: |
    [admin]
    listen = "[::]:8443"

    [clients]
    anonymous_users = 10000
    client_ca = "/etc/xmpp/config/clients-ca.crt"
    direct_listen = "[::]:5221"
    http_listen = "[::]:5280"
    listen = "[::]:5222"
    on_conflict = "replace"
    plain = true
    resources = 16
    trusted_proxies = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"]
    websocket_listen = "[::]:5443"

    [cluster]

    [component]
    certificate = "/etc/xmpp/certificate/tls.crt"
    client_ca = "/etc/xmpp/config/bridges-ca.crt"
    key = "/etc/xmpp/certificate/tls.key"
    listen = "[::]:5223"

    [limits]
    connections = 5000
    connections_per_address = 2000
    failed_handshakes = 5
    failed_handshakes_per_address = 100
    failed_handshakes_per_bridge = 20
    handshake_timeout = "10s"
    max_depth = 64
    max_stanza_bytes = 131072
    session_queue_bytes = 33554432
    session_queue_stanzas = 20000
    session_window_bytes = 1048576
    session_window_stanzas = 256
    snapshot_log_bytes = 8388608
    unauthenticated = 512

    [metrics]
    listen = "[::]:9090"

    [node]
    dir = "/var/lib/xmpp/node"
    name = "xmpp-4"

    [peer]
    advertise = "xmpp-4.xmpp-nodes.calls.svc.cluster.local:7222"
    ca = "/etc/xmpp/node-certificates/ca.crt"
    certificate = "/etc/xmpp/node-certificates/xmpp-4.crt"
    key = "/etc/xmpp/node-certificates/xmpp-4.key"
    listen = "[::]:7222"

    [timing]
    barrier_timeout = "10s"
    detach_timeout = "1m"
    election_max = "300ms"
    election_min = "150ms"
    handshake_backoff = "1s"
    handshake_backoff_max = "30s"
    heartbeat = "50ms"
    quorum_grace = "5s"
    silence = "300ms"
    stop_timeout = "10s"

    [web]
    listen = "127.0.0.1:8445"

    [xmpp]
    domain = "calls.example.test"
  xmpp-5.toml: |
    [admin]
    listen = "[::]:8443"

    [clients]
    anonymous_users = 10000
    client_ca = "/etc/xmpp/config/clients-ca.crt"
    direct_listen = "[::]:5221"
    http_listen = "[::]:5280"
    listen = "[::]:5222"
    on_conflict = "replace"
    plain = true
    resources = 16
    trusted_proxies = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"]
    websocket_listen = "[::]:5443"

    [cluster]

    [component]
    certificate = "/etc/xmpp/certificate/tls.crt"
    client_ca = "/etc/xmpp/config/bridges-ca.crt"
    key = "/etc/xmpp/certificate/tls.key"
    listen = "[::]:5223"

    [limits]
    connections = 5000
    connections_per_address = 2000
    failed_handshakes = 5
    failed_handshakes_per_address = 100
    failed_handshakes_per_bridge = 20
    handshake_timeout = "10s"
    max_depth = 64
    max_stanza_bytes = 131072
    session_queue_bytes = 33554432
    session_queue_stanzas = 20000
    session_window_bytes = 1048576
    session_window_stanzas = 256
    snapshot_log_bytes = 8388608
    unauthenticated = 512

    [metrics]
    listen = "[::]:9090"

    [node]
    dir = "/var/lib/xmpp/node"
    name = "xmpp-5"

    [peer]
    advertise = "xmpp-5.xmpp-nodes.calls.svc.cluster.local:7222"
    ca = "/etc/xmpp/node-certificates/ca.crt"
    certificate = "/etc/xmpp/node-certificates/xmpp-5.crt"
    key = "/etc/xmpp/node-certificates/xmpp-5.key"
    listen = "[::]:7222"

    [timing]
    barrier_timeout = "10s"
    detach_timeout = "1m"
    election_max = "300ms"
    election_min = "150ms"
    handshake_backoff = "1s"
    handshake_backoff_max = "30s"
    heartbeat = "50ms"
    quorum_grace = "5s"
    silence = "300ms"
    stop_timeout = "10s"

    [web]
    listen = "127.0.0.1:8445"

    [xmpp]
    domain = "calls.example.test"
  xmpp-6.toml: |
    [admin]
    listen = "[::]:8443"

    [clients]
    anonymous_users = 10000
    client_ca = "/etc/xmpp/config/clients-ca.crt"
    direct_listen = "[::]:5221"
    http_listen = "[::]:5280"
    listen = "[::]:5222"
    on_conflict = "replace"
    plain = true
    resources = 16
    trusted_proxies = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"]
    websocket_listen = "[::]:5443"

    [cluster]

    [component]
    certificate = "/etc/xmpp/certificate/tls.crt"
    client_ca = "/etc/xmpp/config/bridges-ca.crt"
    key = "/etc/xmpp/certificate/tls.key"
    listen = "[::]:5223"

    [limits]
    connections = 5000
    connections_per_address = 2000
    failed_handshakes = 5
    failed_handshakes_per_address = 100
    failed_handshakes_per_bridge = 20
    handshake_timeout = "10s"
    max_depth = 64
    max_stanza_bytes = 131072
    session_queue_bytes = 33554432
    session_queue_stanzas = 20000
    session_window_bytes = 1048576
    session_window_stanzas = 256
    snapshot_log_bytes = 8388608
    unauthenticated = 512

    [metrics]
    listen = "[::]:9090"

    [node]
    dir = "/var/lib/xmpp/node"
    name = "xmpp-6"

    [peer]
    advertise = "xmpp-6.xmpp-nodes.calls.svc.cluster.local:7222"
    ca = "/etc/xmpp/node-certificates/ca.crt"
    certificate = "/etc/xmpp/node-certificates/xmpp-6.crt"
    key = "/etc/xmpp/node-certificates/xmpp-6.key"
    listen = "[::]:7222"

    [timing]
    barrier_timeout = "10s"
    detach_timeout = "1m"
    election_max = "300ms"
    election_min = "150ms"
    handshake_backoff = "1s"
    handshake_backoff_max = "30s"
    heartbeat = "50ms"
    quorum_grace = "5s"
    silence = "300ms"
    stop_timeout = "10s"

    [web]
    listen = "127.0.0.1:8445"

    [xmpp]
    domain = "calls.example.test"
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/component: member
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-node
    app.kubernetes.io/part-of: xmpp-cluster
    example.com/cost-center: "42"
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
    example.com/cost-center: "42"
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
    example.com/cost-center: "42"
    example.com/team: calls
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
  ipFamilyPolicy: PreferDualStack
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
    example.com/cost-center: "42"
    example.com/team: calls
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
  ipFamilyPolicy: PreferDualStack
  ports:
  - name: xmpp-component
    port: 5223
    protocol: TCP
    targetPort: 5223
  - name: xmpp-client
    port: 5222
    protocol: TCP
    targetPort: 5222
  - name: xmpps-client
    port: 5221
    protocol: TCP
    targetPort: 5221
  - name: xmpp-websocket
    port: 5443
    protocol: TCP
    targetPort: 5443
  - name: xmpp-server
    port: 5269
    protocol: TCP
    targetPort: 5269
  - name: xmpps-server
    port: 5270
    protocol: TCP
    targetPort: 5270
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
    example.com/cost-center: "42"
    example.com/team: calls
  name: xmpp-websocket
  namespace: calls
  ownerReferences:
  - apiVersion: xmppcluster.dev/v1alpha1
    controller: true
    kind: XmppCluster
    name: xmpp
    uid: 11111111-2222-3333-4444-555555555555
spec:
  ipFamilyPolicy: PreferDualStack
  ports:
  - appProtocol: kubernetes.io/wss
    name: xmpp-websocket
    port: 5443
    protocol: TCP
    targetPort: 5443
  selector:
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/name: xmpp-node
    xmppcluster.dev/serving: "true"
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    example.com/load-balancer-kind: internal
    external-dns.kubernetes.io/hostname: xmpp-0.calls.example.test
  labels:
    app.kubernetes.io/component: member
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-node
    app.kubernetes.io/part-of: xmpp-cluster
    example.com/cost-center: "42"
    example.com/team: calls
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
  ipFamilyPolicy: PreferDualStack
  loadBalancerClass: example.com/internal
  loadBalancerSourceRanges:
  - 192.0.2.0/24
  ports:
  - name: xmpp-component
    nodePort: 30223
    port: 5223
    protocol: TCP
    targetPort: 5223
  selector:
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/name: xmpp-node
    statefulset.kubernetes.io/pod-name: xmpp-0
    xmppcluster.dev/serving: "true"
  type: LoadBalancer
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    example.com/load-balancer-kind: internal
  labels:
    app.kubernetes.io/component: member
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-node
    app.kubernetes.io/part-of: xmpp-cluster
    example.com/cost-center: "42"
    example.com/team: calls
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
  ipFamilyPolicy: PreferDualStack
  loadBalancerClass: example.com/internal
  loadBalancerSourceRanges:
  - 192.0.2.0/24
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
  type: LoadBalancer
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    example.com/load-balancer-kind: internal
  labels:
    app.kubernetes.io/component: member
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-node
    app.kubernetes.io/part-of: xmpp-cluster
    example.com/cost-center: "42"
    example.com/team: calls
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
  ipFamilyPolicy: PreferDualStack
  loadBalancerClass: example.com/internal
  loadBalancerSourceRanges:
  - 192.0.2.0/24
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
  type: LoadBalancer
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    example.com/load-balancer-kind: internal
  labels:
    app.kubernetes.io/component: member
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-node
    app.kubernetes.io/part-of: xmpp-cluster
    example.com/cost-center: "42"
    example.com/team: calls
  name: xmpp-3-outside
  namespace: calls
  ownerReferences:
  - apiVersion: xmppcluster.dev/v1alpha1
    controller: true
    kind: XmppCluster
    name: xmpp
    uid: 11111111-2222-3333-4444-555555555555
spec:
  externalTrafficPolicy: Local
  ipFamilyPolicy: PreferDualStack
  loadBalancerClass: example.com/internal
  loadBalancerSourceRanges:
  - 192.0.2.0/24
  ports:
  - name: xmpp-component
    port: 5223
    protocol: TCP
    targetPort: 5223
  selector:
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/name: xmpp-node
    statefulset.kubernetes.io/pod-name: xmpp-3
    xmppcluster.dev/serving: "true"
  type: LoadBalancer
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    example.com/load-balancer-kind: internal
  labels:
    app.kubernetes.io/component: member
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/managed-by: xmpp-operator
    app.kubernetes.io/name: xmpp-node
    app.kubernetes.io/part-of: xmpp-cluster
    example.com/cost-center: "42"
    example.com/team: calls
  name: xmpp-4-outside
  namespace: calls
  ownerReferences:
  - apiVersion: xmppcluster.dev/v1alpha1
    controller: true
    kind: XmppCluster
    name: xmpp
    uid: 11111111-2222-3333-4444-555555555555
spec:
  externalTrafficPolicy: Local
  ipFamilyPolicy: PreferDualStack
  loadBalancerClass: example.com/internal
  loadBalancerSourceRanges:
  - 192.0.2.0/24
  ports:
  - name: xmpp-component
    port: 5223
    protocol: TCP
    targetPort: 5223
  selector:
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/name: xmpp-node
    statefulset.kubernetes.io/pod-name: xmpp-4
    xmppcluster.dev/serving: "true"
  type: LoadBalancer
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
    example.com/cost-center: "42"
    example.com/team: calls
  name: xmpp-clients
  namespace: calls
  ownerReferences:
  - apiVersion: xmppcluster.dev/v1alpha1
    controller: true
    kind: XmppCluster
    name: xmpp
    uid: 11111111-2222-3333-4444-555555555555
spec:
  externalTrafficPolicy: Local
  ipFamilyPolicy: PreferDualStack
  ports:
  - name: xmpp-client
    port: 5222
    protocol: TCP
    targetPort: 5222
  - name: xmpps-client
    port: 5221
    protocol: TCP
    targetPort: 5221
  - name: xmpp-websocket
    port: 5443
    protocol: TCP
    targetPort: 5443
  - name: xmpp-server
    port: 5269
    protocol: TCP
    targetPort: 5269
  - name: xmpps-server
    port: 5270
    protocol: TCP
    targetPort: 5270
  selector:
    app.kubernetes.io/instance: xmpp
    app.kubernetes.io/name: xmpp-node
    xmppcluster.dev/serving: "true"
  type: LoadBalancer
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
    example.com/cost-center: "42"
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
  - ports:
    - port: 443
      protocol: TCP
  - ports:
    - port: 8080
      protocol: TCP
  - ports:
    - protocol: TCP
    to:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: shop
  - ports:
    - port: 5269
      protocol: TCP
    - port: 5270
      protocol: TCP
  - ports:
    - protocol: TCP
    to:
    - ipBlock:
        cidr: 0.0.0.0/0
        except:
        - 10.0.0.0/8
        - 100.64.0.0/10
        - 169.254.0.0/16
        - 172.16.0.0/12
        - 192.168.0.0/16
    - ipBlock:
        cidr: 2000::/3
    - ipBlock:
        cidr: 10.20.0.0/16
  - ports:
    - port: 15012
    to:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: istio-system
  ingress:
  - from:
    - ipBlock:
        cidr: 192.0.2.0/24
    ports:
    - port: 5223
      protocol: TCP
  - ports:
    - port: 5222
      protocol: TCP
    - port: 5221
      protocol: TCP
    - port: 5443
      protocol: TCP
    - port: 5269
      protocol: TCP
    - port: 5270
      protocol: TCP
  - from:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: monitoring
    ports:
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
    - podSelector:
        matchLabels:
          app.kubernetes.io/instance: xmpp
          app.kubernetes.io/name: xmpp-backup
    ports:
    - port: 8443
      protocol: TCP
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/instance: xmpp
          app.kubernetes.io/name: xmpp-jitsi-proxy
    ports:
    - port: 5280
      protocol: TCP
    - port: 5222
      protocol: TCP
    - port: 9090
      protocol: TCP
  podSelector:
    matchLabels:
      app.kubernetes.io/instance: xmpp
      app.kubernetes.io/name: xmpp-node
  policyTypes:
  - Ingress
  - Egress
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
    example.com/cost-center: "42"
  name: xmpp.jobs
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
    - port: 8443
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
  podSelector:
    matchLabels:
      app.kubernetes.io/instance: xmpp
      app.kubernetes.io/name: xmpp-backup
  policyTypes:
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
    example.com/cost-center: "42"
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
    example.com/cost-center: "42"
  name: xmpp
  namespace: calls
  ownerReferences:
  - apiVersion: xmppcluster.dev/v1alpha1
    controller: true
    kind: XmppCluster
    name: xmpp
    uid: 11111111-2222-3333-4444-555555555555
spec:
  minAvailable: 4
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
    example.com/cost-center: "42"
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
  replicas: 5
  selector:
    matchLabels:
      app.kubernetes.io/instance: xmpp
      app.kubernetes.io/name: xmpp-node
  serviceName: xmpp-nodes
  template:
    metadata:
      annotations:
        kubectl.kubernetes.io/default-container: xmpp-node
        xmppcluster.dev/configuration: e75bfd48008dcba9bc15e4f5fb0b4446
        xmppcluster.dev/web: "true"
      labels:
        app.kubernetes.io/component: member
        app.kubernetes.io/instance: xmpp
        app.kubernetes.io/managed-by: xmpp-operator
        app.kubernetes.io/name: xmpp-node
        app.kubernetes.io/part-of: xmpp-cluster
        example.com/cost-center: "42"
        example.com/team: calls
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
        - name: SSL_CERT_FILE
          value: /etc/xmpp/config/trusted-ca.crt
        - name: SSL_CERT_DIR
          value: /etc/ssl/certs
        - name: TZ
          value: UTC
        image: registry.example.test/xmpp-node:0.9.0
        imagePullPolicy: Always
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
            cpu: "2"
            memory: 5Gi
          requests:
            cpu: 250m
            memory: 256Mi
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
      imagePullSecrets:
      - name: registry
      nodeSelector:
        example.com/pool: calls
      priorityClassName: high
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 30
      tolerations:
      - key: example.com/pool
        value: calls
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/instance: xmpp
            app.kubernetes.io/name: xmpp-node
        maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: DoNotSchedule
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
      annotations:
        xmppcluster.dev/template-labels: example.com/cost-center,example.com/snapshots
      labels:
        app.kubernetes.io/instance: xmpp
        app.kubernetes.io/name: xmpp-node
        example.com/cost-center: "42"
        example.com/snapshots: daily
      name: data
    spec:
      accessModes:
      - ReadWriteOnce
      resources:
        requests:
          storage: 2Gi
      storageClassName: fast
