//! Conversations and requests, by which a shared bridge chooses the session for a stanza.
//!
//! Both are identified by hashes (SipHash-2-4 with the keys below). The hashes are the same on
//! every node and in every release, because every node decides by them. Two conversations with the
//! same hash are treated as one. That does no harm: they are merely served by the same session.

use std::borrow::Cow;
use std::hash::Hasher as _;

use serde::{Deserialize, Serialize};
use siphasher::sip::SipHasher24;

use crate::router::checksum::checksum_numbers;
use crate::router::{ChecksumHasher, ChecksumInput, SessionId};
use crate::stanza::{Kind, RoutedStanza};

/// The keys of the hashes, one for each purpose. They need not be secret: a peer that can choose
/// addresses can only choose where its own stanzas go.
const CONVERSATION: u64 = 1;
const REQUEST: u64 = 2;

/// Two bare addresses: the one at the bridge, and the one that it talks to. The stanzas of a
/// conversation stay in order and go to one session.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Conversation(u64);

impl Conversation {
    /// The conversation of a stanza that is sent to the bridge.
    pub(crate) fn of(stanza: &RoutedStanza) -> Self {
        let from = stanza.from();
        let to = stanza.to();
        Self(hash(CONVERSATION, &[bare(&from), bare(&to)]))
    }

    /// The weight of a session for this conversation. The session with the highest weight serves
    /// the conversation (rendezvous hashing). When a session is added or ends, only the
    /// conversations that it gains or loses move.
    pub(crate) fn weight(self, session: SessionId) -> u64 {
        let mut hasher = SipHasher24::new_with_keys((session.0 >> 64) as u64, session.0 as u64);
        hasher.write(&self.0.to_le_bytes());
        hasher.finish()
    }
}

impl Conversation {
    /// Stands in the digest for a stanza of this conversation that waits at a position.
    pub(crate) fn checksum_at(self, position: u64) -> u64 {
        checksum_numbers([self.0, position])
    }
}

impl ChecksumInput for Request {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.number(self.0);
    }
}

/// An IQ request that a connection sent, identified by sender, recipient and `id`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Request(u64);

impl Request {
    /// The request that this stanza is; `None` if it is not a request.
    pub(crate) fn sent(stanza: &RoutedStanza) -> Option<Self> {
        (stanza.kind == Kind::Iq && stanza.answerable)
            .then(|| Self::between(stanza, stanza.from(), stanza.to()))
    }

    /// The request that this stanza answers; `None` if it is not an answer.
    pub(crate) fn answered(stanza: &RoutedStanza) -> Option<Self> {
        (stanza.kind == Kind::Iq && !stanza.answerable)
            .then(|| Self::between(stanza, stanza.to(), stanza.from()))
    }

    fn between(
        stanza: &RoutedStanza,
        asker: Option<Cow<'_, str>>,
        asked: Option<Cow<'_, str>>,
    ) -> Self {
        let id = stanza.id().unwrap_or_default();
        let asker = asker.unwrap_or_default();
        let asked = asked.unwrap_or_default();
        Self(hash(REQUEST, &[&asker, &asked, &id]))
    }
}

/// The address is normalised, so the resourcepart begins after the first `/`.
fn bare<'a>(address: &'a Option<Cow<'_, str>>) -> &'a str {
    let address = address.as_deref().unwrap_or_default();
    address.split('/').next().unwrap_or_default()
}

