# A bridge that runs in Kubernetes and connects to the cluster from minimal.yaml. It reads its settings from its
# Secret and discovers the members through SRV records. It has no readiness probe because it does not listen on a
# port.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: cb1
  labels:
    app.kubernetes.io/name: callbridge
    app.kubernetes.io/instance: cb1
spec:
  # Only one connection can use a bridge name, so the old pod must stop before the new pod starts.
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: callbridge
      app.kubernetes.io/instance: cb1
  template:
    metadata:
      labels:
        app.kubernetes.io/name: callbridge
        app.kubernetes.io/instance: cb1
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
            secretName: xmpp-bridge-cb1
            defaultMode: 0440
