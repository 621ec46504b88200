//! The operator's record of the domains, the room services and the Jitsi that the spec has asked
//! for.
//!
//! The operator removes only what it has made, and so notes that it makes something before it does.
//! What was there before follows the spec as long as that names it, and then stays. Removals stay
//! in the record, since a restore may undo them.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use xmpp_node_api::admin::{ErasureTarget, Request};

/// The maximum number of removals in the record.
const MAX_REMOVALS: usize = 256;

/// The record. It has no secrets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Rows", into = "Rows")]
pub struct Record(pub BTreeMap<Item, Origin>);

/// Something that the spec can ask for.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Item {
    /// The item's kind.
    pub kind: Kind,
    /// The item's domain; empty for Jitsi.
    pub name: String,
}

/// The kinds of items, in the order in which they are removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Kind {
    /// Jitsi Meet.
    Jitsi,
    /// A room service.
    RoomService,
    /// A domain of users.
    Domain,
}

/// Who has made an item.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Origin {
    /// The item was there before the spec named it.
    Found,
    /// The operator is about to make it, or has not yet noted that it has.
    Making,
    /// The operator has made it.
    Made,
    /// The operator has made it, and later removed it.
    Removed,
    /// The operator has made it, and the state has gone back in time since. Its removal always has
    /// a grace period.
    Restored,
}

impl Record {
    /// The items that the operator has removed.
    pub fn removed(&self) -> impl Iterator<Item = &Item> {
        let all = self.0.iter();
        all.filter_map(|(item, origin)| (*origin == Origin::Removed).then_some(item))
    }

    /// Notes that the operator has removed an item. A full record forgets another removal for it.
    pub fn note_removal(&mut self, item: Item) {
        let surplus = self.removed().nth(MAX_REMOVALS - 1).cloned();
        self.0.retain(|it, _| Some(it) != surplus.as_ref());
        self.0.insert(item, Origin::Removed);
    }

    /// Notes that the state has gone back to the time of the record `stored`, so that what was
    /// removed may be there again.
    pub fn rewind(&mut self, stored: Self) {
        for origin in self.0.values_mut().filter(|it| **it == Origin::Removed) {
            *origin = Origin::Restored;
        }

        for (item, origin) in stored.0 {
            let has_data = origin == Origin::Made && item.target().is_some();
            self.0
                .insert(item, if has_data { Origin::Restored } else { origin });
        }
    }
}

/// The stored form of a record.
type Rows = Vec<(Kind, String, Origin)>;

impl From<Rows> for Record {
    fn from(rows: Rows) -> Self {
        let entry = |(kind, name, origin)| (Item { kind, name }, origin);
        Self(rows.into_iter().map(entry).collect())
    }
}

impl From<Record> for Rows {
    fn from(record: Record) -> Self {
        let all = record.0.into_iter();
        all.map(|(it, origin)| (it.kind, it.name, origin)).collect()
    }
}

impl Item {
    /// Identifies a domain or a room service by its name, or Jitsi by an empty name.
    pub fn new(kind: Kind, name: &str) -> Self {
        let name = name.to_owned();
        Self { kind, name }
    }

    /// The item's place in the spec.
    pub fn field(&self) -> String {
        match self.kind {
            Kind::Jitsi => "spec.jitsi".to_owned(),
            Kind::RoomService => format!("spec.roomServices[{}]", self.name),
            Kind::Domain => format!("spec.domains[{}]", self.name),
        }
    }

    /// The item's data, if it has any: Jitsi's conferences are temporary.
    pub fn target(&self) -> Option<ErasureTarget> {
        let name = self.name.clone();
        match self.kind {
            Kind::Jitsi => None,
            Kind::RoomService => Some(ErasureTarget::RoomService { domain: name }),
            Kind::Domain => Some(ErasureTarget::Domain { name }),
        }
    }

    /// The request that removes it without a grace period. It never erases the users of a domain.
    pub fn removal(&self) -> Request {
        let name = self.name.clone();
        match self.kind {
            Kind::Jitsi => Request::RemoveJitsi {},
            Kind::RoomService => Request::RemoveRoomService { domain: name },
            Kind::Domain => Request::RemoveDomain { name, users: false },
        }
    }
}

impl fmt::Display for Item {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.kind {
            Kind::Jitsi => f.write_str("Jitsi"),
            Kind::RoomService => write!(f, "the room service {}", self.name),
            Kind::Domain => write!(f, "the domain {}", self.name),
        }
    }
}

impl Kind {
    /// The type of the condition about items of this kind.
    pub const fn condition(self) -> &'static str {
        match self {
            Self::Jitsi => "JitsiReady",
            Self::RoomService => "RoomServicesReady",
            Self::Domain => "DomainsReady",
        }
    }
}
