//! Offline messages (XEP-0160): which messages wait for a user without an available resource, and
//! when they are delivered.
//!
//! The queue and its bounds belong to the kernel, since its stanzas are accepted ones. If the
//! cluster has a store, the queue moves there (`storage`), and memory keeps only a summary
//! (`backlog`). While a client fetches stored messages, later ones from the same senders wait
//! in the queue. The stored messages of a removed user are returned to their senders (`removal`).
//!
//! A user who reads only through the API never empties the queue. So when it is full, a message
//! that the user's archive keeps is accepted without being queued.

mod backlog;
mod expiry;
mod removal;
mod rename;
mod storage;

pub use self::backlog::Backlog;
pub(super) use self::expiry::{expire, is_older};
pub(crate) use self::removal::unreturned;
pub use self::removal::{Command, next_return};
pub(super) use self::rename::readdressed;
pub(super) use self::storage::delete;
use super::store::{self, Owners};
use super::{carbons, offload, presence, strangers};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Event, Fact, Module, Outcome};
use crate::ns;
use crate::router::{ConfigureError, Effects, Item, Level, Router, SessionId};
use crate::stanza::{Kind, RoutedStanza};

#[derive(Clone, Copy)]
pub(crate) struct Offline(());

const THIS: Offline = Offline(());

impl Module for Offline {
    const SINCE: Level = Level(0);
    const ANNOUNCED: Level = Level::DEVICES;
    const FEATURES: &[&str] = &["msgoffline"];
    const XEPS: &[(u16, &str)] = &[
        (160, "Best Practices for Handling Offline Messages"),
        (334, "Message Processing Hints"),
    ];

