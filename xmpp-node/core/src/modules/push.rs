//! Push notifications (XEP-0357) to an app server at a bridge or another server. The text and the
//! sender of a message are in a notification only if the device has registered a key for them.
//!
//! | The device that has registered | The app server is notified of a message | and of a call |
//! |---|---|---|
//! | has no session, or no stream | at once; those within [`INTERVAL`] become one | at once |
//! | has a stream | if the device has not confirmed it after [`ACK_TIMEOUT`] | at once, but see `notifications` for VoIP pushes |
//!
//! Notifications are part of the replicated state, so a change of leader neither loses nor repeats
//! one.
//!
//! Bounds: a user has [`REGISTRATIONS`] of at most [`BYTES`] each; a further one replaces the
//! oldest. Each holds at most one notification.

mod answers;
mod catch_up;
mod content;
mod encryption;
mod extensions;
mod legacy;
mod notice;
mod notifications;
mod recipients;
mod refusals;
mod registration;
mod requests;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

pub(super) use self::content::is_notable;
use self::extensions::Extensions;
pub(super) use self::recipients::reaches_absent_members;
pub use self::refusals::{Obstacle, Refusal, reaches_public_apps, refused};
use self::registration::Registration;
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Entity, Envelope, Event, Iq, Message, Module, Outcome, Stored, Target};
use crate::ns::PUSH;
use crate::router::{
    Added, ConfigureError, Digest, Effects, LargeMap, Level, Router, SessionId, checksum_numbers,
};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::Xml;

const ACK_TIMEOUT: u64 = 5000;
const INTERVAL: u64 = 1000;
pub(super) const REGISTRATIONS: usize = 8;
/// The filters of a device list all its rooms.
const BYTES: usize = 32 << 10;
const LEVEL_5_BYTES: usize = 8 << 10;
const ERRORS: u32 = 8;

#[derive(Clone, Copy)]
pub(crate) struct Push(());

const THIS: Push = Push(());

/// The condition and the text of the error for an `<enable/>`.
struct InvalidRequest(StanzaCondition, &'static str);

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Switches it on or off. Registrations stay.
    Enable(bool),
}

/// Whether it is switched on.
pub fn is_on(router: &Router) -> bool {
    router.state(THIS).is_on
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Index {
    is_on: bool,
    /// The user of each registration, by its number. The id of a notification has that number, and
    /// so tells the app server no JID.
    users: LargeMap<u64, String>,
    last_number: u64,
    /// When to look at which registration again.
    due: BTreeSet<(u64, u64)>,
    /// When to wake which device, see `catch_up`.
    catch_ups: Added<{ Level::PUSH_CATCH_UP.0 }, BTreeSet<(u64, u64)>>,
    /// Oldest first.
    refusals: Added<{ Level::PUSH_REFUSALS.0 }, Vec<Refusal>>,
}

impl Stored for Index {
    /// Each registration counts for its entries here.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        let refusals = self.refusals.iter().map(Refusal::checksum);
        let registrations = match self.is_on || self.last_number > 0 {
            true => checksum_numbers([
                self.is_on.into(),
                self.users.checksum(),
                self.last_number,
                (self.due.len() + self.catch_ups.len()) as u64,
            ]),
            false => 0,
        };
        refusals.fold(registrations, u64::wrapping_add)
    }
}

/// The registrations of a user, oldest first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Registrations(Vec<Registration>);

impl Stored for Registrations {
    fn size(&self) -> u64 {
        self.0.iter().map(Registration::size).sum()
    }

    fn checksum(&self) -> u64 {
        self.0
            .iter()
            .map(Registration::checksum)
            .fold(0, u64::wrapping_add)
    }
}

impl Module for Push {
    const SINCE: Level = Level::PUSH;
    const XEPS: &[(u16, &str)] = &[(357, "Push Notifications")];
    const HAS_BUDGET: bool = true;

    type State = Index;
    type User = Registrations;
    type Session = ();
    type Command = Command;

