//! Copies stanzas from the queue of a route to the write buffer of its link. Unlike those for
//! clients, they get no `<stanza-id/>`.

use std::time::Duration;

use xmpp_core::error::StanzaCondition;
use xmpp_core::jid::Jid;
use xmpp_core::modules::store::Deferred;
use xmpp_core::ns;
use xmpp_core::router::{Item, Router, Session};
use xmpp_core::stanza::Kind;
use xmpp_core::stream::server::Dropped;
use xmpp_core::xml::element;

use super::{ERROR_BYTES, IDLE_TIMEOUT, Link, MAX_ALLOWANCE};

impl Link<'_> {
    /// Appends stanzas until the buffer or the window is full, or a deferred reply must wait for
    /// its rows.
    pub(super) fn fill(&mut self, router: &Router, session: &Session, now: Duration) {
        let Some(route) = session.route() else { return };
        let clock = self.attachment.links.applied.stamp();
        self.is_draining &= !self.in_flight.is_empty();

        for item in session.queue.after(self.in_flight.written()) {
            if self.is_draining || !self.in_flight.has_capacity() || self.out.len() >= FILL_BYTES {
                break;
            }

            let position = self.in_flight.written() + 1;
            let mut completed = None;
            if let Some(deferred) = Deferred::of(&item.stanza) {
                let host = &self.attachment.links.host;
                let completer = self.completer.get_or_insert_default();
                let Some(stanza) = host.complete(completer, (router, session), position, &deferred)
                else {
                    break;
                };
                completed.insert(item.clone()).stanza = stanza;
            }
            let item = completed.as_ref().unwrap_or(item);

            let delay = delay(item, clock);
            // A delay must not make a stanza too large.
            let written = self.write(item, &delay).or_else(|| self.write(item, ""));
            match written.or_else(|| self.write_error_instead(item)) {
                Some(bytes) => {
                    self.in_flight.wrote(bytes, now);
                    self.allowance = MAX_ALLOWANCE.min(self.allowance + 2 * bytes + ERROR_BYTES);
                    self.returnable += 1;
                    self.idle_at = now + IDLE_TIMEOUT;
                    self.is_draining = position <= route.careful_until;
                }
                None if self.in_flight.is_empty() => {
                    self.attachment.too_large(position);
                    self.in_flight.skip();
                }
                None => self.is_draining = true,
            }

            if self.is_draining {
                self.in_flight.hurry();
            }
            self.ask(now);
        }
    }

    /// Appends a stanza and returns its size, unless it exceeds the peer's limit.
    fn write(&mut self, item: &Item, insert: &str) -> Option<usize> {
        let respelled = self.machine.respelled(&item.stanza, item.recipient());
        let to = respelled
            .as_deref()
            .or_else(|| item.recipient().map(Jid::as_str));

        let before = self.out.len();
        item.stanza
            .write_to_server(&mut self.out.bytes, to, insert.as_bytes());
        let bytes = self.out.len() - before;
        if self.negotiated.max_bytes.is_some_and(|max| bytes > max) {
            self.out.bytes.truncate(before);
            return None;
        }
        Some(bytes)
    }

    /// Appends an error in place of an answer that exceeds the peer's limit. Nobody may bounce an
    /// answer, and its recipient waits for it.
    fn write_error_instead(&mut self, item: &Item) -> Option<usize> {
        let text = "The answer exceeds the size limit of your server";
        let mut error = item.clone();
        error.stanza = item
            .stanza
            .error_instead(StanzaCondition::PolicyViolation, text)?;

        let bytes = self.write(&error, "")?;
        self.attachment.dropped(Dropped::Replaced);
        Some(bytes)
    }
}

/// The `<delay/>` (XEP-0203) for a stanza that has waited, or nothing. An IQ has exactly one child,
/// and an earlier delay stays the only one.
///
/// A remote room passes the element on. So it has no `from`, which would reveal the server of an
/// anonymous occupant, and a user's message to a room has none at all, because the occupants would
/// take it for history.
fn delay(item: &Item, clock: u64) -> String {
    let stanza = &item.stanza;
    let has_waited = clock.saturating_sub(item.stamp) >= LATE_MILLISECONDS;
    let is_for_room = || item.original && stanza.stanza_type().as_deref() == Some("groupchat");
    if !has_waited
        || stanza.kind == Kind::Iq
        || is_for_room()
        || stanza.has_child("delay", ns::DELAY)
    {
        return String::new();
    }
    let stamp = i64::try_from(item.stamp).unwrap_or(i64::MAX);
    let stamp = jiff::Timestamp::from_millisecond(stamp).unwrap_or_default();
    let delay = element("delay").ns(ns::DELAY);
    delay
        .attr("stamp", format_args!("{stamp:.3}"))
        .empty()
        .into()
}

const FILL_BYTES: usize = 64 << 10;
/// Clients take a delayed message of a room for history, so the time to establish a link does not
/// count as a delay.
const LATE_MILLISECONDS: u64 = 5000;
