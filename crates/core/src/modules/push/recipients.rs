//! Decides which devices are notified of a message. A user's own messages notify none of that
//! user's devices.
//!
//! | Message | Devices |
//! |---|---|
//! | to a user | all of that user |
//! | `groupchat` from a room at a bridge or another server | the addressed one |
//! | a private message from a room at another server | the addressed one, while it has a session |
//! | a Jingle request | the addressed one, while it has a session |
//! | in a local room | those in the room |
//! | in a private group | also those of members that are not connected, and all of each member who has no client in the room, if they may read its archive |
//!
//! Bounds: a message visits each member of its room. The interval for an absent member grows by
//! [`MEMBER_INTERVAL`] with each member, so a busy group of any size causes about ten notifications
//! per second for them.

use std::collections::BTreeSet;

use super::content::Content;
use super::notifications::arrive;
use super::{NOTIFICATION_INTERVAL, THIS, is_on, of, of_session};
use crate::jid::{BareJid, Jid};
use crate::module::Message;
use crate::modules::muc::{self, Affiliation, Room};
use crate::modules::{blocking, presence};
use crate::ns;
use crate::router::{Effects, Level, Router, SessionId};
use crate::stanza::RoutedStanza;

/// What each member adds to the interval between the notifications of a group, in milliseconds.
const MEMBER_INTERVAL: u64 = 100;

/// The number of a registration, and the minimum time since its last notification.
type Recipient = (u64, u64);

/// Notifies for a message that was just delivered.
pub(super) fn notify(cx: &mut Effects<'_>, Message { to, author, stanza }: Message<'_>) {
    let has_devices =
        !cx.state(THIS).users.is_empty() && (author.is_some() || !of(cx, to).is_empty());
    let Some(message) = (has_devices && is_on(cx))
        .then(|| Content::read(stanza))
        .flatten()
    else {
        return;
    };
    let recipients = match (author, muc::find_room(cx, to)) {
        (Some(author), Some(room)) => in_room(cx, (to, room), author, (stanza, &message)),
        (Some(_), None) => Vec::new(),
        (None, _) => of_user(cx, to, (stanza, &message)),
    };
    for (number, interval) in recipients {
        arrive(cx, number, &message, interval);
    }
}

/// Notifies for an IQ request that was just queued for a client.
pub(super) fn notify_of_request(cx: &mut Effects<'_>, client: SessionId, request: &RoutedStanza) {
    let numbers: Vec<u64> = of_session(cx, client).map(|it| it.number).collect();
    if !numbers.is_empty()
        && cx.level() >= Level::PUSH_JINGLE
        && let Some(content) = Content::of_request(request)
    {
        for number in numbers {
            arrive(cx, number, &content, NOTIFICATION_INTERVAL);
        }
    }
}

fn of_user(
    router: &Router,
    user: BareJid<'_>,
    (stanza, message): (&RoutedStanza, &Content),
) -> Vec<Recipient> {
    let (sender, nick) = message.sender();
    let is_remote = router.is_remote(sender.rsplit('@').next().unwrap_or(sender));
    // A remote room reflects what the user says, under a nick to which a client of the user has
    // sent presence.
    let is_reflected = is_remote
        && message.is_groupchat
        && presence::directed_to(router, user, sender).any(|it| it == message.from);
    if sender == user.as_str() || is_reflected {
        return Vec::new();
    }
    let to = stanza.to().unwrap_or_default();
    let resource = to.split_once('/').map(|(_, it)| it);
    let has_joined = || {
        let session = router.account(user)?.sessions.get(resource?)?;
        let mut places = presence::directed_by(router, *session, sender);
        places.find(|it| it.contains('/'))
    };
    let is_private = is_remote
        && nick.is_some()
        && stanza.has_child("x", ns::MUC_USER)
        && has_joined().is_some();
    let is_for_one = message.is_groupchat || is_private;
    of(router, user)
        .iter()
        .filter(|it| !is_for_one || resource == Some(&it.resource))
        .map(|it| (it.number, NOTIFICATION_INTERVAL))
        .collect()
}

fn in_room(
    router: &Router,
    (name, room): (BareJid<'_>, &Room),
    (nick, author): (&str, &Jid),
    (stanza, message): (&RoutedStanza, &Content),
) -> Vec<Recipient> {
    let is_wanted = |user: BareJid<'_>| {
        !of(router, user).is_empty()
            && user.as_str() != author.bare_str()
            && !blocking::has_blocked(router, user.as_str(), &message.from)
    };
    let outside = (router.level() >= Level::SESSIONLESS_AUTHORS).then_some(muc::Role::Participant);
    let role = room.occupants.get(nick).map(|it| it.role).or(outside);
    let mut recipients = Vec::new();
    let mut present = BTreeSet::new();
    for occupant in room.occupants.values() {
        let hears = role.is_some_and(|it| room.connects(it, occupant.role));
        for client in occupant.addresses() {
            let Some(user) = client.entity().filter(|it| is_wanted(*it)) else {
                continue;
            };
            present.insert(client.bare_str());
            let devices = of(router, user).iter();
            let devices = devices.filter(|it| hears && client.resource() == Some(&it.resource));
            recipients.extend(devices.map(|it| (it.number, NOTIFICATION_INTERVAL)));
        }
    }
    if reaches_absent_members(room, stanza) {
        let members = || {
            let all = room.affiliations.iter();
            all.filter(|(_, it)| **it >= Affiliation::Member)
        };
        let interval = NOTIFICATION_INTERVAL.max(members().count() as u64 * MEMBER_INTERVAL);
        let users = members().filter_map(|(jid, _)| BareJid::of(jid));
        let may_read = |user: BareJid<'_>| {
            router.level() < Level::OCCUPANT_REVIEW
                || muc::may_read(router, &user.to_jid(), name).is_ok()
        };
        for user in users.filter(|it| is_wanted(*it) && may_read(*it)) {
            let account = router.account(user);
            let account = account.filter(|_| present.contains(user.as_str()));
            let is_away = |id: &SessionId| {
                let client = router.session(*id).filter(|it| it.attached.is_none());
                router.level() >= Level::PUSH_NEW_ROOMS
                    && client.is_some_and(|it| muc::nick_of(router, &it.name, name).is_none())
            };
            let devices = of(router, user).iter().filter(|it| {
                account.is_none_or(|user| user.sessions.get(&it.resource).is_none_or(is_away))
            });
            recipients.extend(devices.map(|it| (it.number, interval)));
        }
    }
    recipients
}

/// Whether the room is a private group, and membership is enough to read this message later.
pub(in crate::modules) fn reaches_absent_members(room: &Room, stanza: &RoutedStanza) -> bool {
    let hints = ["no-store", "no-permanent-store"];
    room.settings.members_only
        && room.settings.persistent
        && room.settings.password.is_empty()
        && room.is_archived()
        && !room.traits.isolated
        && !hints.iter().any(|it| stanza.has_child(it, ns::HINTS))
}
