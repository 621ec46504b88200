# The cluster of docs/getting-started/quick-start.md: three members, a bridge, and two users with dummy passwords.
apiVersion: v1
kind: Secret
metadata:
  name: users
stringData:
  juliet: dummy-password-of-juliet
  romeo: dummy-password-of-romeo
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
    # For chat/chat.py, which sends its password inside TLS. Other clients use SCRAM, and do not need this.
    plain: true
    usersFrom:
      secretRef:
        name: users
