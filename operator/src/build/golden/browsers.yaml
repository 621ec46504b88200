---
apiVersion: v1
data:
  xmpp-0.toml: |
    [admin]
    listen = "[::]:8443"

    [clients]
    anonymous = true
    direct_listen = "[::]:5221"
    listen = "[::]:5222"
    on_conflict = "replace"
    plain = false
    resources = 16
    trusted_proxies = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"]
    websocket_listen = "[::]:5443"
    websocket_origins = ["https://meet.example.test"]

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

    [[relay]]
    host = "turn.example.test"
    port = 3478
    transport = "udp"
    type = "stun"

    [[relay]]
    host = "turn.example.test"
    port = 3478
    secret = "/etc/xmpp/client-keys/relay-turn"
    transport = "udp"
    ttl = "12h"
    type = "turn"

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
    domain = "meet.example.test"
  xmpp-1.toml: |
    [admin]
    listen = "[::]:8443"

    [clients]
    anonymous = true
    direct_listen = "[::]:5221"
    listen = "[::]:5222"
    on_conflict = "replace"
    plain = false
    resources = 16
    trusted_proxies = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"]
    websocket_listen = "[::]:5443"
    websocket_origins = ["https://meet.example.test"]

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
    name = "xmpp-1"

    [peer]
    advertise = "xmpp-1.xmpp-nodes.calls.svc.cluster.local:7222"
    ca = "/etc/xmpp/node-certificates/ca.crt"
    certificate = "/etc/xmpp/node-certificates/xmpp-1.crt"
    key = "/etc/xmpp/node-certificates/xmpp-1.key"
    listen = "[::]:7222"

    [[relay]]
    host = "turn.example.test"
    port = 3478
    transport = "udp"
    type = "stun"

    [[relay]]
    host = "turn.example.test"
    port = 3478
    secret = "/etc/xmpp/client-keys/relay-turn"
    transport = "udp"
    ttl = "12h"
    type = "turn"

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
    domain = "meet.example.test"
  xmpp-2.toml: |
    [admin]
    listen = "[::]:8443"

    [clients]
    anonymous = true
    direct_listen = "[::]:5221"
    listen = "[::]:5222"
    on_conflict = "replace"
    plain = false
    resources = 16
    trusted_proxies = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"]
    websocket_listen = "[::]:5443"
    websocket_origins = ["https://meet.example.test"]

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
    name = "xmpp-2"

    [peer]
    advertise = "xmpp-2.xmpp-nodes.calls.svc.cluster.local:7222"
    ca = "/etc/xmpp/node-certificates/ca.crt"
    certificate = "/etc/xmpp/node-certificates/xmpp-2.crt"
    key = "/etc/xmpp/node-certificates/xmpp-2.key"
    listen = "[::]:7222"

    [[relay]]
    host = "turn.example.test"
    port = 3478
    transport = "udp"
    type = "stun"

    [[relay]]
    host = "turn.example.test"
    port = 3478
    secret = "/etc/xmpp/client-keys/relay-turn"
    transport = "udp"
    ttl = "12h"
    type = "turn"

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
    domain = "meet.example.test"
  xmpp-3.toml: |
    [admin]
    listen = "[::]:8443"

    [clients]
    anonymous = true
    direct_listen = "[::]:5221"
    listen = "[::]:5222"
    on_conflict = "replace"
    plain = false
    resources = 16
    trusted_proxies = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"]
    websocket_listen = "[::]:5443"
    websocket_origins = ["https://meet.example.test"]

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
    name = "xmpp-3"

    [peer]
    advertise = "xmpp-3.xmpp-nodes.calls.svc.cluster.local:7222"
    ca = "/etc/xmpp/node-certificates/ca.crt"
    certificate = "/etc/xmpp/node-certificates/xmpp-3.crt"
    key = "/etc/xmpp/node-certificates/xmpp-3.key"
    listen = "[::]:7222"

    [[relay]]
    host = "turn.example.test"
    port = 3478
    transport = "udp"
    type = "stun"

    [[relay]]
    host = "turn.example.test"
    port = 3478
    secret = "/etc/xmpp/client-keys/relay-turn"
    transport = "udp"
    ttl = "12h"
    type = "turn"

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
    domain = "meet.example.test"
  xmpp-4.toml: |
    [admin]
    listen = "[::]:8443"

    [clients]
    anonymous = true
    direct_listen = "[::]:5221"
    listen = "[::]:5222"
    on_conflict = "replace"
    plain = false
    resources = 16
    trusted_proxies = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"]
    websocket_listen = "[::]:5443"
    websocket_origins = ["https://meet.example.test"]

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
    name = "xmpp-4"

    [peer]
    advertise = "xmpp-4.xmpp-nodes.calls.svc.cluster.local:7222"
    ca = "/etc/xmpp/node-certificates/ca.crt"
    certificate = "/etc/xmpp/node-certificates/xmpp-4.crt"
    key = "/etc/xmpp/node-certificates/xmpp-4.key"
    listen = "[::]:7222"

    [[relay]]
    host = "turn.example.test"
    port = 3478
    transport = "udp"
    type = "stun"

    [[relay]]
    host = "turn.example.test"
    port = 3478
    secret = "/etc/xmpp/client-keys/relay-turn"
    transport = "udp"
    ttl = "12h"
    type = "turn"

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
    domain = "meet.example.test"
  xmpp-5.toml: |
    [admin]
    listen = "[::]:8443"

    [clients]
    anonymous = true
    direct_listen = "[::]:5221"
    listen = "[::]:5222"
    on_conflict = "replace"
    plain = false
    resources = 16
    trusted_proxies = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"]
    websocket_listen = "[::]:5443"
    websocket_origins = ["https://meet.example.test"]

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
    name = "xmpp-5"

    [peer]
    advertise = "xmpp-5.xmpp-nodes.calls.svc.cluster.local:7222"
    ca = "/etc/xmpp/node-certificates/ca.crt"
    certificate = "/etc/xmpp/node-certificates/xmpp-5.crt"
    key = "/etc/xmpp/node-certificates/xmpp-5.key"
    listen = "[::]:7222"

    [[relay]]
    host = "turn.example.test"
    port = 3478
    transport = "udp"
    type = "stun"

    [[relay]]
    host = "turn.example.test"
    port = 3478
    secret = "/etc/xmpp/client-keys/relay-turn"
    transport = "udp"
    ttl = "12h"
    type = "turn"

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
    domain = "meet.example.test"
  xmpp-6.toml: |
    [admin]
    listen = "[::]:8443"

    [clients]
    anonymous = true
    direct_listen = "[::]:5221"
    listen = "[::]:5222"
    on_conflict = "replace"
    plain = false
    resources = 16
    trusted_proxies = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"]
    websocket_listen = "[::]:5443"
    websocket_origins = ["https://meet.example.test"]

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
    name = "xmpp-6"

    [peer]
    advertise = "xmpp-6.xmpp-nodes.calls.svc.cluster.local:7222"
    ca = "/etc/xmpp/node-certificates/ca.crt"
    certificate = "/etc/xmpp/node-certificates/xmpp-6.crt"
    key = "/etc/xmpp/node-certificates/xmpp-6.key"
    listen = "[::]:7222"

    [[relay]]
    host = "turn.example.test"
    port = 3478
    transport = "udp"
    type = "stun"

    [[relay]]
    host = "turn.example.test"
    port = 3478
    secret = "/etc/xmpp/client-keys/relay-turn"
    transport = "udp"
    ttl = "12h"
    type = "turn"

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
    domain = "meet.example.test"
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
  name: xmpp-websocket
  namespace: calls
  ownerReferences:
  - apiVersion: xmppcluster.dev/v1alpha1
    controller: true
    kind: XmppCluster
    name: xmpp
    uid: 11111111-2222-3333-4444-555555555555
spec:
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
    - port: 5222
      protocol: TCP
    - port: 5221
      protocol: TCP
    - port: 5443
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
        xmppcluster.dev/configuration: f38a5f843d3489c5a54cb1d74116724b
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
        - mountPath: /etc/xmpp/client-keys
          name: client-keys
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
      - name: client-keys
        secret:
          defaultMode: 288
          secretName: xmpp-client-keys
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
