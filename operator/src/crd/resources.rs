//! The memory, CPU and disk space that a member gets, and how they follow `expectedUsers`.
//!
//! Without that field, a member reserves little, since most clusters are small. If it serves
//! clients, its memory limit still fits the default size.

use xmpp_rules::size::Size;

use super::XmppClusterSpec;
use crate::model::quantity;

const DEFAULT_LIMIT: &str = "1Gi";

/// The release whose defaults for memory a cluster has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum MemoryDefaults {
    /// Release 0.3.0 and earlier, whose limit did not depend on clients.
    V0_3,
    /// Release 0.4.0, whose members needed more memory for each user.
    V0_4,
    /// Releases 0.5.0 and 0.6.0, whose request included the margin of the limit.
    V0_6,
    /// This release.
    #[default]
    Current,
}

impl MemoryDefaults {
    /// The bytes that a member uses, and those that it needs.
    fn estimate(self, size: Size) -> (u64, u64) {
        let for_all = |kib: u64| (50 + (size.users() * kib).div_ceil(1024)) << 20;
        match self {
            Self::V0_3 => (0, 0),
            Self::V0_4 => (for_all(189), for_all(189) + for_all(5) + size.state_bytes()),
            Self::V0_6 => ((50 << 20) + for_all(138), size.memory_needed()),
            Self::Current => (size.memory_in_use(), size.memory_needed()),
        }
    }
}

impl XmppClusterSpec {
    /// The field `expectedUsers` as the members take it.
    pub fn expected_users(&self) -> Option<u32> {
        self.expected_users.map(i32::unsigned_abs)
    }

    /// The memory limit of a member. The default rises to the request, which Kubernetes would
    /// refuse otherwise.
    pub fn memory_limit(&self, defaults: MemoryDefaults) -> String {
        let resources = self.resources.as_ref();
        let limit = resources.and_then(|it| it.limits.as_ref()?.memory.clone());
        let request = resources.and_then(|it| it.requests.as_ref()?.memory.clone());
        let has_users = self.served_clients().is_some() || self.expected_users.is_some();
        let needed =
            has_users.then(|| mebibytes(defaults.estimate(Size::new(self.expected_users())).1));
        limit.unwrap_or_else(|| at_least(&at_least(DEFAULT_LIMIT, needed), request))
    }

    /// The memory limit that releases before 0.4.0 gave a member, if nothing in the spec asks for
    /// another one.
    pub fn former_memory_limit(&self) -> Option<&'static str> {
        let resources = self.resources.clone().unwrap_or_default();
        let limit = resources.limits.and_then(|it| it.memory);
        let request = resources.requests.and_then(|it| it.memory);
        let is_default = limit.is_none() && self.expected_users.is_none();
        (is_default && at_least(DEFAULT_LIMIT, request) == DEFAULT_LIMIT).then_some(DEFAULT_LIMIT)
    }

    /// The default memory request of a member.
    pub fn default_memory_request(&self, defaults: MemoryDefaults) -> String {
        at_least(
            "128Mi",
            self.sized(|size| mebibytes(defaults.estimate(size).0)),
        )
    }

    /// The default CPU request of a member.
    pub fn default_cpu_request(&self) -> String {
        at_least("100m", self.sized(|size| format!("{}m", size.millicores())))
    }

    /// The volume size that `expectedUsers` needs, if that field is set.
    pub fn recommended_volume(&self) -> Option<String> {
        let has_store = self.chat.is_some() && self.postgresql().is_none();
        self.sized(|size| format!("{}Gi", size.disk_bytes(has_store).div_ceil(1 << 30)))
    }

    fn sized(&self, derive: impl FnOnce(Size) -> String) -> Option<String> {
        self.expected_users().map(|it| derive(Size::new(Some(it))))
    }
}

fn at_least(minimum: &str, value: Option<String>) -> String {
    let higher = value.filter(|it| quantity(it) > quantity(minimum));
    higher.unwrap_or_else(|| minimum.to_owned())
}

fn mebibytes(bytes: u64) -> String {
    format!("{}Mi", bytes.div_ceil(1 << 20))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_default_memory_limit_fits_the_default_size_if_clients_can_connect() {
        for (clients, expected_users, limit) in [
            (None, None, "1Gi"),
            (Some(json!({ "enabled": true })), None, "1900Mi"),
            (Some(json!({ "enabled": true })), Some(1000), "1Gi"),
        ] {
            let spec = json!({ "domain": "example.test", "clients": clients, "expectedUsers": expected_users });
            let spec: XmppClusterSpec = serde_json::from_value(spec).expect("as in a manifest");
            assert_eq!(spec.memory_limit(MemoryDefaults::Current), limit);
        }
    }
}
