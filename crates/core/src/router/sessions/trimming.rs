//! Removes stanzas from the queue of a session that may stay detached for days.

use std::collections::BTreeSet;

use super::SessionId;
use super::item::Item;
use super::queue::Gone;
use crate::error::StanzaCondition;
use crate::router::Effects;
use crate::stanza::{Kind, RoutedStanza};

impl Effects<'_> {
    /// Drops all but the accepted stanzas. That changes positions, so the session must never be
    /// resumed.
    pub(crate) fn drop_server_stanzas(&mut self, id: SessionId) {
        let session = self.router.sessions.get_mut(&id);
        let Some(session) = session.filter(|it| it.queue.len() as u64 > it.queue.originals())
        else {
            return;
        };
        let mut gone = Gone::default();
        for item in session.queue.take() {
            if item.original {
                session.queue.push(item);
            } else {
                gone.cost += item.cost();
                gone.shared.extend(item.shared_text());
                self.router.ledger.replies_dropped += 1;
            }
        }
        session.carried = session.carried.min(session.queue.end());
        self.router.release(&gone);
    }

    /// Removes the messages at the chosen indices from the queue of a client. Their senders get
    /// errors only if `have_expired` is set.
    ///
    /// One that may have been written keeps its position, because the client's `h` may count it.
    /// An empty headline takes its place, which a client ignores.
    pub(crate) fn withdraw_queued(
        &mut self,
        id: SessionId,
        chosen: &BTreeSet<usize>,
        have_expired: bool,
    ) {
        let Some(&first) = chosen.first() else {
            return;
        };
        let Some(session) = self.router.sessions.get_mut(&id) else {
            return;
        };

        let written = if session.attached.is_some() || session.polling.is_some() {
            session.queue.end()
        } else {
            session.carried
        };
        let attributes = [
            ("from", session.name.domain()),
            ("to", session.name.as_str()),
            ("type", "headline"),
        ];
        let filler = RoutedStanza::made(Kind::Message, &attributes, "");

        let mut withdrawn = Vec::new();
        for (at, item) in (first..).zip(session.queue.split_off(first)) {
            if !chosen.contains(&at) {
                session.queue.push(item);
                continue;
            }
            if session.queue.end() < written {
                let filler = Item::new(filler.clone(), item.position(), item.stamp, false);
                self.router.queued_bytes += filler.cost();
                self.router.ledger.replies += 1;
                session.queue.push(filler);
            }
            withdrawn.push(item);
        }

        for item in withdrawn {
            self.router.release(&Gone {
                originals: item.original.into(),
                cost: item.cost(),
                shared: item.shared_text().into_iter().collect(),
            });
            match item.original {
                true if have_expired => self.count_expired(&item),
                true => self.expire(&item, None),
                false => {}
            }
        }
    }

    /// Answers the chosen IQ requests in the queue of a detached session by an error.
    ///
    /// One that may have been written keeps its position, because the client's `h` may count it. An
    /// empty result takes its place, which a client ignores.
    pub(crate) fn bounce_requests(&mut self, id: SessionId, is_chosen: impl Fn(&Item) -> bool) {
        let Some(session) = self.router.sessions.get_mut(&id) else {
            return;
        };

        let mut bounced = Vec::new();
        let before = session.queue.cost();
        for (position, item) in (session.queue.confirmed() + 1..).zip(session.queue.take()) {
            if !item.is_request() || !is_chosen(&item) {
                session.queue.push(item);
                continue;
            }

            if position <= session.carried {
                let attributes = [
                    ("to", session.name.as_str()),
                    ("type", "result"),
                    ("id", "expired"),
                ];
                let filler = RoutedStanza::made(Kind::Iq, &attributes, "");
                let filler = Item::new(filler, item.position(), item.stamp, false);
                session.queue.push(filler);
                self.router.ledger.replies += 1;
            }
            bounced.push(item);
        }

        self.router.queued_bytes = self.router.queued_bytes + session.queue.cost() - before;
        for item in bounced {
            self.expire(&item, Some(StanzaCondition::RecipientUnavailable));
        }
    }
}
