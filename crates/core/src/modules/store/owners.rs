//! Derives from the state which erasures a store has missed, when it goes on without some records.

use std::collections::BTreeSet;

use super::{Change, Collection, Content, journal};
use crate::jid::BareJid;
use crate::module::Module;
use crate::router::{Router, each};

/// The collections that have an owner. Modules add theirs in the hook `collections`.
#[derive(Debug, Clone, Default)]
pub struct Owners {
    /// The numbers of these collections, and of those whose erasure is still in the journal.
    pub(in crate::modules) numbers: BTreeSet<u64>,
    /// The highest number that was given out.
    last: u64,
    /// Earlier files have expired.
    pub(in crate::modules) files_since: u64,
}

impl Owners {
    /// The owners in this state. It visits all users.
    pub fn of(router: &Router) -> Self {
        let erased = journal(router).after(0).filter_map(|it| match it.change {
            Change::EraseAll(of) => Some(of.number),
            Change::Put(..) | Change::Erase(..) | Change::Expire(..) | Change::Replace(..) => None,
        });
        let mut owners = Self {
            numbers: erased.collect(),
            last: journal(router).counters.0,
            files_since: 0,
        };
        each!(router, M => M::collections(router, &mut owners));
        owners
    }

    /// Adds the collection of each user that has one.
    pub(crate) fn add_users(&mut self, router: &Router, of: impl Fn(BareJid<'_>) -> Option<u64>) {
        let users = router.users_after("");
        self.numbers.extend(users.filter_map(|(user, _)| of(user)));
    }

    /// Whether the erasure of this collection has left the journal.
    pub fn is_orphan(&self, collection: Collection) -> bool {
        collection.number <= self.last && !self.numbers.contains(&collection.number)
    }

    /// The erasures to repeat in a store that has rows of these collections. Messages expire again
    /// within an hour by themselves. The state has no trace of the erasure of single rows.
    pub fn erasures(&self, stored: &[Collection]) -> Vec<Change> {
        let orphans = stored.iter().filter(|it| self.is_orphan(**it));
        let has_files = stored.iter().any(|it| it.content == Content::Files);
        let expiry = (has_files && self.files_since > 0)
            .then_some(Change::Expire(Content::Files, self.files_since));
        orphans
            .map(|it| Change::EraseAll(*it))
            .chain(expiry)
            .collect()
    }
}
