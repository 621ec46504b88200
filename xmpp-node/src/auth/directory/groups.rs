//! The display name and the groups that a person of a directory gets in the cluster.

use xmpp_core::jid::BareJid;
use xmpp_core::modules::groups::everyone;
use xmpp_core::modules::shared_roster::{self, Membership};
use xmpp_core::router::Router;

use super::{Person, clean};

impl Person {
    /// `None` if the directory has nothing to say about the user with this `address`.
    pub(super) fn wanted_membership(&self, router: &Router, address: &str) -> Option<Membership> {
        // In a group of all users, a person without other groups needs a name too.
        let name = everyone(router, BareJid::of(address)?.domain())
            .and_then(|_| Membership::new(&clean(&self.display_name, 255), []).ok())
            .map(|it| it.name)
            .filter(|it| !it.is_empty());

        let mut wanted = match &self.membership {
            Some(given) => given.clone(),
            None if name.is_none() => return None,
            None => shared_roster::membership(router, address)
                .cloned()
                .unwrap_or_default(),
        };
        // A full group would be refused again at each comparison.
        wanted
            .groups
            .retain(|group| shared_roster::has_room(router, address, group));

        Some(match name {
            Some(name) => Membership { name, ..wanted },
            None if wanted.groups.is_empty() => Membership::default(),
            None => wanted,
        })
    }
}
