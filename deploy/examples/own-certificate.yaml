# Uses your own server certificate from a Secret, for example one that cert-manager maintains.
apiVersion: xmppcluster.dev/v1alpha1
kind: XmppCluster
metadata:
  name: xmpp
spec:
  domain: example.test
  tls:
    secretRef:
      name: example-test-tls
  bridges:
    - name: cb1
