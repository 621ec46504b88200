//! The events of applications. The log entry that causes an event also writes it to the store, so
//! all members agree on the order.
//!
//! An event holds no text, only the place of its message in an archive. Retraction and erasure
//! therefore cover it. No stanza is refused for an event: if there is no space, the event's number
//! is skipped, and readers see a gap.
//!
//! | File | Subject |
//! |---|---|
//! | `entry` | what an event consists of |
//! | `feed` | the numbers, quota and retention of one application's events |
//! | `webhook` | the settings and the progress of a webhook |
//! | `reader` | pages and gaps |
//! | `messages`, `missed`, `removals`, `users`, `rooms`, `members` | the causes of events |
//!
//! Bounds: [`max_feeds`] applications have events. The budget of `muc` bounds the times of joins.

mod entry;
mod feed;
mod members;
mod messages;
mod missed;
mod reader;
mod removals;
mod rooms;
mod users;
mod webhook;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

pub use self::entry::{Archived, Entry, Kind, MessageInfo, OccupantInfo, RoomInfo, Subject};
pub use self::feed::{Feed, Settings, max_feeds};
pub(super) use self::feed::{change_domains, put};
pub use self::reader::{Batch, Reader};
pub use self::webhook::{Command, Delivery, Format, Report, Webhook};
use super::store::Owners;
use crate::jid::BareJid;
use crate::module::{Event, Message, Module, Stored};
use crate::router::{
    Added, ConfigureError, Digest, Effects, LargeMap, Level, Router, checksum, checksum_numbers,
};
use crate::stanza::RoutedStanza;

#[derive(Clone, Copy)]
pub(crate) struct Events(());

const THIS: Events = Events(());

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct State {
    /// The feeds, by application.
    feeds: BTreeMap<String, Feed>,
    /// When old events expire next.
    expiry: u64,
    /// When each client has joined a room, by the room, a space and the client's JID.
    joins: LargeMap<String, u64>,
    unconfirmed: missed::Unconfirmed,
    /// See [`holds_webhooks`].
    holds_webhooks: Added<{ Level::HELD_WEBHOOKS.0 }, bool>,
}

/// The feeds by application, including those that are switched off and have not expired.
pub fn feeds(router: &Router) -> &BTreeMap<String, Feed> {
    &router.state(THIS).feeds
}

/// Whether events wait instead of being posted. The cluster was restored, and its original may
/// still run: a receiver must not take what happens in a test for real.
pub fn holds_webhooks(router: &Router) -> bool {
    *router.state(THIS).holds_webhooks
}

impl Module for Events {
    const SINCE: Level = Level::EVENTS;

    type State = State;
    type User = ();
    type Session = ();
    type Command = Command;

    #[inline]
    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        if feeds(cx).is_empty() {
            return;
        }

        match event {
            Event::UserCreated(user) => users::created(cx, user),
            Event::UserRemoving(user) => users::removing(cx, user),
            Event::Erasure(target, step) => users::follow_erasure(cx, target, step),
            Event::Bound(session) => users::follow_session(cx, Kind::UserOnline, session),
            Event::Unavailable(session, None) => {
                missed::session_ends(cx, session);
                users::follow_session(cx, Kind::UserOffline, session);
            }
            Event::Room(room, event) => rooms::follow(cx, room, event),
            Event::RoomCleared(room) => rooms::cleared(cx, room),
            Event::Posted(_, message) => messages::sent(cx, message),
            Event::MessageRemoved(owner, removal) => removals::report(cx, owner, removal.clone()),
            Event::Moderated(room, id, row) => removals::moderated(cx, room, id, row),
            Event::Affiliating(room, address, new) => members::follow(cx, room, address, new),
            Event::AccessChanged(user, access) => users::follow_blocklist(cx, user, access),
            Event::Read(user, with, id) => users::read(cx, user, with, id),
            Event::Reported(user, other, id) => users::reported(cx, user, other, id),
            Event::Rewound => feed::skip_ahead(cx),
            Event::Restored => {
                webhook::set_hold(cx, feeds(cx).values().any(|it| it.webhook().is_some()))
            }
            Event::Tick => {
                missed::review(cx);
                feed::expire(cx);
            }
            _ => {}
        }
    }

    #[inline]
    fn message_delivered(cx: &mut Effects<'_>, message: Message<'_>) {
        if !feeds(cx).is_empty() {
            messages::delivered(cx, message);
        }
    }

    #[inline]
    fn message_sent(cx: &mut Effects<'_>, message: &RoutedStanza) {
        if !feeds(cx).is_empty() {
            messages::sent(cx, message);
        }
    }

    fn user_renamed(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
        users::renamed(cx, old, new);
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        webhook::execute(cx, command)
    }

    fn collections(router: &Router, owners: &mut Owners) {
        let all = feeds(router).values();
        owners.numbers.extend(all.map(|it| it.collection.number));
    }

    fn deadline(state: &State) -> Option<u64> {
        if state.feeds.is_empty() {
            return None;
        }
        state.unconfirmed.deadline()
    }

    fn expiry(state: &State) -> Option<u64> {
        (!state.feeds.is_empty()).then_some(state.expiry)
    }

    fn digest_configuration(state: &State, digest: &mut Digest) {
        let all = state.feeds.values().filter_map(|it| it.settings.as_ref());
        all.for_each(|settings| digest.add(settings));
    }
}

impl Stored for State {
    /// The number of feeds is limited, and the budget of `muc` bounds the times of joins.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        let feeds = self.feeds.iter();
        let feeds = feeds.map(|(name, it)| checksum_numbers([checksum(name), it.checksum()]));
        let others = [
            self.joins.checksum(),
            self.unconfirmed.checksum(),
            u64::from(*self.holds_webhooks),
        ];

        feeds.chain(others).fold(self.expiry, u64::wrapping_add)
    }
}
