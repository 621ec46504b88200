//! The names that a namespace cannot claim without an assignment. A bridge of such a name would get
//! the stanzas of a service, or rights that the spec grants to its address. Pure.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::api::to_json;
use crate::crd::XmppClusterSpec;

/// The reserved names of a cluster.
pub(super) struct Reserved(BTreeSet<String>);

impl Reserved {
    pub(super) fn of(spec: &XmppClusterSpec) -> Self {
        let of_jitsi = spec.jitsi.iter().flat_map(|_| OF_JITSI);
        let defaults = OF_CHAT.iter().chain(of_jitsi);
        let mut reserved = Self(defaults.map(|it| (*it).to_owned()).collect());

        let pubsub = spec.pubsub_creators().map(|_| "pubsub".to_owned());
        reserved.0.extend(pubsub);

        let federated = spec.federation.iter().flat_map(|it| &it.bridges);
        reserved.0.extend(federated.cloned());
        reserved.add_subdomains(&to_json(spec), &format!(".{}", spec.domain));
        reserved
    }

    pub(super) fn contains(&self, name: &str) -> bool {
        self.0.contains(name)
    }

    /// Searches the whole spec, so that a new field with an address is covered too.
    fn add_subdomains(&mut self, value: &Value, suffix: &str) {
        match value {
            Value::String(text) => {
                let text = text.to_lowercase();
                let name = text.strip_suffix(suffix);
                let name = name.and_then(|it| it.rsplit(['.', '@']).next());
                self.0.extend(name.map(str::to_owned));
            }
            Value::Array(all) => all.iter().for_each(|it| self.add_subdomains(it, suffix)),
            Value::Object(all) => all.values().for_each(|it| self.add_subdomains(it, suffix)),
            _ => {}
        }
    }
}

/// Default names of services. They are always reserved, so that chat can be enabled later.
const OF_CHAT: &[&str] = &["conference", "upload"];
/// Default names of Jitsi's domains and services.
const OF_JITSI: &[&str] = &[
    "auth",
    "avmoderation",
    "breakout",
    "endconference",
    "features",
    "filesharing",
    "focus",
    "guest",
    "hidden",
    "internal-muc",
    "lobby",
    "metadata",
    "muc",
    "polls",
    "recorder",
    "speakerstats",
];
