# A cluster for both XMPP clients and bridges. Users are defined in a Secret: each key is a user name, and its value
# is the password. Deleting a key removes the user. In production, keep passwords out of manifests. Run
#   kubectl create secret generic users --from-file=juliet --from-file=romeo
# or create the Secret with your secret manager.
apiVersion: v1
kind: Secret
metadata:
  name: users
stringData:
  juliet: correct horse battery
  romeo: correct horse staple
---
apiVersion: xmppcluster.dev/v1alpha1
kind: XmppCluster
metadata:
  name: xmpp
spec:
  domain: example.test
  replicas: 3
  bridges:
    - name: cb1
  clients:
    enabled: true
    usersFrom:
      secretRef:
        name: users
