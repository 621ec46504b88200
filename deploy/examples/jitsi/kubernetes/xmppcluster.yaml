# Three members in place of the Prosody of Jitsi's Helm chart. Apply it in the namespace of that chart's release.
apiVersion: xmppcluster.dev/v1alpha1
kind: XmppCluster
metadata:
  name: xmpp
spec:
  domain: meet.jitsi
  jitsi:
    # As in `helm list`. The passwords of jicofo, the videobridges, jibri and jigasi come from its Secrets.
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
