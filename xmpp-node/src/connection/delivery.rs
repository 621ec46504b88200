//! Delivery: writes the stanzas that wait in a session's replicated queue into the buffer of its
//! stream.
//!
//! There is no second queue. The stream keeps a cursor, and stanzas behind it are copied from the
//! replicated queue under the router's lock, at most [`FILL_BYTES`] at a time. So nothing is lost
//! if the socket is full, or if a snapshot replaces the state: the cursor stays where it was.
//!
//! Many stanzas are copied into one buffer, although each could be a slice of a vectored write: TLS
//! cuts records of 16 KiB out of a buffer, while slices would make smaller records and more system
//! calls.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Range;

use arc_swap::ArcSwapOption;
use bytes::BytesMut;
use xmpp_base::security::sealing::SealingKey;
use xmpp_core::modules::archive;
use xmpp_core::modules::store::Deferred;
use xmpp_core::ns;
use xmpp_core::router::{Item, Level, Router, Session};
use xmpp_core::stanza::{Kind, RoutedStanza};
use xmpp_core::stream::client_state::ClientState;
use xmpp_core::xml::{Xml, element};
use xmpp_replication::meter::LARGE_STANZA_BYTES;

use super::invitations::with_token;

/// Bytes of stanzas in the buffer, after which no more are copied.
pub(super) const FILL_BYTES: usize = 64 * 1024;

/// Appends the stanzas after `cursor` to `out`, until it holds [`FILL_BYTES`]. Returns the position
/// of the last one, and whether a large one was among them. It stops early at a deferred reply that
/// `complete` cannot make yet.
///
/// A message or presence gets a `<stanza-id/>` (XEP-0359), by which the receiver recognises
/// repeated stanzas. If it waited for a stream, or until the client became active, it also gets a
/// `<delay/>` (XEP-0203), unless it has one already: that tells when it was sent, and there may be
/// only one. An IQ gets neither, since it has exactly one child (RFC 6120, 8.2.3); a repeated IQ is
/// recognised by its `from` and `id`.
pub(super) fn fill(
    (router, session, key): (&Router, &Session, &ArcSwapOption<SealingKey>),
    (cursor, client_state): (u64, &ClientState),
    out: &mut BytesMut,
    mut complete: impl FnMut(u64, &Deferred) -> Option<RoutedStanza>,
) -> (u64, bool) {
    let mut position = cursor;
    let mut has_large_stanza = false;
    for item in session.queue.after(cursor) {
        if out.len() >= FILL_BYTES {
            break;
        }

        let Some(item) = completed(item, |it| complete(position + 1, it)) else {
            break;
        };
        let item = with_token(key, session, item);
        position += 1;
        has_large_stanza |= item.stanza.bytes.len() >= LARGE_STANZA_BYTES;
        let is_late = is_carried(session, position, &item) || client_state.has_held(&item);
        write(router, session, (&item, is_late), out);
    }
    (position, has_large_stanza)
}

/// The item with the stanza that it stands for.
fn completed(
    item: &Item,
    complete: impl FnOnce(&Deferred) -> Option<RoutedStanza>,
) -> Option<Cow<'_, Item>> {
    let Some(deferred) = Deferred::of(&item.stanza) else {
        return Some(Cow::Borrowed(item));
    };
    let mut item = item.clone();
    item.stanza = complete(&deferred)?;
    Some(Cow::Owned(item))
}

/// Whether a large stanza begins in the [`FILL_BYTES`] after `cursor`.
pub(super) fn has_large_stanza(session: &Session, cursor: u64) -> bool {
    let mut bytes = 0;
    let mut sizes = session.queue.after(cursor).map(|it| it.stanza.bytes.len());
    let last = sizes.find(|size| {
        bytes += size;
        *size >= LARGE_STANZA_BYTES || bytes >= FILL_BYTES
    });
    last.is_some_and(|size| size >= LARGE_STANZA_BYTES)
}

/// Appends the stanzas after the first of these positions and up to the second, like [`fill`].
/// `replies` has the stanzas for the deferred items among them.
pub(super) fn copy(
    (router, session, key): (&Router, &Session, &ArcSwapOption<SealingKey>),
    positions: Range<u64>,
    replies: &BTreeMap<u64, RoutedStanza>,
    out: &mut BytesMut,
) {
    for (position, item) in
        (positions.start + 1..=positions.end).zip(session.queue.after(positions.start))
    {
        if let Some(item) = completed(item, |_| replies.get(&position).cloned()) {
            let item = with_token(key, session, item);
            let is_late = is_carried(session, position, &item);
            write(router, session, (&item, is_late), out);
        }
    }
}

/// Whether an item waited for this stream. The server's own stanzas may be new although they stand
/// before offline messages.
fn is_carried(session: &Session, position: u64, item: &Item) -> bool {
    position <= session.carried && (item.original || item.stamp <= session.since)
}

fn write(router: &Router, session: &Session, (item, is_late): (&Item, bool), out: &mut BytesMut) {
    let added = match item.stanza.kind {
        Kind::Iq => Xml::default(),
        Kind::Message | Kind::Presence => id_and_delay(router, session, item, is_late),
    };
    let to = session.address_for(&item.stanza);
    item.stanza.write_delivery(out, to, added.as_bytes());
}

