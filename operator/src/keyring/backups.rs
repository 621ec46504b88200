//! The certificate by which Jobs ask members for backups. Its role allows backups, restores, and
//! requests that only read.

use jiff::Timestamp;
use xmpp_net::identity::{PeerIdentity, Role};

use super::{Data, KeyError, Keyring, LEAF_DAYS, Secrets, pair_data, secret, text};
use crate::api::Object;
use crate::model::cluster::Cluster;

impl Keyring {
    /// The Secret of the certificate for backups, if the present one is not good.
    pub(super) fn backup_certificate(
        &self,
        cluster: &Cluster,
        secrets: &Secrets,
        of_members: &Data,
        now: Timestamp,
    ) -> Result<Option<Object>, KeyError> {
        let name = cluster.names.backup_certificate();
        let found = secrets.own.get(&name);
        let kept = found.filter(|found| {
            let certificate = found.get("tls.crt");
            certificate.is_some_and(|old| self.keeps(old, text(found, "ca.crt"), now))
        });

        let mut data = match kept {
            Some(kept) => kept.clone(),
            None => {
                let holder = PeerIdentity {
                    role: Role::Backup,
                    name: "backup".to_owned(),
                };
                let pair = self.internal.issue_role(&holder, now, LEAF_DAYS)?;
                pair_data(&pair, "tls.crt", "tls.key")
            }
        };
        let trust = text(of_members, "ca.crt").unwrap_or_default();
        data.insert("ca.crt".to_owned(), trust.into());

        let differs = found != Some(&data);
        Ok(differs.then(|| secret(cluster.owned_meta(&name), "kubernetes.io/tls", &data)))
    }
}
