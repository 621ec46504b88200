//! Push notifications (XEP-0357) to an app server at a bridge or another server. The text and the
//! sender of a message are in a notification only if the device has registered a key for them.
//!
//! | The device that has registered | The app server is notified of a message | and of a call |
//! |---|---|---|
//! | has no session, or no stream | at once; those within [`NOTIFICATION_INTERVAL`] become one | at once |
//! | has a stream | if the device has not confirmed it after [`ACK_TIMEOUT`] | at once, but see `notifications` for VoIP pushes |
//!
//! Notifications are part of the replicated state, so a change of leader loses none. A link that
//! ends before the app server has confirmed one sends it again.
//!
//! | Module | Contents |
//! |---|---|
//! | `requests`, `registration`, `extensions` | what a device registers |
//! | `renewal` | makes an app register again |
//! | `recipients`, `silenced` | which devices are notified |
//! | `notifications`, `catch_up` | when they are alerted or woken |
//! | `content`, `notice`, `encryption` | what a notification says |
//! | `answers`, `tracking` | answers, timeouts and retries |
//! | `health`, `refusals` | what administrators see |
//! | `unified` | UnifiedPush |
//!
//! Bounds: a user has [`MAX_REGISTRATIONS`] of at most [`MAX_REGISTRATION_BYTES`] each; a further
//! one replaces the oldest. Each has at most one notification that waits, and one for messages in a
//! queue.

mod answers;
mod catch_up;
mod content;
mod encryption;
mod extensions;
mod health;
mod legacy;
mod notice;
mod notifications;
mod recipients;
mod refusals;
mod registration;
mod renewal;
mod requests;
mod silenced;
mod tracking;
mod unified;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

pub(crate) use self::catch_up::needs_app;
pub(super) use self::content::is_notable;
use self::extensions::Extensions;
pub use self::health::{AppServer, Delivery, Device, Failure, app_servers, devices};
pub(super) use self::recipients::reaches_absent_members;
pub use self::refusals::{Obstacle, Refusal, reaches_public_apps, refused};
use self::registration::Registration;
use self::tracking::Cause;
pub(crate) use self::unified::{is_answer_to_provider, is_expected_push, is_provider};
use super::muc::RoomEvent;
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Entity, Envelope, Event, Fact, Iq, Message, Module, Outcome, Stored, Target};
use crate::ns::{self, PUSH};
use crate::router::{
    Added, ConfigureError, Digest, Effects, LargeMap, Level, Router, SessionId, checksum_numbers,
    levels,
};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::Xml;

const ACK_TIMEOUT: u64 = 5000;
const NOTIFICATION_INTERVAL: u64 = 1000;
pub(super) const MAX_REGISTRATIONS: usize = 8;
/// The filters of a device list all its rooms.
const MAX_REGISTRATION_BYTES: usize = 32 << 10;
const MAX_LEVEL_5_REGISTRATION_BYTES: usize = 8 << 10;
const MAX_ERRORS: u32 = 8;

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
    /// Sends a notification to each device of a user.
    Test(Jid),
}

levels!(Command {
    Enable => Level::PUSH,
    Test => Level::PUSH_TRACKING,
});

/// Whether push notifications are switched on.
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
    /// When an answer to which registration is overdue.
    timeouts: Added<{ Level::PUSH_TRACKING.0 }, BTreeSet<(u64, u64)>>,
    /// The outcomes at each app server. The one that was used last is at the end.
    app_servers: Added<{ Level::PUSH_TRACKING.0 }, Vec<AppServer>>,
    providers: Added<{ Level::UNIFIED_PUSH.0 }, LargeMap<String, unified::Provider>>,
}

impl Stored for Index {
    /// Each registration counts for its entries here.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        let refusals = self.refusals.iter().map(Refusal::checksum);
        // If push is off and no registration was ever made, this part is the default and must be 0.
        let registrations = match self.is_on || self.last_number > 0 {
            true => checksum_numbers([
                self.is_on.into(),
                self.users.checksum(),
                self.last_number,
                (self.due.len() + self.catch_ups.len() + self.timeouts.len()) as u64,
            ]),
            false => 0,
        };
        let servers = self.app_servers.iter().map(AppServer::checksum);
        let all = refusals.chain(servers).chain([self.providers.checksum()]);
        all.fold(registrations, u64::wrapping_add)
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Registrations {
    /// Oldest first.
    all: Vec<Registration>,
    renewal: Added<{ Level::PUSH_RENEWAL.0 }, renewal::Renewal>,
    silenced: Added<{ Level::PUSH_NEW_ROOMS.0 }, silenced::Silenced>,
}

impl Stored for Registrations {
    fn size(&self) -> u64 {
        self.all.iter().map(Registration::size).sum::<u64>() + self.silenced.size()
    }

    fn checksum(&self) -> u64 {
        let rest = self.renewal.checksum() ^ self.silenced.checksum();
        let all = self.all.iter().map(Registration::checksum);
        all.fold(rest, u64::wrapping_add)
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

        if stanza.kind != Kind::Iq {
            return None;
        }
        if let Some(refusal) = unified::outbound(cx, envelope) {
            return Some(refusal);
        }

        if stanza.answerable
            || envelope.origin.is_client()
            || cx.state(THIS).users.is_empty()
            || !cx.is_local(&stanza.to()?)
        {
            return None;
        }
        answers::take_answer(cx, stanza).map(|()| Outcome::Handled)
    }