fn id_and_delay(router: &Router, session: &Session, item: &Item, is_late: bool) -> Xml {
    let domain = if session.is_client() {
        session.name.domain()
    } else {
        router.domain()
    };

    let by = if session.is_client() && router.level() >= Level::DEVICES {
        archive::issuer(router, session, &item.stanza)
    } else {
        Some(domain)
    };
    let mut added = by.map_or_else(Xml::default, |by| {
        element("stanza-id")
            .ns(ns::STANZA_ID)
            .attr("id", router.stanza_id(item.index, item.offset))
            .attr("by", by)
            .empty()
    });

    if is_late && !item.stanza.has_child("delay", ns::DELAY) {
        let stamp =
            jiff::Timestamp::from_millisecond(i64::try_from(item.stamp).unwrap_or(i64::MAX))
                .unwrap_or_default();
        let delay = element("delay").ns(ns::DELAY).attr("from", domain);
        added += delay.attr("stamp", format_args!("{stamp:.3}")).empty();
    }
    added
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use xmpp_core::framer::{self, Frame, Framer};
    use xmpp_core::router::{
        BatchBuilder, ChunkHeader, Command, Limits, OnConflict, SessionId, StanzaPacker,
    };
    use xmpp_core::stanza::Stanza;

    use super::*;

    const DOMAIN: &str = "example.test";
    const HEADER: &str =
        "<stream:stream xmlns='jabber:client' xmlns:stream='http://etherx.jabber.org/streams'>";

    /// A log with one command in each entry.
    struct Log {
        router: Router,
        request: u64,
    }

    impl Log {
        /// Applies a command, and returns the number of the request.
        fn add(&mut self, pieces: &[Bytes]) -> u64 {
            self.request += 1;
            let header = ChunkHeader {
                node: 1,
                run: 1,
                first: self.request,
                count: 1,
            };
            let mut batch = BatchBuilder::new(0, 64);
            batch.chunk(header, pieces);
            let applied = self
                .router
                .apply(self.request, &batch.finish(), &mut Vec::new());
            applied.expect("readable");
            self.request
        }

        fn propose(&mut self, command: &Command<'_>) -> u64 {
            self.add(&[command.encode()])
        }

        fn send(&mut self, session: SessionId, stream: u64, text: &str) {
            let mut framer = Framer::new(framer::Limits::default());
            framer.buffer().extend_from_slice(HEADER.as_bytes());
            framer.buffer().extend_from_slice(text.as_bytes());
            framer.next_frame().expect("a header");
            let Ok(Some(Frame::Element(element))) = framer.next_frame() else {
                panic!("no element: {text}");
            };
            let stanza = Stanza::parse(&element, None, ns::CLIENT, DOMAIN);
            let stanza = stanza.expect("a stanza").expect("a stanza");
            let mut packer = StanzaPacker::default();
            packer.push(&stanza, DOMAIN, None);
            let (command, raw) = packer.finish(session, stream);
            self.add(&[command, raw]);
        }
    }

    #[test]
    fn a_user_gets_one_id_and_the_first_delay() {
        let mut log = Log {
            router: Router::new(),
            request: 0,
        };
        log.propose(&Command::Configure {
            cluster: "c",
            domain: DOMAIN,
            limits: Limits::default(),
            expected: 0,
        });
        for level in 1..=Level::NEWEST.0 {
            log.propose(&Command::Raise { to: Level(level) });
        }
        let users = [("u", SessionId(1)), ("v", SessionId(2))];
        let [client, sender] = users.map(|(username, session)| {
            log.propose(&Command::PutUser {
                name: username,
                expected: 0,
                sealed: b"",
                max_users: 2,
            });
            log.propose(&Command::BindResource {
                session,
                username,
                generation: 1,
                resource: "r",
                on_conflict: OnConflict::Replace,
                max: 1,
            })
        });
        let delay = "<delay xmlns='urn:xmpp:delay' stamp='2002-09-10T23:08:25Z'/>";
        let forged = "<stanza-id xmlns='urn:xmpp:sid:0' id='f' by='u@example.test'/>";
        for content in ["", delay, forged] {
            let text =
                format!("<message from='v@{DOMAIN}/r' to='u@{DOMAIN}'>{content}<body/></message>");
            log.send(SessionId(2), sender, &text);
        }
        log.send(
            SessionId(1),
            client,
            &format!("<presence from='u@{DOMAIN}/r'/>"),
        );
        let session = log.router.session(SessionId(1)).expect("bound");
        let mut out = BytesMut::new();
        let (end, _) = fill(
            (&log.router, session, &ArcSwapOption::empty()),
            (0, &ClientState::default()),
            &mut out,
            |_, _| None,
        );
        assert_eq!(end, 4, "three messages and the presence");
        let out = String::from_utf8(out.to_vec()).expect("text");
        let messages: Vec<&str> = out.split_inclusive("</message>").take(3).collect();
        for message in &messages {
            // XEP-0359, 5: one by the user, which nobody else can give.
            assert_eq!(message.matches("<stanza-id ").count(), 1, "{message}");
            assert!(message.contains(" by='u@example.test'/>"), "{message}");
            assert!(!message.contains("id='f'"), "{message}");
            // XEP-0203, 2: one and only one.
            assert_eq!(message.matches("<delay ").count(), 1, "{message}");
        }
        assert!(messages[1].contains(delay), "{out}");
    }
}
