# An application that requests its own bridge, in its own namespace. The operator's Helm value bridgeNamespaces and
# the XmppCluster's spec.bridgeResources.allowedNamespaces must include that namespace.
apiVersion: xmppcluster.dev/v1alpha1
kind: XmppBridge
metadata:
  name: alerts
spec:
  clusterRef:
    name: xmpp
    namespace: xmpp-operator
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: alerts
  labels:
    app.kubernetes.io/name: callbridge
    app.kubernetes.io/instance: alerts
spec:
  # Only one connection can use a bridge name, so the old pod must stop before the new pod starts.
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: callbridge
      app.kubernetes.io/instance: alerts
  template:
    metadata:
      labels:
        app.kubernetes.io/name: callbridge
        app.kubernetes.io/instance: alerts
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: callbridge
          image: localhost/xmpp-node:0.9.0
          command: ["callbridge"]
          args: ["--binding", "/bindings/xmpp", "--status"]
          resources:
            requests:
              cpu: 50m
              memory: 32Mi
            limits:
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          volumeMounts:
            - name: binding
              mountPath: /bindings/xmpp
              readOnly: true
      volumes:
        - name: binding
          secret:
            secretName: alerts-xmpp-bridge
            defaultMode: 0440
