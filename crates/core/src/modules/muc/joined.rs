//! The rooms in which one real JID is.
//!
//! Every client has such a list, so it consists of small blocks. A node of a B-tree is as large as
//! a presence, and would keep the allocator from returning the pages of the presences of a join.

use std::sync::Arc;

use crate::jid::{BareJid, Jid};

/// Rooms with the nick in each, in the order of a [`JidMap`](crate::jid_map::JidMap).
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Joined(Vec<Arc<(Jid, String)>>);

impl Joined {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (BareJid<'_>, &String)> + Clone {
        self.0.iter().filter_map(|it| Some((it.0.entity()?, &it.1)))
    }

    pub(super) fn get(&self, room: BareJid<'_>) -> Option<&String> {
        Some(&self.0[self.index(room).ok()?].1)
    }

    pub(super) fn insert(&mut self, room: BareJid<'_>, nick: String) {
        let place = Arc::new((room.to_jid(), nick));
        match self.index(room) {
            Ok(at) => self.0[at] = place,
            Err(at) => self.0.insert(at, place),
        }
    }

    pub(super) fn remove(&mut self, room: BareJid<'_>) {
        if let Ok(at) = self.index(room) {
            self.0.remove(at);
        }
    }

    fn index(&self, room: BareJid<'_>) -> Result<usize, usize> {
        let wanted = Some((room.domain(), room.local()));
        self.0.binary_search_by(|place| {
            let found = place.0.entity().map(|it| (it.domain(), it.local()));
            found.cmp(&wanted)
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::jid_map::JidMap;

    proptest! {
        /// A client leaves its rooms in this order, on which members of all releases must agree.
        #[test]
        fn it_behaves_like_a_jid_map(
            steps in proptest::collection::vec(("[a1]{1,2}@[ab]{1,2}", "[xy]?"), 0..60),
        ) {
            let (mut joined, mut map) = (Joined::default(), JidMap::<String>::default());
            for (room, nick) in steps {
                let room = BareJid::of(&room).expect("has a localpart");
                if nick.is_empty() {
                    joined.remove(room);
                    map.remove(room);
                } else {
                    joined.insert(room, nick.clone());
                    map.insert(room, nick);
                }

                prop_assert_eq!(joined.get(room), map.get(room));
                prop_assert!(joined.iter().eq(map.iter()));
            }
        }
    }
}
