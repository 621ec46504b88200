//! Blocked addresses (XEP-0191) in what rooms send, from [`Level::INTEROP`] on.
//!
//! An entry of the list may name an occupant, a room or the domain of the rooms. A real address never matches here:
//! a user could otherwise find out who is behind a nick.

use super::shared_nicks::Recipient;
use super::telling::{Notice, absent};
use crate::jid::Jid;
use crate::router::{Blocklist, Context, Level, Router};
use crate::stanza::Routed;

impl Router {
    /// Whether a recipient has blocked the address from which a room sends this stanza.
    pub(super) fn is_blocked_by(&self, to: Recipient<'_>, stanza: &Routed) -> bool {
        self.level >= Level::INTEROP
            && to
                .address
                .local()
                .is_some_and(|name| self.users.is_blocking(name))
            && stanza
                .from()
                .is_some_and(|from| self.has_blocked(to.address.as_str(), &from))
    }

    /// Tells the clients of a user whether the occupants that it has unblocked are still there.
    pub(in crate::router) fn show_unblocked_occupants(
        &mut self,
        username: &str,
        unblocked: &Blocklist,
        context: &mut Context<'_>,
    ) {
        if self.level < Level::INTEROP {
            return;
        }
        let entries = unblocked.keys().filter(|it| self.rooms.contain(it));
        let entries: Vec<Jid> = entries
            .filter_map(|it| Jid::from_normalized(it).ok())
            .collect();
        for id in self.sessions_of(username) {
            let Some(client) = self.sessions.get(&id).map(|it| it.name.clone()) else {
                continue;
            };
            for entry in &entries {
                if let Some(presence) = self.presence_for(&client, entry) {
                    let to = Recipient {
                        address: &client,
                        session: Some(id),
                    };
                    self.tell_one_finally(to, &presence, context);
                }
            }
        }
    }

    /// The presence at the address of another occupant, for a client that is in that room.
    fn presence_for(&self, client: &Jid, address: &Jid) -> Option<Routed> {
        let (name, nick) = (address.local()?, address.resource()?);
        let own = self.rooms.nick(client, name).filter(|own| *own != nick)?;
        let room = self.room(name)?;
        let with_address = room.shows_addresses_to(room.occupants.get(own)?.role);
        Some(match room.occupants.get(nick).filter(|it| it.shown) {
            Some(it) => Notice::of(nick, it, it.introduction.affiliation).seen(with_address, false),
            None => absent(address.as_str(), &[]),
        })
    }
}
