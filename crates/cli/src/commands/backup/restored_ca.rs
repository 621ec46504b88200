//! What a restore has done with the CA that clients and bridges trust. It is judged by the
//! certificate that the node then presents.

use serde::Serialize;
use xmpp_admin::connection::AdminClient;
use xmpp_files::{bounded, pem};
use xmpp_net::issue::Facts;
use xmpp_node_api::backup::DomainCa;

use super::Warning;
use crate::managed;

/// The CA of the restored node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Outcome {
    /// The node's certificate is from the CA in the backup.
    Restored,
    /// `--new-ca` has left the CA of the backup out.
    Declined,
    /// The node has a CA of `xmpp init`, and the backup has none.
    NotInBackup,
    /// The backup has a CA, and the node's certificate is from another one.
    Unused,
    /// The backup has a CA, and this command cannot read the node's certificate.
    Unknown,
}

impl Outcome {
    pub(crate) async fn of(ca: Option<&DomainCa>, client: &AdminClient) -> Self {
        let Some(ca) = ca else {
            return Self::NotInBackup;
        };
        let Ok(presented) = client.status().await.map(|it| it.certificate) else {
            return Self::Unknown;
        };
        let chain = bounded::read(presented.certificate_file.as_ref(), bounded::MAX_BYTES).ok();
        let chain = chain.map(|it| String::from_utf8_lossy(&it).into_owned());
        // The node may run on another host, where the path names another file.
        let chain =
            chain.filter(|it| Facts::read(it).is_some_and(|it| it.serial == presented.serial));
        let certificates = |text: &str| pem::stored_certificates(text).unwrap_or_default();
        let root = certificates(&ca.certificate).into_iter().next();
        match chain {
            Some(chain) if root.is_some_and(|it| certificates(&chain).contains(&it)) => {
                Self::Restored
            }
            Some(_) => Self::Unused,
            None => Self::Unknown,
        }
    }

    /// The line for people, if the outcome is what they have asked for.
    pub(crate) const fn line(self) -> &'static str {
        match self {
            Self::Restored => {
                "The domain CA is restored, so clients and bridges trust this cluster as before. The internal CA is new.\n"
            }
            Self::Declined => {
                "The domain CA of the backup was not restored. Configure clients and bridges to trust this node's CA.\n"
            }
            Self::NotInBackup | Self::Unused | Self::Unknown => "",
        }
    }

    pub(crate) fn warning(self) -> Option<Warning> {
        const IN_SECRET: &str =
            "to use that CA, restore into a new XmppCluster with spec.restoreFrom";

        let (problem, fix) = match self {
            Self::Restored | Self::Declined => return None,
            Self::NotInBackup => (
                "the backup has no domain CA, so this cluster has a new one; clients and bridges that trust only a previous CA will refuse it",
                managed::either(
                    "before you invite other hosts, copy the four domain-* files from a previous \
                     member into this node's directory; or give clients and bridges the new \
                     domain-ca.crt",
                    "give clients and bridges the new CA from the ConfigMap <cluster>-trust",
                ),
            ),
            Self::Unused => (
                "this node's certificate is not from the domain CA in the backup; clients and bridges that trust only that CA will refuse it",
                managed::either(
                    "to use that CA, restore on a node prepared with `xmpp init <domain> \
                     --for-restore`; if you already did, check the node's log",
                    IN_SECRET,
                ),
            ),
            Self::Unknown => (
                "cannot read the node's certificate to check whether the domain CA in the backup issued it",
                managed::either(
                    "extract the CA with `xmpp backup ca <place> <directory>`; it is restored \
                     automatically only on a node prepared with `xmpp init <domain> --for-restore`",
                    IN_SECRET,
                ),
            ),
        };
        Some(Warning {
            problem: problem.to_owned(),
            fix,
        })
    }
}