/// The parts are separated by a byte that cannot occur in XML.
fn hash(purpose: u64, parts: &[&str]) -> u64 {
    let mut hasher = SipHasher24::new_with_keys(purpose, 0);
    for part in parts {
        hasher.write(part.as_bytes());
        hasher.write(&[0]);
    }
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::framer::{Frame, Framer, Limits};
    use crate::ns;
    use crate::stanza::Stanza;

    fn stanza(text: &str) -> Stanza {
        let mut framer = Framer::new(Limits::default());
        let header = "<stream:stream xmlns='jabber:component:accept' xmlns:stream='http://etherx.jabber.org/streams'>";
        framer
            .buffer()
            .extend_from_slice(format!("{header}{text}").as_bytes());
        let mut last = None;
        while let Some(frame) = framer.next_frame().expect("well-formed") {
            last = Some(frame);
        }
        let Some(Frame::Element(element)) = last else {
            panic!("no element: {text}");
        };
        Stanza::parse(&element, None, ns::COMPONENT_ACCEPT, "example.test")
            .expect("a stanza")
            .expect("a stanza")
    }

    fn routed(text: &str) -> RoutedStanza {
        let stanza = stanza(text);
        let mut bytes = bytes::BytesMut::new();
        let tag_len = stanza.write_to(&mut bytes);
        bytes.extend_from_slice(stanza.content());
        RoutedStanza {
            kind: stanza.kind,
            answerable: stanza.answerable,
            tag_len,
            bytes: bytes.freeze(),
        }
    }

    fn message(from: &str, to: &str) -> Conversation {
        let text = format!("<message from='{from}' to='{to}'/>");
        Conversation::of(&routed(&text))
    }

    #[test]
    fn the_hash_is_the_one_of_its_authors() {
        // The test vector in appendix A of "SipHash: a fast short-input PRF" (Aumasson, Bernstein).
        let key = |from: u8| u64::from_le_bytes(std::array::from_fn(|at| from + at as u8));
        let mut hasher = SipHasher24::new_with_keys(key(0), key(8));
        let text: Vec<u8> = (0..15).collect();
        hasher.write(&text);
        assert_eq!(hasher.finish(), 0xa129_ca61_49be_45e5);
    }

    #[test]
    fn hashes_are_the_same_in_all_releases() {
        let conversation = message("a@example.test/r", "line1@s.example.test/x");
        assert_eq!(conversation, Conversation(0xb640_fde4_0649_6b0c));
        assert_eq!(
            conversation.weight(SessionId(7 << 64 | 9)),
            0xa6bc_9b8a_ce3b_c119
        );
        let iq = routed(
            "<iq type='get' from='line1@s.example.test' to='a@example.test/r' id='1'><q xmlns='q'/></iq>",
        );
        assert_eq!(Request::sent(&iq), Some(Request(0x4657_88c0_3766_80a4)));
    }

    #[test]
    fn resources_make_no_difference_and_everything_else_does() {
        let one = message("a@example.test/r", "l@s.example.test");
        assert_eq!(one, message("a@example.test", "l@s.example.test/x/y"));
        for (from, to) in [
            ("b@example.test", "l@s.example.test"),
            ("a@example.test", "s.example.test"),
            ("example.test", "l@s.example.test"),
            ("l@s.example.test", "a@example.test"),
        ] {
            assert_ne!(one, message(from, to), "{from} {to}");
        }
    }

    #[test]
    fn an_answer_is_told_by_swapped_addresses_and_its_id() {
        let of = |kind: &str, from: &str, to: &str, id: &str| {
            let text =
                format!("<iq type='{kind}' from='{from}' to='{to}' id='{id}'><q xmlns='q'/></iq>");
            routed(&text)
        };
        let us = "l@s.example.test/x";
        let them = "a@example.test/r";
        let sent = Request::sent(&of("get", us, them, "1"));
        assert!(sent.is_some());
        for kind in ["result", "error"] {
            assert_eq!(Request::answered(&of(kind, them, us, "1")), sent, "{kind}");
            assert_ne!(Request::answered(&of(kind, them, us, "2")), sent);
            assert_ne!(
                Request::answered(&of(kind, "a@example.test", us, "1")),
                sent
            );
            assert_eq!(Request::sent(&of(kind, us, them, "1")), None);
        }
        assert_eq!(Request::answered(&of("set", them, us, "1")), None);
        let message = routed("<message type='error' from='a@example.test' to='s.example.test'/>");
        assert_eq!(Request::answered(&message), None);
    }

    #[test]
    fn conversations_are_spread_evenly_and_move_only_to_whoever_comes() {
        const CONVERSATIONS: u32 = 3000;
        let sessions: Vec<SessionId> = (1..=4)
            .map(|number: u128| {
                SessionId(number.wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835))
            })
            .collect();
        let winner = |conversation: Conversation, sessions: &[SessionId]| {
            let rank = |session: &SessionId| conversation.weight(*session);
            sessions.iter().copied().max_by_key(rank).expect("one")
        };
        let (mut moved, mut counts) = (0, [0_u32; 4]);
        for number in 0..CONVERSATIONS {
            let conversation = message(&format!("u{number}@example.test"), "s.example.test");
            let three = winner(conversation, &sessions[..3]);
            let four = winner(conversation, &sessions);
            if three != four {
                assert_eq!(four, sessions[3]);
                moved += 1;
            }
            let at = sessions.iter().position(|session| *session == four);
            counts[at.expect("one of them")] += 1;
        }
        let fair = CONVERSATIONS / 4;
        let near = |count: u32| count.abs_diff(fair) < fair / 5;
        assert!(
            counts.into_iter().all(near) && near(moved),
            "{counts:?}, {moved}"
        );
    }
}
