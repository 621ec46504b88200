//! Returns the errors of routes to users. A route waits longer than many sessions last.
//!
//! The error for a message counts as accepted, like one that the remote server has sent. So it
//! outlives the session that it is queued for, and waits in the offline queue of a user who has
//! none.

use super::domain_of;
use crate::jid::{BareJid, Jid};
use crate::module::Outcome;
use crate::modules::offline;
use crate::router::{Context, Router, SessionId};
use crate::stanza::{Kind, RoutedStanza};

impl Router {
    /// The newest client of a user, and an error of another server addressed to it.
    pub(in crate::router) fn for_other_client(
        &self,
        user: &Jid,
        error: &RoutedStanza,
    ) -> Option<(SessionId, RoutedStanza)> {
        if error.kind == Kind::Iq || !self.is_remote(domain_of(&error.from()?)) {
            return None;
        }
        let ids = self.sessions_of(user.entity()?).into_iter();
        let clients = ids.filter_map(|id| Some((id, self.sessions.get(&id)?)));
        let (id, client) = clients.max_by_key(|(_, it)| (self.is_reachable(it), it.since))?;
        Some((id, error.with(Some(client.name.as_str()), "")))
    }

    /// Accepts the error for a user's message to another server, for this client or else for the
    /// offline queue. Returns false for any other error, and if there is no space.
    pub(in crate::router) fn accept_error(
        &mut self,
        client: Option<SessionId>,
        error: &RoutedStanza,
        context: &mut Context,
    ) -> bool {
        let to = error.to().filter(|_| offline::is_remote_error(self, error));
        let user = to.as_deref().and_then(BareJid::of);
        let Some(user) = user.filter(|it| self.account(*it).is_some()) else {
            return false;
        };
        let is_queued = match client {
            Some(client) => {
                let item = context.item(error.clone(), true);
                self.enqueue(client, item, context).is_ok()
            }
            None => {
                let outcome = offline::store(&mut self.effects(context), user, error);
                matches!(outcome, Outcome::Queued)
            }
        };
        self.ledger.accepted += u64::from(is_queued);
        context.offset += u32::from(is_queued);
        is_queued
    }
}
