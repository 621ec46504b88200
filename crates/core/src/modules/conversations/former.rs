//! Finds the former addresses of renamed contacts, under which apps keep the earlier messages and
//! the choice of encryption. Has no side effects.
//!
//! Only an address in the user's own archive is named, so a stranger learns no former name.
//!
//! Bounds: the last [`MAX_RENAMES`] renames of each contact.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::{Conversation, collection, of_row};
use crate::jid::Jid;
use crate::modules::store::{Page, Query};
use crate::router::Router;

/// The caller answers each [`Self::query`] with [`Self::read`].
pub(super) struct FormerAddresses {
    /// The present address of a contact, and the query for the last row under a former one. The
    /// last entry is the next.
    unchecked: Vec<(String, Query)>,
    /// By the present address.
    found: BTreeMap<String, Vec<String>>,
}

impl FormerAddresses {
    pub(super) fn new(router: &Router, user: &Jid, conversations: &[Conversation]) -> Self {
        let mut unchecked = Vec::new();
        for Conversation { with, .. } in conversations {
            let mut renames = router.user_renames(with);
            renames.retain(|(address, _)| *address != with.as_str());
            renames.sort_unstable_by_key(|(_, until)| Reverse(*until));
            renames.truncate(MAX_RENAMES);

            for (address, until) in renames.into_iter().rev() {
                let query = collection(router, user, with).map(|archive| Query {
                    peer: Some(address.to_owned()),
                    times: 0..=until,
                    backwards: true,
                    limit: 1,
                    ..Query::of(archive)
                });
                unchecked.extend(query.map(|it| (with.clone(), it)));
            }
        }

        Self {
            unchecked,
            found: BTreeMap::new(),
        }
    }

    pub(super) fn query(&self) -> Option<&Query> {
        self.unchecked.last().map(|(_, query)| query)
    }

    pub(super) fn read(&mut self, router: &Router, page: &Page) {
        let Some((with, query)) = self.unchecked.pop() else {
            return;
        };

        // The row can be from an earlier holder of the address.
        let holder = page.rows.first().and_then(|it| of_row(router, it));
        if holder.as_ref() == Some(&with) {
            let addresses = self.found.entry(with).or_default();
            let new = query.peer.filter(|it| !addresses.contains(it));
            addresses.extend(new);
        }
    }

    /// The former addresses of a contact, the latest first.
    pub(super) fn of(&self, with: &str) -> &[String] {
        self.found.get(with).map_or(&[], Vec::as_slice)
    }
}

const MAX_RENAMES: usize = 4;
