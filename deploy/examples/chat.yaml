# A chat server with history, OMEMO, avatars, files, push and rooms. Its users come from
#   kubectl create secret generic users --from-file=juliet=juliet.password
apiVersion: xmppcluster.dev/v1alpha1
kind: XmppCluster
metadata:
  name: xmpp
spec:
  domain: example.test
  replicas: 3
  chat: {}
  # All that follows is optional.
  clients:
    enabled: true
    usersFrom:
      secretRef:
        name: users
    # Files are below https://chat.example.test/upload. By default, the Ingress has the XMPP domain as its host.
    webSocket:
      enabled: true
      ingress:
        host: chat.example.test
        tlsSecretName: chat-tls
