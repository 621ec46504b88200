//! The records of admin requests that take several steps, and who is to finish each.
//!
//! The name of a record says which run of which member owns it, and under which
//! [fence](Router::fence). The router refuses that owner's steps once the run or the fence has
//! ended, and only then does the leader take the request over. So a request has one owner at a
//! time.
//!
//! The records are sealed, and share the storage and the bounds of the operator's.

use serde::de::Error as _;
use serde::ser::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::value::RawValue;
use xmpp_admin::urls::with_origins;
use xmpp_base::security::sealing::SealingKey;
use xmpp_core::modules::operator_records;
use xmpp_core::router::{NodeRun, Router};
use xmpp_node_api::admin::Request;

use crate::auth::records;
use crate::gate;

/// The name of a record is this, the node, its run, a number, the fence, and maybe [`RESUMED`].
pub(crate) const PREFIX: &str = "unfinished request ";
const RESUMED: &str = " resumed";

/// A request that is under way.
#[derive(Serialize, Deserialize)]
pub(crate) struct Record {
    pub(crate) origin: Origin,
    pub(crate) application: Option<String>,
    #[serde(serialize_with = "write_request", deserialize_with = "read_request")]
    pub(crate) request: Request,
}

/// Who has made a request, for the audit log.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Origin {
    pub(crate) caller: String,
    pub(crate) uid: Option<u32>,
}

fn write_request<S: Serializer>(request: &Request, to: S) -> Result<S::Ok, S::Error> {
    request.to_tagged().map_err(S::Error::custom)?.serialize(to)
}

fn read_request<'de, D: Deserializer<'de>>(from: D) -> Result<Request, D::Error> {
    Request::from_tagged(<&RawValue>::deserialize(from)?.get()).map_err(D::Error::custom)
}

impl Record {
    /// `None` if the record is gone, or cannot be read.
    pub(crate) fn open(router: &Router, key: &SealingKey, name: &str) -> Option<Self> {
        let value = records::open(key, name, operator_records::all(router).get(name)?).ok()?;
        serde_json::from_str(value.expose()).ok()
    }

    /// The name and the object of the request, for the status.
    pub(super) fn described(&self) -> String {
        let name = self.request.name();
        match self.request.audit_object() {
            Some(object) => format!("{name} {}", with_origins(&object)),
            None => name.to_owned(),
        }
    }
}

/// The member that carries out a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Owner {
    pub(crate) at: NodeRun,
    pub(crate) fence: u32,
    /// Whether it has taken the request over from a lost member.
    pub(crate) has_resumed: bool,
}

/// Who is to finish a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Standing {
    /// The owner, whose steps the router still accepts.
    Owned(Owner),
    /// The leader, because its owner is lost.
    Orphan,
    /// Nobody yet: it is a request of the original from which this cluster was restored.
    Held,
}

impl Owner {
    /// The name of this owner's record with that number.
    pub(crate) fn name(self, number: u64) -> String {
        let NodeRun { node, run } = self.at;
        let suffix = if self.has_resumed { RESUMED } else { "" };
        format!("{PREFIX}{node} {run} {number} {}{suffix}", self.fence)
    }

    fn of(name: &str) -> Option<Self> {
        let mut words = name.strip_prefix(PREFIX)?.split(' ');
        let node = words.next()?.parse().ok()?;
        let run = words.next()?.parse().ok()?;
        Some(Self {
            at: NodeRun { node, run },
            // The records of release 0.8.0 have no fence.
            fence: words.nth(1).map_or(Some(0), |it| it.parse().ok())?,
            has_resumed: name.ends_with(RESUMED),
        })
    }

    fn standing(self, router: &Router) -> Standing {
        let is_current =
            |run| run == self.at.run && router.fence(self.at).is_none_or(|it| it == self.fence);
        match router.node(self.at.node) {
            Some(node) if is_current(node.run) => Standing::Owned(self),
            None if !router.was_removed(self.at.node) && gate::pass(router).is_err() => {
                Standing::Held
            }
            Some(_) | None => Standing::Orphan,
        }
    }
}

/// The names of all records, with their standing.
pub(crate) fn all(router: &Router) -> impl Iterator<Item = (&String, Standing)> {
    let names = operator_records::all(router).keys();
    names.filter_map(|name| Some((name, Owner::of(name)?.standing(router))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_tells_its_owner() {
        let at = NodeRun { node: 7, run: 2 };
        for (fence, has_resumed) in [(0, false), (3, false), (3, true)] {
            let owner = Owner {
                at,
                fence,
                has_resumed,
            };
            assert_eq!(Owner::of(&owner.name(9)), Some(owner));
        }

        let released = Owner::of("unfinished request 7 2 9");
        assert_eq!(released.map(|it| (it.at, it.fence)), Some((at, 0)));
        assert_eq!(Owner::of("7 2 9"), None);
    }
}
