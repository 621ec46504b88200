# Bridges are machines outside of Kubernetes: each member has a port on its Node. `status.dns.zone` has the lines for
# the zone of the domain, by which the bridges find the members.
apiVersion: xmppcluster.dev/v1alpha1
kind: XmppCluster
metadata:
  name: xmpp
spec:
  domain: example.test
  expose:
    type: nodePort
  bridges:
    - name: cb1
    - name: cb2
