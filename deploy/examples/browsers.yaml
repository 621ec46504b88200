# Conferences of browsers: chat rooms, clients without a password, and TURN for calls. The TURN server's shared secret comes from
#   kubectl create secret generic turn --from-file=secret=turn.secret
apiVersion: xmppcluster.dev/v1alpha1
kind: XmppCluster
metadata:
  name: xmpp
spec:
  domain: meet.example.test
  replicas: 3
  clients:
    enabled: true
    # wss://meet.example.test/xmpp-websocket, by way of a Gateway.
    webSocket:
      enabled: true
      # Only pages from here may connect.
      origins:
        - https://meet.example.test
      # Or `ingress`, for an ingress controller.
      httpRoute:
        parentRefs:
          - name: public
    anonymous:
      enabled: true
    relays:
      - type: stun
        host: turn.example.test
      - type: turn
        host: turn.example.test
        secretName: turn
        ttl: 12h
  rooms:
    enabled: true
    # These JIDs may create rooms, and only these.
    creators:
      - focus@meet.example.test
      - jvb@meet.example.test
    # These own every room.
    owners:
      - focus@meet.example.test
