//! What a bound session writes to its stream: the stanzas of its queue, and the pings and `<r/>`
//! requests by which the peer confirms them or shows that it is alive.

use std::ops::Range;
use std::time::Duration;

use tokio::time::Instant;
use xmpp_base::runtime::ticks;
use xmpp_core::jid::Jid;
use xmpp_core::router::{Command, Router, Session};
use xmpp_core::stanza::Kind;
use xmpp_core::stream::client_state::Next;

use super::bound::Bound;
use super::outgoing::Outgoing;
use super::phones::ClientKind;
use super::{StreamContext, delivery};

/// A multiple of the period of heartbeats, for which the node is awake anyway.
const IDLE_PERIOD: Duration = Duration::from_millis(200);
/// Presences stay unconfirmed only while all queues use less than this part of
/// `limits.state_bytes`.
const SPARE_SHARE: u64 = 16;

impl Bound {
    /// Whether anything may be written now.
    pub(super) fn writes(&self, context: &StreamContext) -> bool {
        let condensed = context.applied.last_request() >= self.condensing;
        // A stopping stream still returns the errors of its approval hook.
        let is_closing = self.is_stopping && self.judges_until.is_none();
        !self.ended && !is_closing && !self.enabling && condensed && context.contact.is_open()
    }

    /// When a peer that was last heard at this time is asked whether it is alive. It may be a
    /// little early, so that thousands of idle streams wake the node a few times a second.
    pub(super) fn idle_at(&self, context: &StreamContext, heard_at: Instant) -> Instant {
        ticks::last_before(heard_at + self.idle(context), IDLE_PERIOD)
    }

    /// How long the peer may be silent before it is asked whether it is alive.
    pub(super) fn idle(&self, context: &StreamContext) -> Duration {
        match self.name.has_local() {
            true if self.client_kind == ClientKind::Chat => context.chat_timing.idle,
            true => context.client_timing.idle,
            false => context.limits.idle,
        }
    }

    /// Whether presences may wait for others. In a short queue, they would take scarce space. The
    /// focus of a conference invites a participant when it gets its presence.
    fn may_gather(&self) -> bool {
        self.has_long_queue && self.client_kind != ClientKind::JitsiProgram
    }

    pub(super) fn fill(&mut self, context: &StreamContext, start: Instant, out: &mut Outgoing) {
        if !self.writes(context) {
            return;
        }

        if self.more && out.len() < delivery::FILL_BYTES {
            let router = context.applied.router();
            // What the queue got after another stream took over is for that one.
            let session = router
                .session(self.session)
                .filter(|session| session.is_served_by(context.applied.run(), self.stream));
            let cursor = self.confirmation.written();
            let next = session.map(|session| self.client_state.next(&session.queue, cursor));
            if let (Some(session), Some(Next::Write)) = (session, next)
                && !(self.may_gather() && self.gathering.holds(&router, session, cursor))
            {
                let (position, has_large_stanza) = delivery::fill(
                    (&router, session, &context.sealing),
                    (cursor, &self.client_state),
                    &mut out.bytes,
                    |position, item| {
                        let completer = self.completer.get_or_insert_default();
                        completer.complete((&context.store, &router, session), position, item)
                    },
                );

                out.has_large_stanza |= has_large_stanza;
                self.more = position < session.queue.end();
                self.completer.take_if(|_| !self.more);
                let confirmed = if may_stay_queued(&router, session, cursor..position) {
                    self.confirmation.wrote_presences(position)
                } else {
                    self.confirmation.wrote(position)
                };
                drop(router);
                self.acknowledge = confirmed.or(self.acknowledge);
            } else if next == Some(Next::Condense) {
                drop(router);
                self.condensing = context.proposals.propose(&Command::Condense {
                    session: self.session,
                    stream: self.stream,
                    written: cursor,
                });
                return;
            }
        }

        let server = own_domain(&self.name, context);
        let peer = &self.address;
        self.confirmation
            .remind(out.end(), server, peer, &mut out.bytes);
        let before = out.len();
        self.confirmation
            .ask(start.elapsed(), server, peer, &mut out.bytes);
        self.asked(before, out);

        // If delivery counts as soon as something is written, the lines above confirmed it.
        self.submit(&context.proposals);
    }

    pub(super) fn send_probe(
        &mut self,
        context: &StreamContext,
        start: Instant,
        out: &mut Outgoing,
    ) {
        let before = out.len();
        self.confirmation.probe(
            start.elapsed(),
            own_domain(&self.name, context),
            &self.address,
            &mut out.bytes,
        );
        self.asked(before, out);
    }

    /// Notes where a ping or `<r/>` ends that was appended to `out`.
    fn asked(&mut self, before: usize, out: &Outgoing) {
        if out.len() > before {
            self.probe_end = Some(out.end());
        }
    }

    /// The socket took everything up to `position` of the stream.
    pub(super) fn taken_by_socket(&mut self, position: u64, start: Instant) {
        if self.probe_end.take_if(|end| *end <= position).is_some() {
            self.confirmation.sent(start.elapsed());
        }
    }
}

/// Whether the stanzas after the first position and up to the second are only the server's copies
/// of presences, and nobody needs their space.
fn may_stay_queued(router: &Router, session: &Session, positions: Range<u64>) -> bool {
    let mut items = session.queue.after(positions.start).zip(positions);
    router.queued_bytes() < router.limits().state_bytes / SPARE_SHARE
        && items
            .all(|(it, _)| it.stanza.kind == Kind::Presence && !it.original && it.stanza.can_wait())
}

/// The domain from which the server writes to the stream that has this name.
fn own_domain<'a>(name: &'a Jid, context: &'a StreamContext) -> &'a str {
    if name.local().is_some() {
        name.domain()
    } else {
        &context.server.domain
    }
}
