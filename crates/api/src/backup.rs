//! The first line of a backup. It is a JSON object, and the replicated state of the cluster follows
//! it.
//!
//! A node writes and reads backups in this form. In a file it is sealed, with a copy of the
//! [`Label`] in front of it; see the crate `xmpp-backup`.

use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::admin::Secret;
use crate::status::StoreBackend;
use crate::time::Timestamp;

/// The metadata that identifies a backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Label {
    /// When the backup was created.
    pub made: Timestamp,
    /// The XMPP domain.
    pub domain: String,
    /// The level of the cluster. A release that does not support it cannot read the backup.
    pub level: u16,
    /// The release of the node that created the backup.
    pub release: String,
}

/// The first line of a backup.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contents {
    /// The metadata, which the file also contains unencrypted.
    #[serde(flatten)]
    pub label: Label,
    /// The cluster ID. A restored cluster gets a new ID.
    pub cluster: String,
    /// The index of the last log entry that the state contains.
    pub applied: u64,
    /// Number of bridges.
    pub bridges: u64,
    /// Number of users.
    pub users: u64,
    /// Number of stanzas queued for bridges and users.
    pub waiting: u64,
    /// The store, if the cluster has one. Its rows follow this line and precede the state.
    pub store: Option<StoreContents>,
    /// The key that encrypts the secrets in the state: 64 hexadecimal digits.
    pub sealing_key: Secret,
    /// The CA that clients and bridges trust, if the cluster manages it.
    pub domain_ca: Option<DomainCa>,
    /// The answer to a request for an incremental backup. It is absent below level 6.
    pub increment: Option<Increment>,
}

/// How a backup relates to the previous one and to the next one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Increment {
    /// The value of the parameter `after` for the next backup. It is opaque, and contains no
    /// secret.
    pub position: String,
    /// Whether the backup omits the rows up to the requested position.
    pub continues: bool,
    /// Why the backup has all rows although a position was requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// An optional line before the backup in a restore request. It selects PostgreSQL for the rows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoreDatabase {
    /// The connection URL of an empty database.
    pub postgresql: Secret,
    /// The CA of the database server in PEM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<String>,
}

/// The CA that `xmpp init` created for clients and bridges.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DomainCa {
    /// The CA's certificate in PEM.
    pub certificate: String,
    /// The CA's private key in PEM.
    pub key: Secret,
}

/// The store included in a backup.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreContents {
    /// The source database. A restore never uses it.
    pub backend: StoreBackend,
    /// Size of the source database in bytes.
    pub bytes: u64,
}

/// Maximum length of the first line, in bytes.
pub const MAX_LINE_BYTES: usize = 16 * 1024;

/// Maximum length of the line with a [`RestoreDatabase`], in bytes.
pub const MAX_DATABASE_LINE_BYTES: usize = 2 << 20;
