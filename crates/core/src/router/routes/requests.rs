//! The way of a client's request to another server that has waited in a module, and the way of its
//! answers.

use crate::jid::Jid;
use crate::router::entry::packing::Packed;
use crate::router::{Effects, SessionId};
use crate::stanza::RoutedStanza;

impl Effects<'_> {
    /// Routes a stanza as if this session had just sent it.
    pub(crate) fn accept_again(&mut self, sender: SessionId, to: &Jid, stanza: RoutedStanza) {
        let packed = Packed {
            to: to.domain(),
            reject: None,
            stanza,
        };
        self.router.ledger.accepted += 1;
        self.router.route(sender, packed, self.context);
        self.context.offset += 1;
    }

    /// Queues the accepted stanza for a client that has asked for it, so its sender is not charged.
    /// Returns whether there was space.
    pub(crate) fn deliver_requested(&mut self, client: SessionId, stanza: &RoutedStanza) -> bool {
        let mut item = self.context.item(stanza.clone(), true);
        item.relayed = true;
        self.router.enqueue(client, item, self.context).is_ok()
    }
}
