//! Tells the strangers at other servers from contacts, and keeps space from strangers in limits
//! that both use.
//!
//! Strangers can have any number of domains, and each domain has a share. So where shares alone
//! would let them fill a limit together, they may only use a part of it.

use super::Party;
use crate::jid::Jid;
use crate::module::Module;
use crate::router::{Effects, Level, SessionId, first};
use crate::stanza::RoutedStanza;

impl Effects<'_> {
    /// Charges the stanza of a route to its own sender, if the recipient knows that sender.
    pub(crate) fn identify_contact(&mut self, stanza: &RoutedStanza) {
        if let Some(contact) = self.contact_of(stanza) {
            self.context.cause.party = Party::Contact(contact).into();
        }
    }

    /// Whether the sender is at another server, and has the lower limits of a stranger.
    pub(crate) fn is_from_stranger(&self) -> bool {
        self.level >= Level::REMOTE_CONTACT_SHARES && matches!(self.payer(), Party::Remote(_))
    }

    /// Whether a copy of a stranger's stanza would take space that a client needs for rooms and for
    /// the presence of contacts.
    pub(in crate::router) fn copy_displaces_others(&self, to: SessionId) -> bool {
        let client = self.session(to);
        client.is_some_and(|it| self.server_load(it) >= 0.5) && self.is_from_stranger()
    }

    fn contact_of(&self, stanza: &RoutedStanza) -> Option<Jid> {
        let route = self.session(self.sender()?)?;
        if route.route().is_none() || self.level < Level::REMOTE_CONTACT_SHARES {
            return None;
        }

        // What a room passes on for a remote occupant is not from that server.
        let (from, to) = stanza
            .parties()
            .filter(|(from, _)| from.domain() == route.name.as_str())?;
        let local = to.entity()?;
        first!(self, M => M::remote_contact(self, local, &from))
    }
}
