//! The certificate by which Jobs ask members for backups. Its role allows backups, restores, and
//! requests that only read.

use jiff::Timestamp;
use xmpp_node_client::identity::{PeerIdentity, Role};

use super::{Data, KeyError, Keyring, LEAF_DAYS, Secrets, is_good, pair_data, secret, text};
use crate::api::Object;
use crate::model::cluster::Cluster;

impl Keyring {
    /// The Secret of the certificate for backups, if the present one is not good.
    pub(super) fn backup_certificate(
        &self,
        cluster: &Cluster,
        secrets: &Secrets,
        now: Timestamp,
    ) -> Result<Option<Object>, KeyError> {
        let name = cluster.names.backup_certificate();
        let ca = self.internal.certificate();
        let good = |found: &Data| {
            let certificate = found.get("tls.crt");
            text(found, "ca.crt") == Some(ca) && certificate.is_some_and(|old| is_good(old, now))
        };
        if secrets.own.get(&name).is_some_and(good) {
            return Ok(None);
        }
        let holder = PeerIdentity {
            role: Role::Backup,
            name: "backup".to_owned(),
        };
        let pair = self.internal.issue_role(&holder, now, LEAF_DAYS)?;
        let mut data = pair_data(&pair, "tls.crt", "tls.key");
        data.insert("ca.crt".to_owned(), ca.as_bytes().to_vec());
        Ok(Some(secret(
            cluster.owned_meta(&name),
            "kubernetes.io/tls",
            &data,
        )))
    }
}