    /// Takes the answers of app servers, and notices read markers and replies.
    fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
        let stanza = envelope.stanza;
        if stanza.kind == Kind::Message && !cx.state(THIS).users.is_empty() {
            catch_up::on_sent(cx, envelope.sender, stanza);
        }

        if stanza.kind != Kind::Iq
            || stanza.answerable
            || envelope.origin.is_client()
            || cx.state(THIS).users.is_empty()
            || !cx.is_local(&stanza.to()?)
        {
            return None;
        }
        answers::take_answer(cx, stanza).map(|()| Outcome::Handled)
    }

    fn iq(cx: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
        let (Target::Own(user), ("set", name @ ("enable" | "disable"), PUSH)) =
            (iq.target, iq.request)
        else {
            return None;
        };
        if !is_offered(cx, user) {
            return None;
        }
        let done = if name == "enable" {
            let payload = iq.stanza.children().next();
            let payload = payload.filter(|_| cx.level() >= Level::PUSH_EXTENSIONS);
            match payload.map(|it| Extensions::read(&it)).transpose() {
                Ok(extensions) => requests::enable(cx, user, iq, extensions.unwrap_or_default()),
                Err(InvalidRequest(condition, text)) => {
                    return Some(Outcome::Explained(condition, text));
                }
            }
        } else {
            requests::disable(cx, user, iq.stanza)
        };
        Some(done.map(|()| Xml::default()).into())
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        if let Event::Undelivered(_, error) = event
            && error.kind == Kind::Iq
        {
            answers::take_undelivered(cx, error);
        }
        if let Event::Withdrawn(owner) = event
            && cx.level() >= Level::COMPLETE_REMOVAL
        {
            notifications::drop_texts(cx, owner);
        }

        let now = cx.now();
        while matches!(event, Event::Tick)
            && let Some((time, number)) = cx.state(THIS).due.first().copied()
            && time <= now
        {
            cx.change_state(THIS, |it| it.due.pop_first());
            notifications::review(cx, number);
        }

        match event {
            Event::Tick => catch_up::on_tick(cx),
            Event::SubscriptionRequested(user) => catch_up::on_request(cx, user),
            Event::RequestQueued(client, request) => {
                recipients::notify_of_request(cx, client, request);
            }
            // For the marker of a client, `Displayed` has come first and left nothing to do.
            Event::Read(user, with, _) => catch_up::on_read(cx, &user.to_jid(), with),
            Event::Displayed(session, conversation) => {
                if let Some(reader) = cx.jid_of(session) {
                    catch_up::on_read(cx, &reader, conversation);
                }
            }
            _ => {}
        }
    }

    fn command(
        cx: &mut Effects<'_>,
        Command::Enable(is_on): Command,
    ) -> Result<(), ConfigureError> {
        cx.change_state(THIS, |it| it.is_on = is_on);
        Ok(())
    }

    fn user_removed(cx: &mut Effects<'_>, _: BareJid<'_>, registrations: Registrations) {
        forget(cx, &registrations.0);
    }

    /// An app cannot fetch messages until it has the new JID, and then it registers again.
    fn user_renamed(cx: &mut Effects<'_>, _: BareJid<'_>, new: BareJid<'_>) {
        unregister(cx, new, |_| true);
    }

    fn features(router: &Router, entity: Entity<'_>) -> &'static [&'static str] {
        match entity {
            Entity::User(user) if is_offered(router, user) => {
                match router.level() >= Level::PUSH_EXTENSIONS {
                    true => extensions::FEATURES,
                    false => &[PUSH],
                }
            }
            _ => &[],
        }
    }

    fn deadline(index: &Index) -> Option<u64> {
        let timers = index.due.first().into_iter().chain(index.catch_ups.first());
        timers.map(|(time, _)| *time).min()
    }

    fn digest_configuration(index: &Index, digest: &mut Digest) {
        if index.is_on {
            digest.add(&PUSH);
        }
    }

    fn message_delivered(cx: &mut Effects<'_>, message: Message<'_>) {
        let Message { to, author, stanza } = message;
        // Rooms take their messages before `outbound` sees them.
        if let Some((_, reader)) = author
            && !cx.state(THIS).users.is_empty()
            && catch_up::clears_alerts(cx, reader, stanza)
        {
            catch_up::on_read(cx, reader, to.as_str());
        }

        match author {
            _ if cx.level() >= Level::PUSH_RECIPIENTS => recipients::notify(cx, message),
            Some((nick, _)) => legacy::notify_occupants(cx, to, nick, stanza),
            None => legacy::notify(cx, to, stanza),
        }
    }
}

