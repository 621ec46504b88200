//! Wakes a phone silently, so that its app can show a contact request, enter a room, or remove the
//! alerts of a conversation that the user has read or answered on another device.
//!
//! Such a wake-up has its own timer, so it never delays or replaces an alert. Any other
//! notification makes the app connect too, and cancels it.
//!
//! Bounds: a device gets [`BURST_WAKE_UPS`] wake-ups in a row, and then one in each
//! [`WAKE_UP_INTERVAL`]. It has at most [`MAX_CONVERSATIONS`] unread conversations; a further one
//! replaces the oldest.

use serde::{Deserialize, Serialize};

use super::notifications::{self, WAKE_INTERVAL};
use super::{ACK_TIMEOUT, THIS, change, find, is_notable, is_on, of};
use crate::jid::{BareJid, Jid};
use crate::ns;
use crate::router::{Effects, Item, Level, Router, SessionId, checksum, checksum_numbers};
use crate::stanza::{Kind, RoutedStanza};

/// What a device has to catch up on. Times are in milliseconds since 1970.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct CatchUp {
    /// The [`key`] of each conversation for which it may show an alert, oldest first.
    unread: Vec<u32>,
    /// When it is woken.
    pub(super) due: Option<u64>,
    /// When it may have a whole burst again.
    rested: u64,
}

impl CatchUp {
    pub(super) fn checksum(&self) -> u64 {
        let add = |sum, key: &u32| checksum_numbers([sum, (*key).into()]);
        let times = self.due.unwrap_or_default() ^ self.rested.rotate_left(32);
        self.unread.iter().fold(times, add)
    }
}

/// A device gets a message from this JID.
pub(super) fn note_unread(cx: &mut Effects<'_>, number: u64, from: &str) {
    let key = key(from);
    if find(cx, number).is_some_and(|(_, it)| !it.catch_up.unread.contains(&key)) {
        update(cx, number, |it| {
            if it.unread.len() >= MAX_CONVERSATIONS {
                it.unread.remove(0);
            }
            it.unread.push(key);
        });
    }
}

/// Acts on a client's message, if it is a read marker or a reply.
pub(super) fn on_sent(cx: &mut Effects<'_>, sender: SessionId, message: &RoutedStanza) {
    let client = cx.session(sender);
    if client.is_some_and(|it| clears_alerts(cx, &it.name, message))
        && let Some((reader, to)) = cx.jid_of(sender).zip(message.to())
    {
        on_read(cx, &reader, &to);
    }
}

/// Whether a message is a read marker (XEP-0333) or a reply, and its author may have alerts.
pub(super) fn clears_alerts(router: &Router, author: &Jid, message: &RoutedStanza) -> bool {
    let devices = author.entity().map(|it| of(router, it)).unwrap_or_default();
    if devices.iter().all(|it| it.catch_up.unread.is_empty()) {
        return false;
    }

    // What a back end sends in a user's name does not show that the user has read anything.
    let counts_replies = router.level() >= Level::PUSH_REPLIES && !author.is_bare();
    message.has_child("displayed", ns::CHAT_MARKERS) || (counts_replies && is_notable(message))
}

/// A client has read the conversation with this JID.
pub(super) fn on_read(cx: &mut Effects<'_>, reader: &Jid, conversation: &str) {
    let key = key(conversation);
    let devices = reader.entity().map(|it| of(cx, it)).unwrap_or_default();
    let alerted: Vec<_> = devices
        .iter()
        .filter(|it| it.catch_up.unread.contains(&key))
        .map(|it| (it.number, reader.resource() == Some(&it.resource)))
        .collect();

    for (number, is_reader) in alerted {
        update(cx, number, |it| it.unread.retain(|it| *it != key));
        if !is_reader {
            schedule(cx, number);
        }
    }
}

/// Somebody asks to be a contact of this user.
pub(super) fn on_request(cx: &mut Effects<'_>, user: BareJid<'_>) {
    for number in Vec::from_iter(of(cx, user).iter().map(|it| it.number)) {
        schedule(cx, number);
    }
}