    fn iq(cx: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
        if let (Target::Own(user), ("get", "query", ns::DISCO_INFO)) = (iq.target, iq.request)
            && cx.level() >= Level::PUSH_RENEWAL
            && is_offered(cx, user)
        {
            renewal::on_discovery(cx, user, iq.sender);
        }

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

        // A retry that this causes may be due at once.
        if matches!(event, Event::Tick) {
            tracking::on_tick(cx);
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
                if is_expected_push(cx, request, now) {
                    wake_soon(cx, client);
                }
            }
            Event::Unavailable(session, None) => tracking::on_session_end(cx, session),
            Event::Room(room, RoomEvent::Joined(nick)) if !cx.state(THIS).users.is_empty() => {
                silenced::on_joined(cx, room, nick);
            }
            // A resource does not identify a device: a stolen phone may have the same name as
            // the one that has changed the password.
            Event::PasswordChanged(user) if cx.level() >= Level::PUSH_RENEWAL => {
                let sessions = cx.sessions_of(user);
                remove(cx, user, |it| {
                    it.tracking.session.is_none_or(|it| !sessions.contains(&it))
                });
            }
            Event::UserRemoving(user) => unified::forget_user(cx, user),
            Event::FederationChanged => unified::forget_blocked(cx),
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

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        match command {
            Command::Enable(is_on) => cx.change_state(THIS, |it| it.is_on = is_on),
            Command::Test(user) => {
                let user = user.entity().ok_or(ConfigureError::Unknown)?;
                for number in Vec::from_iter(of(cx, user).iter().map(|it| it.number)) {
                    notifications::test(cx, number);
                }
            }
        }
        Ok(())
    }

    fn level_raised(cx: &mut Effects<'_>) {
        if cx.level() != Level::PUSH_TRACKING {
            return;
        }

        let now = cx.now();
        for number in Vec::from_iter(cx.state(THIS).users.iter().map(|(number, _)| *number)) {
            let Some((user, registration)) = find(cx, number) else {
                continue;
            };
            let session = notifications::client(cx, &user, registration).map(|(id, _)| id);
            tracking::update(cx, number, |it| {
                (it.session, it.waiting) = (session, Cause::at(now))
            });
        }
    }

    #[inline]
    fn holds(router: &Router, fact: Fact<'_>) -> bool {
        matches!(fact, Fact::HiddenFeature(session, extensions::JINGLE)
            if renewal::hides_calls(router, session))
    }

    fn user_removed(cx: &mut Effects<'_>, _: BareJid<'_>, registrations: Registrations) {
        forget(cx, &registrations.all);
    }

    /// An app cannot fetch messages until it has the new JID, and then it registers again.
    fn user_renamed(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
        unregister(cx, new, |_| true);
        unified::forget_user(cx, old);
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
        let timers = [&index.due, &index.catch_ups, &index.timeouts];
        timers.iter().filter_map(|it| Some(it.first()?.0)).min()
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

/// Asks the client of this session to connect, without alerting its user.
pub(crate) fn wake(cx: &mut Effects<'_>, session: SessionId) {
    let numbers: Vec<u64> = of_session(cx, session).map(|it| it.number).collect();
    if cx.level() >= Level::SLEEP {
        for number in numbers {
            notifications::wake(cx, number);
        }
    }
}

/// Like [`wake`], but after a delay, and within the limits of `catch_up`. This sends no stanza, so
/// it may be called during a broadcast.
pub(crate) fn wake_soon(cx: &mut Effects<'_>, session: SessionId) {
    for number in Vec::from_iter(of_session(cx, session).map(|it| it.number)) {
        catch_up::schedule(cx, number);
    }
}

/// A client has lost its stream, which may have been dead for a while.
pub(crate) fn on_detached(cx: &mut Effects<'_>, id: SessionId) {
    let phone = cx
        .session(id)
        .filter(|_| cx.level() >= Level::PUSH_NEW_ROOMS && is_registered(cx, id));
    if phone.is_some_and(|it| it.queue.items().any(needs_app)) {
        wake_soon(cx, id);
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

/// Removes all registrations of a user, also those for UnifiedPush.
pub(super) fn unregister_all(cx: &mut Effects<'_>, user: BareJid<'_>) {
    remove(cx, user, |_| true);
    unified::forget_user(cx, user);
}

fn remove(cx: &mut Effects<'_>, user: BareJid<'_>, is_removed: impl Fn(&Registration) -> bool) {
    let level = cx.level();
    let removed = cx.change_user(THIS, user, |state| {
        let removed = Vec::from_iter(state.all.extract_if(.., |it| is_removed(it)));
        if let Some(renewal) = state.renewal.get_mut(level) {
            removed.iter().for_each(|it| renewal.on_removed(it));
        }
        removed
    });
    forget(cx, &removed.unwrap_or_default());
}

fn forget(cx: &mut Effects<'_>, registrations: &[Registration]) {
    for registration in registrations {
        if let Some(due) = registration.catch_up.due {
            catch_up::remove_timer(cx, due, registration.number);
        }
        let deadline = registration.tracking.deadline();
        tracking::move_timer(cx, registration.number, deadline, None);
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
    router.user_state(THIS, user).map_or(&[], |it| &it.all)
}

/// The number of the registration and whether it is for a call, if this stanza of the server is a
/// notification.
pub(crate) fn registration_of(stanza: &RoutedStanza) -> Option<(u64, bool)> {
    let request = Some(stanza).filter(|it| it.kind == Kind::Iq && it.answerable)?;
    let id = request.id()?;
    Some((
        registration::number_in(&id)?,
        id.ends_with(registration::CALL),
    ))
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
        cx.change_user(THIS, user, |state| {
            state
                .all
                .iter_mut()
                .find(|it| it.number == number)
                .map(change)
        });
    }
}
