# A single member, for evaluation. Data survives a restart, but the service is unavailable during the restart.
apiVersion: xmppcluster.dev/v1alpha1
kind: XmppCluster
metadata:
  name: xmpp
spec:
  domain: example.test
  replicas: 1
  storage:
    size: 256Mi
    whenDeleted: Delete
  bridges:
    - name: cb1