/// Whether push is enabled, and the client of this session has a registration.
pub(crate) fn is_registered(router: &Router, session: SessionId) -> bool {
    of_session(router, session).next().is_some()
}

/// Asks the client of this session to connect, without alerting its user. Does nothing if it was
/// just notified.
pub(crate) fn wake(cx: &mut Effects<'_>, session: SessionId) {
    let numbers: Vec<u64> = of_session(cx, session).map(|it| it.number).collect();
    if cx.level() >= Level::SLEEP {
        for number in numbers {
            notifications::wake(cx, number);
        }
    }
}

fn of_session(router: &Router, session: SessionId) -> impl Iterator<Item = &Registration> {
    let client = router.session(session).filter(|_| is_on(router));
    client.into_iter().flat_map(move |client| {
        let all = client.name.entity().map(|user| of(router, user));
        let all = all.unwrap_or_default().iter();
        all.filter(move |it| client.name.resource() == Some(&it.resource))
    })
}

/// Whether a resource of a user has made a registration.
pub(super) fn has_registration(router: &Router, user: BareJid<'_>, resource: &str) -> bool {
    of(router, user).iter().any(|it| it.resource == resource)
}

/// Removes the registrations that the chosen resources of a user have made.
pub(super) fn unregister(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    is_chosen: impl Fn(&str) -> bool,
) {
    remove(cx, user, |it| is_chosen(&it.resource));
}

fn remove(cx: &mut Effects<'_>, user: BareJid<'_>, is_removed: impl Fn(&Registration) -> bool) {
    let removed: Option<Vec<_>> = cx.change_user(THIS, user, |all| {
        all.0.extract_if(.., |it| is_removed(it)).collect()
    });
    forget(cx, &removed.unwrap_or_default());
}

fn forget(cx: &mut Effects<'_>, registrations: &[Registration]) {
    for registration in registrations {
        if let Some(due) = registration.catch_up.due {
            catch_up::remove_timer(cx, due, registration.number);
        }
        cx.change_state(THIS, |index| {
            index.users.remove(&registration.number);
            if let Some(it) = registration.state.unconfirmed {
                index.due.remove(&(it.time, registration.number));
            }
        });
    }
}

fn is_offered(router: &Router, user: BareJid<'_>) -> bool {
    is_on(router) && router.account(user).is_some_and(|it| !it.is_temporary())
}

fn of<'a>(router: &'a Router, user: BareJid<'_>) -> &'a [Registration] {
    router.user_state(THIS, user).map_or(&[], |it| &it.0)
}

/// The number of the registration, if this stanza of the server is a notification.
pub(crate) fn registration_of(stanza: &RoutedStanza) -> Option<u64> {
    let request = Some(stanza).filter(|it| it.kind == Kind::Iq && it.answerable)?;
    registration::number_in(&request.id()?)
}

fn find(router: &Router, number: u64) -> Option<(Jid, &Registration)> {
    let user = Jid::from_normalized(router.state(THIS).users.get(&number)?).ok()?;
    let registration = of(router, user.entity()?)
        .iter()
        .find(|it| it.number == number)?;
    Some((user, registration))
}

fn change(cx: &mut Effects<'_>, number: u64, change: impl FnOnce(&mut Registration)) {
    if let Some((user, _)) = find(cx, number)
        && let Some(user) = user.entity()
    {
        cx.change_user(THIS, user, |all| {
            all.0.iter_mut().find(|it| it.number == number).map(change)
        });
    }
}
