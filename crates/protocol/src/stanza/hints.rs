//! What the content of a stanza says about its handling: whether it is copied, stored, or can wait.

use memchr::memmem;

use super::{Kind, RoutedStanza};
use crate::ns;
use crate::tag::Children;

impl RoutedStanza {
    /// Whether the other clients of a user get a copy of this message (XEP-0280, 6). `received`
    /// says that the user received the message, and did not send it.
    pub fn is_copied(&self, received: bool) -> bool {
        let message_type = self.stanza_type();
        let never = matches!(
            message_type.as_deref(),
            Some("groupchat" | "headline" | "error")
        );
        if self.kind != Kind::Message || never {
            return false;
        }

        let mut is_conversation = message_type.as_deref() == Some("chat");
        for child in self.children() {
            match (child.namespace(), child.name) {
                // The message is private, or a copy itself.
                (Some(ns::CARBONS), _) | (Some(ns::HINTS), "no-copy") => return false,
                (Some(ns::ROOM_USER), "x") => {
                    let invites = child.children().any(|child| child.name == "invite");
                    // A room itself sends private messages to all clients that are in it.
                    if received && !invites {
                        return false;
                    }
                    is_conversation |= invites;
                }
                (None, "body")
                | (Some(ns::CHAT_STATES | ns::RECEIPTS | ns::CHAT_MARKERS | ns::CONFERENCE), _) => {
                    is_conversation = true
                }
                _ => {}
            }
        }
        is_conversation
    }

    /// Whether this is a message with nothing but the state of a chat, such as "is writing"
    /// (XEP-0085), or a copy of one.
    pub fn is_chat_state(&self) -> bool {
        if self.kind != Kind::Message {
            return false;
        }
        let mut children = self.children();
        let copy = children.find(|child| {
            child.namespace() == Some(ns::CARBONS) && matches!(child.name, "received" | "sent")
        });
        match copy {
            None => only_chat_state(self.children()),
            Some(copy) => {
                let forwarded = copy.children().next();
                let message = forwarded.and_then(|forwarded| forwarded.children().next());
                message.is_some_and(|message| only_chat_state(message.children()))
            }
        }
    }

    /// Whether this is the presence that a room sends an occupant about itself (XEP-0045, status
    /// code 110).
    #[must_use]
    pub fn is_self_presence(&self) -> bool {
        self.kind == Kind::Presence
            && self.child("x", ns::MUC_USER).is_some_and(|x| {
                x.children()
                    .any(|it| it.name == "status" && it.value("code").as_deref() == Some("110"))
            })
    }

    /// Whether a client that nobody looks at can get this stanza later (XEP-0352): it says only how
    /// somebody is, or in which state a chat is.
    #[must_use]
    pub fn can_wait(&self) -> bool {
        match self.kind {
            Kind::Presence => {
                matches!(self.stanza_type().as_deref(), None | Some("unavailable"))
            }
            Kind::Message => self.is_chat_state(),
            Kind::Iq => false,
        }
    }

    /// What becomes of this stanza, and of an earlier presence of the same sender, while both wait
    /// for a client.
    pub fn coalescing(&self) -> Coalescing {
        let room = || self.child("x", ns::ROOM_USER);
        match (self.kind, self.stanza_type().as_deref()) {
            (Kind::Presence, None) => match room() {
                Some(x) => {
                    if x.children().all(|item| item.is_plain("item")) {
                        Coalescing::State
                    } else {
                        Coalescing::Event
                    }
                }
                None => Coalescing::State,
            },
            (Kind::Presence, Some("unavailable")) if room().is_none() => Coalescing::State,
            (Kind::Presence, Some("unavailable")) | (Kind::Message, Some("groupchat")) => {
                Coalescing::NeedsPrevious
            }
            (Kind::Message, _) if room().is_some() => Coalescing::NeedsPrevious,
            (Kind::Presence | Kind::Message | Kind::Iq, _) => Coalescing::Other,
        }
    }

    /// Like [`Self::coalescing`], but takes nothing apart that a peer has written: a queue can hold
    /// megabytes of that, and is judged again and again. If `from_room` is set, the first child of
    /// a presence is the server's own.
    pub fn quick_coalescing(&self, from_room: bool) -> Coalescing {
        let needs_previous = if from_room {
            self.kind != Kind::Presence
        } else {
            memmem::find(&self.bytes, ns::ROOM_USER.as_bytes()).is_some()
        };
        if needs_previous {
            Coalescing::NeedsPrevious
        } else {
            self.coalescing()
        }
    }
}

/// See [`RoutedStanza::coalescing`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Coalescing {
    /// A presence that says how somebody is. The next one replaces it.
    State,
    /// A presence that also says what happened to an occupant of a room. It stays, but replaces
    /// earlier ones.
    Event,
    /// What an occupant of a room does. It makes sense only after the presence that came before it,
    /// which therefore stays.
    NeedsPrevious,
    /// Anything else.
    Other,
}