    type State = removal::State;
    type User = Backlog;
    type Session = ();
    type Command = Command;

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        match event {
            Event::Bound(session) | Event::Deliverable(session) => {
                let name = cx.session(session).map(|it| &it.name);
                let client = name
                    .filter(|it| it.entity().is_some_and(|user| has_messages(cx, user)))
                    .cloned();
                let Some(user) = client.as_ref().and_then(|it| it.entity()) else {
                    return;
                };
                if matches!(event, Event::Bound(_)) && !offload::is_on(cx) {
                    // Messages for this full JID are older than whatever is sent to it from now on.
                    cx.flush_addressed(user, session);
                } else {
                    deliver(cx, user);
                }
            }
            Event::Offload(user) if has_messages(cx, user) => match recipient(cx, user) {
                Some(session) => {
                    flush(cx, user);
                    storage::fetch(cx, user, session);
                }
                None => storage::write(cx, user),
            },
            Event::Loaded(lookup, answer) => {
                let user: Option<Jid> = lookup.purpose(THIS);
                let Some(user) = user.as_ref().and_then(Jid::entity) else {
                    return;
                };
                if storage::read(cx, user, lookup, answer) {
                    deliver(cx, user);
                } else {
                    flush(cx, user);
                    offload::schedule(cx, user, offload::RETRY_DELAY);
                }
            }
            _ => {}
        }
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        removal::continue_with(cx, command)
    }

    fn user_removed(cx: &mut Effects<'_>, _: BareJid<'_>, backlog: Backlog) {
        removal::begin(cx, &backlog);
    }

    fn user_renamed(cx: &mut Effects<'_>, _: BareJid<'_>, new: BareJid<'_>) {
        rename::readdress_queue(cx, new);
    }

    fn collections(router: &Router, owners: &mut Owners) {
        owners.add_users(router, |it| Some(backlog(router, it).collection()?.number));
        owners.numbers.extend(removal::collections(router));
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
    /// Like [`Self::of_type`], but a [remote error](is_remote_error) is stored too.
    pub(super) fn of(router: &Router, message: &RoutedStanza) -> Self {
        match is_remote_error(router, message) {
            true => Self::Store,
            false => Self::of_type(message),
        }
    }

    /// Decides by the type of the message (RFC 6121, 8.5.2.2.1). An unknown type counts as
    /// `normal`.
    pub(super) fn of_type(message: &RoutedStanza) -> Self {
        match message.stanza_type().as_deref() {
            Some("groupchat") => Self::Bounce,
            Some("headline" | "error") => Self::Discard,
            _ => Self::Store,
        }
    }

    /// Like [`Self::of_content`], but a message that must not be stored for this user is returned.
    pub(super) fn for_user(router: &Router, user: BareJid<'_>, message: &RoutedStanza) -> Self {
        let from = message.from().unwrap_or_default();
        match Self::of_content(router, message) {
            Self::Store if router.holds(Fact::Unstored(user, &from)) => Self::Bounce,
            policy => policy,
        }
    }

    /// Decides on a message of type `chat` or `normal`. A mere chat state would be out of date
    /// (XEP-0160, 3).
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

/// Whether this is the error for a message that a client has sent to another server. It can come
/// hours later, so it waits for the user although XEP-0160, 3 advises against that. Errors for a
/// bare JID answer the server's own messages, such as PEP events.
pub(crate) fn is_remote_error(router: &Router, stanza: &RoutedStanza) -> bool {
    !stanza.answerable
        && stanza.kind == Kind::Message
        && stanza.parties().is_some_and(|(from, to)| {
            !to.is_bare() && router.is_remote(from.domain()) && !router.is_service(from.domain())
        })
}

/// Stores an accepted message with [`Policy::Store`], if its content allows that.
pub(crate) fn store(cx: &mut Effects<'_>, user: BareJid<'_>, message: &RoutedStanza) -> Outcome {
    match Policy::for_user(cx, user, message) {
        Policy::Store => {}
        Policy::Bounce => return Outcome::Error(StanzaCondition::ServiceUnavailable),
        Policy::Discard => return Outcome::Discarded,
    }
    if cx.holds(Fact::Unattended(user)) {
        return Outcome::Handled;
    }
    if !offload::is_on(cx) {
        return queue(cx, user, message);
    }
    // The sender is charged for the row in the archive.
    let is_archived = is_archived(message, user);
    let bytes = message.bytes.len() as u64;
    let outcome = match is_archived {
        true => queue(cx, user, message),
        false => store::within_quota(cx, bytes, |cx| queue(cx, user, message)),
    };
    storage::schedule(cx, user);
    outcome
}

fn queue(cx: &mut Effects<'_>, user: BareJid<'_>, message: &RoutedStanza) -> Outcome {
    let stored = carbons::as_delivered(cx, message.clone());
    strangers::within_share(cx, user, message, |cx| match cx.store(user, stored) {
        Outcome::Error(StanzaCondition::ResourceConstraint) if may_skip(cx, user, message) => {
            let level = cx.level();
            cx.change_state(THIS, |it| {
                if let Some(skipped) = it.skipped.get_mut(level) {
                    *skipped += 1;
                }
            });
            Outcome::Handled
        }
        outcome => outcome,
    })
}

/// Whether the archive suffices for a message that finds the queue full. An available client may
/// have read the archive already, and would miss the message. It also empties the queue, so the
/// sender can retry.
fn may_skip(router: &Router, user: BareJid<'_>, message: &RoutedStanza) -> bool {
    router.level() >= Level::ARCHIVED_OVERFLOW
        && is_archived(message, user)
        && recipient(router, user).is_none()
}

/// The number of messages that were only archived, because an offline queue was full.
pub fn skipped(router: &Router) -> u64 {
    *router.state(THIS).skipped
}

/// Whether the archive of a user has a message. Nodes remove the ids that senders write in the name
/// of a user.
pub(super) fn is_archived(message: &RoutedStanza, user: BareJid<'_>) -> bool {
    message.kind == Kind::Message
        && message.children().next().is_some_and(|it| {
            it.is("stanza-id", ns::STANZA_ID) && it.value("by").as_deref() == Some(user.as_str())
        })
}

/// Queues an accepted message for a client behind the earlier ones of its sender, if those are
/// still being fetched.
pub(super) fn hold(cx: &mut Effects<'_>, to: SessionId, message: &RoutedStanza) -> Option<Outcome> {
    let client = &cx.session(to).filter(|_| offload::is_on(cx))?.name;
    let user = client.entity()?;
    let account = cx.account(user)?;
    account.offline_backlog().summary.as_ref()?;
    let earlier = account.offline_backlog().of_sender(message).stanzas
        + account.offline.share_of_sender(message).stanzas;
    if earlier == 0 || Policy::of_type(message) != Policy::Store || recipient(cx, user).is_none() {
        return None;
    }
    let client = client.clone();
    let user = client.entity()?;
    let position = cx.position();
    let outcome = queue(cx, user, message);
    if matches!(outcome, Outcome::Queued) {
        cx.change_user(THIS, user, |it| it.hold(position, to));
    }
    Some(outcome)
}

/// Delivers the user's offline messages, if a resource is available.
pub(super) fn deliver(cx: &mut Effects<'_>, user: BareJid<'_>) {
    if !has_messages(cx, user) {
        return;
    }
    if offload::is_on(cx) {
        flush(cx, user);
        let is_stalled = backlog(cx, user)
            .summary
            .as_ref()
            .is_some_and(|it| it.is_stalled);
        match recipient(cx, user) {
            // Otherwise each acknowledgement would repeat the lookup.
            Some(_) if is_stalled => offload::schedule(cx, user, offload::RETRY_DELAY),
            Some(session) => storage::fetch(cx, user, session),
            None => storage::schedule(cx, user),
        }
    } else if let Some(best) = best_resource(cx, user) {
        cx.flush(user, best);
    }
}

/// Whether offline messages move to the store in this cluster.
pub(super) fn uses_store(router: &Router) -> bool {
    offload::is_on(router)
}

/// Moves the queue of a user to the store without the usual delay, unless a client takes it.
pub(super) fn move_out(cx: &mut Effects<'_>, user: BareJid<'_>) {
    if uses_store(cx) && recipient(cx, user).is_none() {
        storage::write(cx, user);
    }
}

/// Delivers the queued messages that need not wait for stored ones: each to the client that it
/// names or was held for, or else to the best resource.
fn flush(cx: &mut Effects<'_>, user: BareJid<'_>) {
    let Some(account) = cx.account(user) else {
        return;
    };
    if account.sessions.is_empty() || account.offline.is_empty() {
        return;
    }
    let best = best_resource(cx, user);
    let backlog = account.offline_backlog().clone();
    let fetched = recipient(cx, user).and(backlog.summary.as_ref());
    let sessions = account.sessions.clone();
    let available = presence::resources(cx, user).filter(|(_, it)| it.priority >= 0);
    let available: Vec<SessionId> = available.map(|(id, _)| id).collect();
    cx.flush_each(user, |item: &Item| {
        // While the store fails, the order is only kept for each sender.
        let waits = fetched.is_some_and(|it| {
            item.position() >= it.first
                && (!it.is_stalled || backlog.of_sender(&item.stanza).stanzas > 0)
        });
        let named = || sessions.get(item.stanza.to()?.split_once('/')?.1).copied();
        // The other clients got carbons of a held message, so it must go to the client that was
        // chosen then.
        let chosen = || backlog.held_for(item).filter(|id| available.contains(id));
        (!waits).then(|| named().or_else(chosen).or(best))?
    });
    if !backlog.held.is_empty() && !has_messages(cx, user) {
        cx.change_user(THIS, user, |it| it.held = Vec::new());
    }
}

/// A session that takes stored messages: the best resource, or else a client that some of them
/// name.
fn recipient(router: &Router, user: BareJid<'_>) -> Option<SessionId> {
    let is_named = |id: &SessionId| {
        let client = router.session(*id).map(|it| it.name.as_str());
        client.is_some_and(|it| backlog(router, user).names(it))
    };
    best_resource(router, user).or_else(|| router.sessions_of(user).into_iter().find(is_named))
}

fn backlog<'a>(router: &'a Router, user: BareJid<'_>) -> &'a Backlog {
    static EMPTY: Backlog = Backlog {
        collection: 0,
        summary: None,
        held: Vec::new(),
    };
    router.user_state(THIS, user).unwrap_or(&EMPTY)
}

/// Whether the queue or the store has offline messages of a user.
pub(super) fn has_messages(router: &Router, user: BareJid<'_>) -> bool {
    // Each acknowledgement asks this, so it avoids the look-up if it can.
    router.user_totals().with_offline_messages > 0
        && router
            .account(user)
            .is_some_and(|it| it.has_offline_messages())
}

/// The resource that receives a message to the bare JID. The header of `delivery` has the rule.
pub(super) fn best_resource(router: &Router, user: BareJid<'_>) -> Option<SessionId> {
    // An unreachable client that gets carbons misses nothing if another one is chosen.
    let sleeps = |id: SessionId| {
        carbons::is_enabled(router, id)
            && router
                .session(id)
                .is_some_and(|it| !router.is_reachable(it))
    };
    presence::resources(router, user)
        .filter(|(_, it)| it.priority >= 0)
        .max_by_key(|(id, it)| (!sleeps(*id), *it))
        .map(|(session, _)| session)
}
