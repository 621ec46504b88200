---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  annotations:
    nginx.ingress.kubernetes.io/backend-protocol: HTTPS
    nginx.ingress.kubernetes.io/proxy-read-timeout: "3600"
    nginx.ingress.kubernetes.io/proxy-send-timeout: "3600"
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
  ingressClassName: nginx
  rules:
  - host: meet.example.test
    http:
      paths:
      - backend:
          service:
            name: xmpp-websocket
            port:
              number: 5443
        path: /xmpp-websocket
        pathType: Exact
      - backend:
          service:
            name: xmpp-websocket
            port:
              number: 5443
        path: /http-bind
        pathType: Exact
      - backend:
          service:
            name: xmpp-websocket
            port:
              number: 5443
        path: /.well-known/host-meta
        pathType: ImplementationSpecific
      - backend:
          service:
            name: xmpp-websocket
            port:
              number: 5443
        path: /.well-known/host-meta.json
        pathType: ImplementationSpecific
  tls:
  - hosts:
    - meet.example.test
    secretName: meet-tls
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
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
  hostnames:
  - meet.example.test
  parentRefs:
  - name: public
    sectionName: https
  rules:
  - backendRefs:
    - name: xmpp-websocket
      port: 5443
    matches:
    - path:
        type: Exact
        value: /xmpp-websocket
    - path:
        type: Exact
        value: /.well-known/host-meta
    - path:
        type: Exact
        value: /.well-known/host-meta.json
  - backendRefs:
    - name: xmpp-websocket
      port: 5443
    matches:
    - path:
        type: Exact
        value: /http-bind
    timeouts:
      request: 3m
---
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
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
  targetRefs:
  - group: ""
    kind: Service
    name: xmpp-websocket
  validation:
    caCertificateRefs:
    - group: ""
      kind: ConfigMap
      name: xmpp-trust
    hostname: meet.example.test
---
apiVersion: cert-manager.io/v1
kind: Certificate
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
  dnsNames:
  - meet.example.test
  issuerRef:
    group: cert-manager.io
    kind: ClusterIssuer
    name: letsencrypt
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Always
    size: 256
  secretName: xmpp-issued
---
apiVersion: externaldns.k8s.io/v1alpha1
kind: DNSEndpoint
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
  endpoints:
  - dnsName: _xmpp-client._tcp.meet.example.test
    recordTTL: 60
    recordType: SRV
    targets:
    - 10 10 5222 xmpp-0.meet.example.test.
    - 10 10 5222 lb.example.net.
  - dnsName: _xmpp-component._tcp.meet.example.test
    recordTTL: 60
    recordType: SRV
    targets:
    - 10 10 5223 xmpp-0.meet.example.test.
    - 10 10 5223 lb.example.net.
  - dnsName: _xmpps-client._tcp.meet.example.test
    recordTTL: 60
    recordType: SRV
    targets:
    - 10 10 5221 xmpp-0.meet.example.test.
    - 10 10 5221 lb.example.net.
  - dnsName: xmpp-0.meet.example.test
    recordTTL: 60
    recordType: A
    targets:
    - "192.0.2.7"