fn only_chat_state(children: Children<'_>) -> bool {
    let mut found = false;
    for child in children {
        match (child.namespace(), child.name) {
            (Some(ns::CHAT_STATES), _) => found = true,
            (None, "thread") | (Some(ns::HINTS | ns::STANZA_ID | ns::CARBONS), _) => {}
            _ => return false,
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    const STATE: &str = "<composing xmlns='http://jabber.org/protocol/chatstates'/>";
    const BODY: &str = "<body>b</body>";

    fn message(message_type: &str, content: &str) -> RoutedStanza {
        RoutedStanza::made(Kind::Message, &[("type", message_type)], content)
    }

    #[test]
    fn xep_0280_6_what_people_say_is_copied_and_nothing_else() {
        let invitation = "<x xmlns='http://jabber.org/protocol/muc#user'><invite to='a@b'/></x>";
        for (message_type, content, sent, received) in [
            ("chat", "", true, true),
            ("chat", BODY, true, true),
            ("normal", BODY, true, true),
            ("normal", "<body xmlns='jabber:client'>b</body>", true, true),
            ("normal", "", false, false),
            ("normal", "<body xmlns='other'/>", false, false),
            ("normal", "<subject>b</subject>", false, false),
            ("normal", STATE, true, true),
            (
                "normal",
                "<received xmlns='urn:xmpp:receipts' id='1'/>",
                true,
                true,
            ),
            (
                "normal",
                "<displayed xmlns='urn:xmpp:chat-markers:0' id='1'/>",
                true,
                true,
            ),
            (
                "normal",
                "<x xmlns='jabber:x:conference' jid='r@b'/>",
                true,
                true,
            ),
            ("normal", invitation, true, true),
            (
                "chat",
                "<body>b</body><x xmlns='http://jabber.org/protocol/muc#user'/>",
                true,
                false,
            ),
            ("groupchat", BODY, false, false),
            ("headline", BODY, false, false),
            ("error", BODY, false, false),
            (
                "chat",
                "<body>b</body><private xmlns='urn:xmpp:carbons:2'/>",
                false,
                false,
            ),
            ("chat", "<sent xmlns='urn:xmpp:carbons:2'/>", false, false),
            ("chat", "<no-copy xmlns='urn:xmpp:hints'/>", false, false),
            ("chat", "<no-store xmlns='urn:xmpp:hints'/>", true, true),
        ] {
            let message = message(message_type, content);
            let found = (message.is_copied(false), message.is_copied(true));
            assert_eq!(found, (sent, received), "{message_type} {content}");
        }
        assert!(!RoutedStanza::made(Kind::Presence, &[], BODY).is_copied(true));
    }

    #[test]
    fn xep_0352_3_2_presence_and_the_states_of_chats_can_wait() {
        let copy = |content: &str| {
            let message = message("chat", content)
                .forwarded(&crate::xml::element("stanza-id").ns(ns::STANZA_ID).empty());
            let message = String::from(message);
            format!(
                "<received xmlns='urn:xmpp:carbons:2'><forwarded xmlns='urn:xmpp:forward:0'>{message}</forwarded></received>"
            )
        };
        for (content, waits) in [
            (STATE.to_owned(), true),
            (
                format!("{STATE}<thread>t</thread><no-store xmlns='urn:xmpp:hints'/>"),
                true,
            ),
            (copy(STATE), true),
            (String::new(), false),
            ("<thread>t</thread>".to_owned(), false),
            (format!("{STATE}{BODY}"), false),
            (format!("{STATE}<x xmlns='other'/>"), false),
            (copy(BODY), false),
            (copy(""), false),
        ] {
            assert_eq!(message("chat", &content).can_wait(), waits, "{content}");
        }
        for (presence_type, waits) in [
            ("unavailable", true),
            ("subscribe", false),
            ("error", false),
        ] {
            let presence = RoutedStanza::made(Kind::Presence, &[("type", presence_type)], "");
            assert_eq!(presence.can_wait(), waits, "{presence_type}");
        }
        assert!(RoutedStanza::made(Kind::Presence, &[], "").can_wait());
        assert!(!RoutedStanza::made(Kind::Iq, &[("type", "result")], "").can_wait());
    }

    #[test]
    fn a_child_element_is_taken_out_and_the_rest_stays() {
        let private = "<private xmlns='urn:xmpp:carbons:2'/>";
        let whole = message(
            "chat",
            &format!("a{private}{BODY}<x>{private}</x>{private}"),
        );
        let less = whole.without_child("private", ns::CARBONS);
        let expected = format!("<message type='chat'>a{BODY}<x>{private}</x></message>");
        assert_eq!(less.bytes, expected);
        assert_eq!(less.clone().without_child("private", ns::CARBONS), less);
    }

    #[test]
    fn only_presences_of_own_rooms_are_taken_apart_for_coalescing() {
        let x = format!("<x xmlns='{}'><item/></x>", ns::ROOM_USER);
        let presence = RoutedStanza::made(Kind::Presence, &[], &x);
        assert_eq!(presence.quick_coalescing(true), Coalescing::State);
        assert_eq!(presence.quick_coalescing(false), Coalescing::NeedsPrevious);
    }
}
