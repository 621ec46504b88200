# For bridges outside Kubernetes: each member is exposed on a port of its Node. Add the records in `status.dns.zone`
# to the domain's DNS zone so that the bridges can discover the members.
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
