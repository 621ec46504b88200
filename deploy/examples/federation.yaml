# A chat server whose users can reach other XMPP servers. It needs cert-manager with an issuer of a public CA, and load balancers.
# Publish the records in status.dns.zone, then test with: kubectl xmpp federation test REMOTE-DOMAIN
apiVersion: xmppcluster.dev/v1alpha1
kind: XmppCluster
metadata:
  name: xmpp
spec:
  domain: example.test
  replicas: 3
  chat: {}
  expose:
    type: loadBalancer
  tls:
    issuerRef:
      name: letsencrypt
      kind: ClusterIssuer
  # `federation: {}` is enough. The fields below are optional.
  federation:
    # Remote users may join the rooms of this service.
    roomServices: [conference.example.test]
    abuseAddress: mailto:abuse@example.test
