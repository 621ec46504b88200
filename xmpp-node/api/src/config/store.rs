//! The section on the embedded store.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// `[store]`: where this node keeps messages, items of PEP and files, once the cluster has a store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Store {
    /// A directory that exists, such as a second volume. An existing store moves there at the next start. Default `node.dir`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dir: Option<PathBuf>,
    /// Bytes of its disk that the store leaves free. In `node.dir` it also leaves space for two snapshots. Default 268 435 456.
    pub reserve_bytes: u64,
}

impl Default for Store {
    fn default() -> Self {
        Self {
            dir: None,
            reserve_bytes: 256 << 20,
        }
    }
}

impl Store {
    /// Releases up to 0.2 refuse a file with this section.
    pub(super) fn is_default(&self) -> bool {
        *self == Self::default()
    }
}
