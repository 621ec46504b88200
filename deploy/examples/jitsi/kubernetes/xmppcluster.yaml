# Three members that replace Prosody in the Jitsi Helm chart. Apply this file in the namespace of the Jitsi release.
apiVersion: xmppcluster.dev/v1alpha1
kind: XmppCluster
metadata:
  name: xmpp
spec:
  domain: meet.jitsi
  jitsi:
    # The release name from `helm list`. The passwords of the Jitsi components are read from the release's Secrets.
    release: jitsi

    # With `enableAuth: true` and tokens in the chart's values:
    # login: Tokens
    # tokens:
    #   keyRef: {name: jitsi-jitsi-meet-prosody-secret, key: JWT_APP_SECRET}
    #   issuers: [my-app]
    # guests: true

    # With `coturn.enabled: true`:
    # relays:
    #   - {type: stun, host: turn.example.test}
    #   - {type: turn, host: turn.example.test, secretName: jitsi-jitsi-meet-coturn-secret}
