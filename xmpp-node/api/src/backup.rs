//! The first line of a backup. It is a JSON object, and the replicated state of the cluster follows it.
//!
//! A node writes and reads backups in this form. In a file it is sealed, with a copy of the
//! [`Label`] in front of it; see the crate `xmpp-backup`.

use serde::{Deserialize, Serialize};

use crate::admin::Secret;
use crate::status::StoreBackend;
use crate::time::Timestamp;

/// What a person needs to choose a backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Label {
    /// When it was made.
    pub made: Timestamp,
    /// The XMPP domain.
    pub domain: String,
    /// The level of the cluster. A release that does not support it cannot read the backup.
    pub level: u16,
    /// The release of the node that made it.
    pub release: String,
}

/// The first line of a backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contents {
    /// What the file also says in clear.
    #[serde(flatten)]
    pub label: Label,
    /// The id of the cluster. A restored cluster gets another one.
    pub cluster: String,
    /// The index of the last log entry that the state contains.
    pub applied: u64,
    /// Bridges.
    pub bridges: u64,
    /// Users.
    pub users: u64,
    /// Stanzas that wait for bridges and users.
    pub waiting: u64,
    /// The store, if the cluster has one. Its rows then stand between this line and the state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub store: Option<StoreContents>,
    /// The key that seals the secrets in the state: 64 hexadecimal digits.
    pub sealing_key: Secret,
    /// The CA that clients and bridges trust, if the cluster has its own. Releases before 0.4.0 ignore it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub domain_ca: Option<DomainCa>,
}

/// The CA that `xmpp init` has made for clients and bridges.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DomainCa {
    /// The CA's certificate in PEM.
    pub certificate: String,
    /// The CA's private key in PEM.
    pub key: Secret,
}

/// The store of which a backup has all rows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreContents {
    /// The database that had them. A restored cluster always begins with SQLite.
    pub backend: StoreBackend,
    /// The bytes that they took there.
    pub bytes: u64,
}

/// The longest first line, bytes.
pub const MAX_LINE_BYTES: usize = 16 * 1024;
