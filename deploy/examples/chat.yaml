# A chat server with history, OMEMO, avatars, file uploads, push and rooms. Create the Secret with its users first:
#   kubectl create secret generic users --from-file=juliet=juliet.password
apiVersion: xmppcluster.dev/v1alpha1
kind: XmppCluster
metadata:
  name: xmpp
spec:
  domain: example.test
  replicas: 3
  chat: {}
  # The remaining fields are optional.
  clients:
    enabled: true
    usersFrom:
      secretRef:
        name: users
    # Files are served under https://chat.example.test/upload. The Ingress host defaults to the XMPP domain.
    webSocket:
      enabled: true
      ingress:
        host: chat.example.test
        tlsSecretName: chat-tls
