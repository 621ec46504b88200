//! Push notifications (XEP-0357) to an app server that is a bridge. They have neither the text nor the sender of a message.
//!
//! | When a message arrives, the client that has registered | The app server is notified |
//! |---|---|
//! | has no session, or no stream | at once |
//! | has a stream | if the client has not confirmed the message after [`ACK_TIMEOUT`] |
//!
//! Notifications are part of the replicated state, so a change of leader neither loses nor repeats one. Those within [`INTERVAL`] become one.
//!
//! Bounds: a user has [`REGISTRATIONS`] of at most [`BYTES`] each; a further one replaces the oldest. One ends after [`ERRORS`] errors in a row.

mod notifications;
mod registration;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use self::registration::Registration;
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Entity, Envelope, Event, Iq, Message, Module, Outcome, Stored, Target};
use crate::router::{ConfigureError, Digest, Effects, LargeMap, Level, Router, checksum_numbers};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::Xml;

const PUSH: &str = "urn:xmpp:push:0";
const ACK_TIMEOUT: u64 = 5000;
const INTERVAL: u64 = 1000;
const REGISTRATIONS: usize = 8;
const BYTES: usize = 8 << 10;
const ERRORS: u32 = 8;

#[derive(Clone, Copy)]
pub(crate) struct Push(());

const THIS: Push = Push(());

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Switches it on or off. Registrations stay.
    Enable(bool),
}

/// Whether it is switched on.
#[must_use]
pub fn is_on(router: &Router) -> bool {
    router.state(THIS).is_on
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Index {
    is_on: bool,
    /// The user of each registration, by its number. The id of a notification has that number, and so tells the app server no JID.
    users: LargeMap<u64, String>,
    last_number: u64,
    /// When to look at which registration again.
    due: BTreeSet<(u64, u64)>,
}

impl Stored for Index {
    /// Each registration counts for its entries here.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        match self.is_on || self.last_number > 0 {
            true => checksum_numbers([
                self.is_on.into(),
                self.users.checksum(),
                self.last_number,
                self.due.len() as u64,
            ]),
            false => 0,
        }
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
    const SINCE: Level = Level::V0_3;
    const XEPS: &[(u16, &str)] = &[(357, "Push Notifications")];
    const HAS_BUDGET: bool = true;

    type State = Index;
    type User = Registrations;
    type Session = ();
    type Command = Command;

    /// Takes the answers of app servers.
    fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
        let stanza = envelope.stanza;
        if stanza.kind != Kind::Iq
            || stanza.answerable
            || envelope.from_client
            || cx.state(THIS).users.is_empty()
            || !cx.is_local(&stanza.to()?)
        {
            return None;
        }
        let (user, registration) = find(cx, registration::number_in(&stanza.id()?)?)?;
        let from = Jid::from_normalized(&stanza.from()?).ok()?;
        if from.domain() != registration.service.domain() {
            return None;
        }
        let (number, error) = (
            registration.number,
            stanza.children().find(|it| it.name == "error"),
        );
        let errors = error.map_or(0, |it| {
            registration.errors + u32::from(it.value("type").as_deref() != Some("wait"))
        });
        change(cx, number, |it| it.errors = errors);
        remove(cx, user.entity()?, |it| it.errors >= ERRORS);
        Some(Outcome::Handled)
    }

    fn iq(cx: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
        let (Target::Own(user), ("set", name @ ("enable" | "disable"), PUSH)) =
            (iq.target, iq.request)
        else {
            return None;
        };
        is_offered(cx, user).then(|| {
            if name == "enable" {
                enable(cx, user, iq)
            } else {
                disable(cx, user, iq.stanza)
            }
            .map(|()| Xml::default())
            .into()
        })
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        let now = cx.now();
        while matches!(event, Event::Tick)
            && let Some((time, number)) = cx.state(THIS).due.first().copied()
            && time <= now
        {
            cx.change_state(THIS, |it| it.due.pop_first());
            notifications::review(cx, number);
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

    fn features(router: &Router, entity: Entity<'_>) -> &'static [&'static str] {
        match entity {
            Entity::User(user) if is_offered(router, user) => &[PUSH],
            _ => &[],
        }
    }

    fn deadline(index: &Index) -> Option<u64> {
        index.due.first().map(|(time, _)| *time)
    }

    fn digest_configuration(index: &Index, digest: &mut Digest) {
        if index.is_on {
            digest.add(&PUSH);
        }
    }

    fn message_delivered(cx: &mut Effects<'_>, Message { to, author, stanza }: Message<'_>) {
        match author {
            Some((nick, _)) => notifications::notify_occupants(cx, to, nick, stanza),
            None => notifications::notify(cx, to, stanza),
        }
    }
}

fn enable(cx: &mut Effects<'_>, user: BareJid<'_>, iq: &Iq<'_>) -> Result<(), StanzaCondition> {
    let client = cx.jid_of(iq.sender).ok_or(StanzaCondition::BadRequest)?;
    let new = Registration::read(
        iq.stanza,
        cx.state(THIS).last_number + 1,
        client.resource().unwrap_or_default(),
    )?;
    if iq.stanza.bytes.len() > BYTES {
        return Err(StanzaCondition::NotAcceptable);
    }
    // There is no federation, so the app server of a public app cannot be reached.
    cx.bridge(new.service.domain())
        .ok_or(StanzaCondition::RemoteServerNotFound)?;
    let is_same = |old: &Registration| old.service == new.service && old.node == new.node;
    if !of(cx, user).iter().any(is_same) {
        cx.claim_for(THIS, user, new.size())?;
    }
    remove(cx, user, is_same);
    let oldest = of(cx, user)
        .first()
        .filter(|_| of(cx, user).len() >= REGISTRATIONS)
        .map(|it| it.number);
    remove(cx, user, |it| Some(it.number) == oldest);
    cx.change_state(THIS, |it| {
        it.last_number = new.number;
        it.users.insert(new.number, user.to_string());
    });
    cx.change_user(THIS, user, |all| all.0.push(new));
    Ok(())
}

fn disable(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    request: &RoutedStanza,
) -> Result<(), StanzaCondition> {
    let Registration { service, node, .. } = Registration::read(request, 0, "")?;
    remove(cx, user, |it| {
        it.service == service && (node.is_none() || it.node == node)
    });
    Ok(())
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
        cx.change_state(THIS, |index| {
            index.users.remove(&registration.number);
            if let Some(it) = registration.unconfirmed {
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
