# Three members with nightly incremental backups to a dedicated volume. Create the Secret first:
#   kubectl create secret generic backup-passphrase --from-file=secret=passphrase
apiVersion: xmppcluster.dev/v1alpha1
kind: XmppCluster
metadata:
  name: xmpp
spec:
  domain: example.test
  bridges:
    - name: cb1
    - name: cb2
  backup:
    schedule: "0 3 * * *"
    incremental: true
    passphraseRef:
      name: backup-passphrase
    volume:
      size: 2Gi
