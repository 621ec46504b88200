# Browser conferences with chat rooms, anonymous login and TURN. Create the TURN server's Secret first:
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
    # Serves wss://meet.example.test/xmpp-websocket through a Gateway.
    webSocket:
      enabled: true
      # Only web pages from these origins may connect.
      origins:
        - https://meet.example.test
      # To use an ingress controller, set `ingress` instead.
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
    # Only these JIDs may create rooms.
    creators:
      - focus@meet.example.test
      - jvb@meet.example.test
    # These JIDs have owner permissions in every room.
    owners:
      - focus@meet.example.test
