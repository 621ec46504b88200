# A new cluster that is restored from the newest backup of the cluster in backup.yaml.
# While that cluster runs, this one is an isolated drill: see docs/how-to/copies.md.
# Besides restoreFrom, repeat the whole spec of the original: the operator turns off what is missing here, such as chat and clients.
apiVersion: xmppcluster.dev/v1alpha1
kind: XmppCluster
metadata:
  name: restored
spec:
  domain: example.test
  bridges:
    - name: cb1
    - name: cb2
  restoreFrom:
    passphraseRef:
      name: backup-passphrase
    volume:
      claimName: xmpp-backups
