//! Offline messages (XEP-0160): which messages wait for a user without an available resource, and when they are delivered.
//!
//! The queue and its bounds belong to the kernel, since its stanzas are accepted ones.

use super::{carbons, presence};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::{Event, Module, NoCommand, Outcome};
use crate::ns;
use crate::router::{Effects, Level, Router, SessionId};
use crate::stanza::RoutedStanza;

#[derive(Clone, Copy)]
pub(crate) struct Offline;

impl Module for Offline {
    const SINCE: Level = Level(0);
    const ANNOUNCED: Level = Level::DEVICES;
    const FEATURES: &[&str] = &["msgoffline"];
    const XEPS: &[(u16, &str)] = &[
        (160, "Best Practices for Handling Offline Messages"),
        (334, "Message Processing Hints"),
    ];

    type State = ();
    type User = ();
    type Session = ();
    type Command = NoCommand;

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        let (Event::Bound(session) | Event::Deliverable(session)) = event else {
            return;
        };
        let name = cx.session(session).map(|it| &it.name);
        let client = name
            .filter(|it| it.entity().is_some_and(|user| has_messages(cx, user)))
            .cloned();
        let Some(user) = client.as_ref().and_then(|it| it.entity()) else {
            return;
        };
        if matches!(event, Event::Bound(_)) {
            // Messages for this full JID are older than whatever is sent to it from now on.
            cx.flush_addressed(user, session);
        } else {
            deliver(cx, user);
        }
    }
}

/// What becomes of a message that no resource can receive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Policy {
    Store,
    Bounce,
    Discard,
}

impl Policy {
    /// Decides by the type of the message (RFC 6121, 8.5.2.2.1). An unknown type counts as `normal`.
    pub(super) fn of_type(message: &RoutedStanza) -> Self {
        match message.stanza_type().as_deref() {
            Some("groupchat") => Self::Bounce,
            Some("headline" | "error") => Self::Discard,
            _ => Self::Store,
        }
    }

    /// Decides on a message of type `chat` or `normal`. A mere chat state would be out of date (XEP-0160, 3).
    pub(super) fn of_content(router: &Router, message: &RoutedStanza) -> Self {
        if router.level() < Level::DEVICES {
            Self::Store
        } else if message.is_chat_state() {
            Self::Discard
        } else if message.has_child("no-store", ns::HINTS) {
            Self::Bounce
        } else {
            Self::Store
        }
    }
}

/// Stores an accepted message of type `chat` or `normal`, if its content allows that.
pub(super) fn store(cx: &mut Effects<'_>, user: BareJid<'_>, message: &RoutedStanza) -> Outcome {
    match Policy::of_content(cx, message) {
        Policy::Store => cx.store(user, carbons::as_delivered(cx, message.clone())),
        Policy::Bounce => Outcome::Error(StanzaCondition::ServiceUnavailable),
        Policy::Discard => Outcome::Discarded,
    }
}

/// Delivers the user's offline messages, if a resource is available.
pub(super) fn deliver(cx: &mut Effects<'_>, user: BareJid<'_>) {
    if has_messages(cx, user)
        && let Some(best) = best_resource(cx, user)
    {
        cx.flush(user, best);
    }
}

fn has_messages(router: &Router, user: BareJid<'_>) -> bool {
    router
        .account(user)
        .is_some_and(|it| !it.offline.is_empty())
}

/// The resource that receives a message to the bare JID. The header of `delivery` has the rule.
pub(super) fn best_resource(router: &Router, user: BareJid<'_>) -> Option<SessionId> {
    // A detached client that gets carbons misses nothing if another one is chosen.
    let sleeps = |id: SessionId| {
        carbons::is_enabled(router, id)
            && router.session(id).is_some_and(|it| it.attached.is_none())
    };
    presence::resources(router, user)
        .filter(|(_, it)| it.priority >= 0)
        .max_by_key(|(id, it)| (!sleeps(*id), *it))
        .map(|(session, _)| session)
}
