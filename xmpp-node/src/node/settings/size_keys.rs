//! The keys of the configuration file that override a limit that follows from the size of the
//! cluster.

/// The values of the keys for limits, if the file has them. Without them, the cluster's size
/// decides.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SizeKeys {
    /// `clients.users`.
    pub users: Option<u32>,
    /// `limits.connections`.
    pub connections: Option<usize>,
    /// `limits.state_bytes`.
    pub state_bytes: Option<usize>,
}

impl SizeKeys {
    /// Whether this replicated limit follows the size of the cluster, because the file does not set
    /// it.
    pub(crate) fn leaves_to_size(&self, key: &str) -> bool {
        key == "limits.state_bytes" && self.state_bytes.is_none()
    }
}
