//! The members' internal certificates, and the replacement of their CA.
//!
//! Kubelets deliver a Secret at different times. So members first trust both CAs, then get new
//! certificates, and then drop the old CA. Each step waits until all have taken the one before.

use jiff::{SignedDuration, Timestamp};
use xmpp_net::identity::PeerIdentity;
use xmpp_net::issue::Facts;

use super::{Data, KeyError, Keyring, LEAF_DAYS, Secrets, chain, is_good, pair_data, text};
use crate::model::cluster::Cluster;
use crate::model::names::MAX_MEMBERS;

impl Keyring {
    /// The present internal CA in PEM.
    pub(crate) fn internal_ca(&self) -> &str {
        self.internal.certificate()
    }

    /// Whether the members' Secret still has another internal CA.
    pub(crate) fn replaces_internal_ca(&self) -> bool {
        !self.members_trust.is_empty() && self.members_trust != self.internal_ca()
    }

    /// The internal CAs whose certificates members may present.
    pub(super) fn internal_cas(&self) -> String {
        chain::joined([&self.members_trust, self.internal_ca()])
    }

    /// Whether an internal certificate stays as it is. `beside` is the `ca.crt` in its Secret.
    pub(super) fn keeps(&self, certificate: &[u8], beside: Option<&str>, now: Timestamp) -> bool {
        if self.announces() {
            return Facts::read(certificate)
                .is_some_and(|it| it.not_after > now + LAST_RESORT_MARGIN);
        }

        let ca = self.internal_ca();
        is_good(certificate, now) && (beside == Some(ca) || chain::is_issued_by(certificate, ca))
    }

    /// Whether members have yet to learn of the present CA.
    fn announces(&self) -> bool {
        self.overlaps()
            && (!chain::contains(&self.members_trust, self.internal_ca())
                || self.fleet.without_internal_ca().is_some())
    }

    fn overlaps(&self) -> bool {
        self.replaces_internal_ca() && !self.fleet.is_empty()
    }

    pub(super) fn node_certificates(
        &self,
        cluster: &Cluster,
        secrets: &Secrets,
        now: Timestamp,
    ) -> Result<Data, KeyError> {
        let nothing = Data::new();
        let found = secrets.own.get(&cluster.names.node_certificates());
        let found = found.unwrap_or(&nothing);

        let mut data = Data::new();
        for ordinal in 0..MAX_MEMBERS {
            let pod = cluster.names.pod(ordinal);
            let crt = format!("{pod}.crt");
            let key = format!("{pod}.key");
            match (found.get(&crt), found.get(&key)) {
                (Some(old), Some(old_key)) if self.keeps(old, text(found, "ca.crt"), now) => {
                    data.insert(crt, old.clone());
                    data.insert(key, old_key.clone());
                }
                _ => {
                    let identity = PeerIdentity::node(&pod);
                    let pair = self.internal.issue_role(&identity, now, LEAF_DAYS)?;
                    data.extend(pair_data(&pair, &crt, &key));
                }
            }
        }

        let needs_both = self.announces()
            || (self.overlaps() && self.fleet.without_peer_certificate(&data).is_some());
        let trust = if needs_both {
            self.internal_cas()
        } else {
            self.internal_ca().to_owned()
        };
        data.insert("ca.crt".to_owned(), trust.into());
        Ok(data)
    }

    /// What the replacement of the internal CA waits for, if there is one.
    pub(super) fn internal_progress(&self, data: &Data) -> Option<String> {
        self.overlaps().then(|| {
            let behind = self.fleet.without_internal_ca();
            let behind = behind.or_else(|| self.fleet.without_peer_certificate(data));
            format!(
                "the internal CA is being replaced: waiting until {} has loaded its updated Secret",
                behind.unwrap_or("every member")
            )
        })
    }
}

/// This long before a certificate expires, it is replaced even if a member rejects the new CA.
const LAST_RESORT_MARGIN: SignedDuration = SignedDuration::from_hours(24);