/// Whether an app enters a room when it gets this item: its user's bookmarks have changed, or a
/// room has removed it for a technical reason.
pub(crate) fn needs_app(item: &Item) -> bool {
    let stanza = &item.stanza;
    match stanza.kind {
        // The presences of other occupants are frequent, and need not be parsed.
        Kind::Presence if item.shared_text().is_some() => false,
        Kind::Presence => {
            stanza.stanza_type().as_deref() == Some("unavailable")
                && stanza.child("x", ns::MUC_USER).is_some_and(|x| {
                    let mut codes = x.children().filter_map(|it| it.value("code"));
                    codes.any(|it| it == "332" || it == "333") && stanza.is_self_presence()
                })
        }
        Kind::Message if !item.original => {
            let event = stanza.child("event", "http://jabber.org/protocol/pubsub#event");
            let node = event.and_then(|it| it.child("items")?.value("node"));
            node.is_some_and(|it| it == "urn:xmpp:bookmarks:1" || it == "storage:bookmarks")
        }
        Kind::Message | Kind::Iq => false,
    }
}

pub(super) fn schedule(cx: &mut Effects<'_>, number: u64) {
    let found = find(cx, number).filter(|(_, it)| is_on(cx) && it.catch_up.due.is_none());
    let Some((_, device)) = found else {
        return;
    };

    // Whole seconds let many registrations share one tick.
    let due = (cx.now() + ACK_TIMEOUT)
        .max(device.notified + WAKE_INTERVAL)
        .max(device.state.details.paused_until)
        .max(
            device
                .catch_up
                .rested
                .saturating_sub((BURST_WAKE_UPS - 1) * WAKE_UP_INTERVAL),
        )
        .next_multiple_of(1000);
    update(cx, number, |it| it.due = Some(due));

    let level = cx.level();
    cx.change_state(THIS, |it| {
        it.catch_ups
            .get_mut(level)
            .map(|it| it.insert((due, number)))
    });
}

/// Wakes the devices whose time has come, unless they are connected and confirm their stanzas.
pub(super) fn on_tick(cx: &mut Effects<'_>) {
    let now = cx.now();
    while let Some((due, number)) = cx.state(THIS).catch_ups.first().copied()
        && due <= now
    {
        remove_timer(cx, due, number);

        let client = find(cx, number).and_then(|(user, it)| notifications::client(cx, &user, it));
        let is_awake = client.is_some_and(|(_, session)| {
            let oldest = session.queue.items().next();
            session.attached.is_some() && oldest.is_none_or(|it| now < it.stamp + ACK_TIMEOUT)
        });
        if !is_awake {
            update(cx, number, |it| {
                it.rested = it.rested.max(now) + WAKE_UP_INTERVAL
            });
            notifications::wake(cx, number);
        }
    }
}

/// Drops the wake-up that a device waits for.
pub(super) fn cancel(cx: &mut Effects<'_>, number: u64) {
    if let Some(due) = find(cx, number).and_then(|(_, it)| it.catch_up.due) {
        remove_timer(cx, due, number);
    }
}

pub(super) fn remove_timer(cx: &mut Effects<'_>, due: u64, number: u64) {
    update(cx, number, |it| it.due = None);

    let level = cx.level();
    cx.change_state(THIS, |it| {
        it.catch_ups
            .get_mut(level)
            .map(|it| it.remove(&(due, number)))
    });
}

fn update(cx: &mut Effects<'_>, number: u64, edit: impl FnOnce(&mut CatchUp)) {
    let level = cx.level();
    if level >= Level::PUSH_CATCH_UP {
        change(cx, number, |it| {
            if let Some(state) = it.catch_up.get_mut(level) {
                edit(state);
            }
        });
    }
}

/// A hash of the bare JID, so that a registration names no other user.
fn key(jid: &str) -> u32 {
    checksum(jid.split_once('/').map_or(jid, |(bare, _)| bare)) as u32
}

const BURST_WAKE_UPS: u64 = 3;
/// Anybody can send contact requests, and each wake-up costs battery.
const WAKE_UP_INTERVAL: u64 = 300_000;
const MAX_CONVERSATIONS: usize = 16;
