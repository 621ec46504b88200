# The cluster that `make cluster` creates: chat, two bridges, and two users with dummy passwords. Connect to it with
# `kubectl port-forward`.
apiVersion: v1
kind: Secret
metadata:
  name: users
stringData:
  juliet: dummy-password-of-juliet
  romeo: dummy-password-of-romeo
---
apiVersion: v1
kind: Secret
metadata:
  name: web-admins
stringData:
  admin: dummy-password-of-admin
---
apiVersion: xmppcluster.dev/v1alpha1
kind: XmppCluster
metadata:
  name: xmpp
spec:
  domain: example.test
  replicas: 3
  image: localhost/xmpp-node:0.9.0
  bridges:
    - name: cb1
    - name: cb2
  groups:
    - name: Everyone
      everyone: true
      rooms:
        - name: general
          title: General
  chat:
    webClient: true
    upload:
      url: https://example.test:5443
  clients:
    enabled: true
    # For chat/chat.py. Other clients use SCRAM.
    plain: true
    usersFrom:
      secretRef:
        name: users
  web:
    adminsFrom:
      secretRef:
        name: web-admins
