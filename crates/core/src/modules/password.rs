//! Lets users change their own passwords (XEP-0077, 3.3). Only an invitation creates an account,
//! and `self_service` removes one.
//!
//! A password never enters the log. The node that reads the request puts a random *ticket* in its
//! place ([`Stanza::take_password`](crate::stanza::Stanza::take_password)), derives the keys, and
//! proposes them sealed, with the ticket. If it fails before that, the request gets an error after
//! [`TIMEOUT`]. The user's other sessions end with the old password.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{abuse, accounts};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::{Entity, Envelope, Event, Iq, Module, Outcome, Stored, Target};
use crate::ns;
use crate::router::{
    ConfigureError, Digest, Effects, Level, Router, SessionId, checksum_numbers, levels,
};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::element;

/// The minimum length of a password that a user chooses (NIST SP 800-63B).
pub const MIN_CHARACTERS: usize = 8;

const TIMEOUT: u64 = 20_000;
/// The longest request that is kept.
const MAX_REQUEST_BYTES: usize = 4096;
const FORMER_PASSWORD: &str =
    "The password has changed since this session began. Log in with the new password first";
const UNACCEPTABLE: &str =
    "The password must have at least 8 characters, at most 1024 bytes, and no control characters";
const NO_REMOVAL: &str = "Only an administrator can remove an account";
const OF_DIRECTORY: &str = "Change this password in your organisation's directory";

#[derive(Clone, Copy)]
pub(crate) struct Password(());

const THIS: Password = Password(());

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Switches it on or off.
    Enable(bool),
    /// Ends the request of a session.
    Set {
        /// The session.
        session: SessionId,
        /// What stands for the password in the request.
        ticket: String,
        /// The salts and keys of SCRAM, sealed.
        sealed: Vec<u8>,
    },
}

levels!(Command { Enable | Set => Level::PASSWORD_CHANGE });

/// Whether users may change their own passwords.
pub fn is_on(router: &Router) -> bool {
    router.state(THIS).is_on
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Changes {
    is_on: bool,
    /// The requests that wait for their keys.
    waiting: BTreeMap<SessionId, Waiting>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Waiting {
    deadline: u64,
    ticket: String,
    tag_len: u32,
    request: Vec<u8>,
}

impl Stored for Changes {
    /// A session has one short request at most.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        let waiting = self
            .waiting
            .iter()
            .map(|(session, it)| checksum_numbers([session.0 as u64, it.deadline]));
        waiting.fold(self.is_on.into(), u64::wrapping_add)
    }
}

impl Module for Password {
    const SINCE: Level = Level::PASSWORD_CHANGE;
    const XEPS: &[(u16, &str)] = &[(77, "In-Band Registration")];

    type State = Changes;
    type User = ();
    type Session = ();
    type Command = Command;

    fn iq(cx: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
        let (kind, "query", ns::REGISTER) = iq.request else {
            return None;
        };
        let client = cx.jid_of(iq.sender).filter(|it| {
            is_on(cx) && it.domain() == iq.domain && !matches!(iq.target, Target::Other(_))
        })?;
        let user = client.entity().filter(|_| !cx.is_temporary(iq.sender))?;
        Some(match kind {
            "get" => Outcome::Result(element("query").ns(ns::REGISTER).children([
                element("registered").empty(),
                element("username").text(user.local()),
                element("password").empty(),
            ])),
            _ if abuse::has_former_password(cx, iq.sender) => {
                Outcome::Explained(StanzaCondition::NotAuthorized, FORMER_PASSWORD)
            }
            _ => begin(cx, iq, user)
                .map_or_else(|it| explain(cx, iq, user, it), |()| Outcome::Handled),
        })
    }

    /// Only the client's node sees the password, and finds it unacceptable.
    fn reject(
        router: &Router,
        envelope: &Envelope<'_>,
        condition: StanzaCondition,
    ) -> Option<Outcome> {
        let is_ours = router.level() >= Level::ACCOUNT_ERROR_TEXTS
            && condition == StanzaCondition::NotAcceptable
            && router.is_local(envelope.domain)
            && envelope.stanza.has_child("query", ns::REGISTER);
        is_ours.then_some(Outcome::Explained(condition, UNACCEPTABLE))
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        match event {
            Event::Unavailable(session, None) if cx.state(THIS).waiting.contains_key(&session) => {
                drop(take(cx, session))
            }
            Event::Tick => {
                let late = cx
                    .state(THIS)
                    .waiting
                    .iter()
                    .filter(|(_, it)| it.deadline <= cx.now());
                for session in late.map(|(session, _)| *session).collect::<Vec<_>>() {
                    if let Some(error) = take(cx, session).and_then(|it| {
                        it.error_reply(
                            StanzaCondition::ResourceConstraint,
                            Some("the password was not changed; try again"),
                        )
                    }) {
                        cx.send(session, error);
                    }
                }
            }
            _ => {}
        }
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        match command {
            Command::Enable(is_on) => cx.change_state(THIS, |it| it.is_on = is_on),
            Command::Set {
                session,
                ticket,
                sealed,
            } => {
                cx.state(THIS)
                    .waiting
                    .get(&session)
                    .filter(|it| it.ticket == ticket)
                    .ok_or(ConfigureError::Unknown)?;
                let request = take(cx, session);
                // The password may have been replaced while the node derived the keys.
                if abuse::has_former_password(cx, session) {
                    let refuse = |it: RoutedStanza| {
                        it.error_reply(StanzaCondition::NotAuthorized, Some(FORMER_PASSWORD))
                    };
                    if let Some(error) = request.and_then(refuse) {
                        cx.send(session, error);
                    }
                    return Err(ConfigureError::Changed);
                }
                cx.set_credentials(session, sealed);
                abuse::confirm_password(cx, session);
                if let Some(result) = request.and_then(|it| it.result_reply("")) {
                    cx.send(session, result);
                }
            }
        }
        Ok(())
    }

    fn features(router: &Router, entity: Entity<'_>) -> &'static [&'static str] {
        match entity {
            Entity::Server(_) if is_on(router) => &[ns::REGISTER],
            _ => &[],
        }
    }

    fn deadline(changes: &Changes) -> Option<u64> {
        changes.waiting.values().map(|it| it.deadline).min()
    }

    fn digest_configuration(changes: &Changes, digest: &mut Digest) {
        if changes.is_on {
            digest.add(&ns::REGISTER);
        }
    }
}

fn begin(cx: &mut Effects<'_>, iq: &Iq<'_>, user: BareJid<'_>) -> Result<(), StanzaCondition> {
    let query = iq
        .stanza
        .children()
        .next()
        .filter(|_| iq.stanza.bytes.len() <= MAX_REQUEST_BYTES)
        .ok_or(StanzaCondition::NotAcceptable)?;
    // The password of a directory is changed there.
    if is_of_directory(cx, user)
        || query.child("remove").is_some()
        || query
            .text_of("username")
            .is_some_and(|name| name != user.local())
    {
        return Err(StanzaCondition::NotAllowed);
    }
    let ticket = query
        .text_of("password")
        .ok_or(StanzaCondition::BadRequest)?;
    if cx.state(THIS).waiting.contains_key(&iq.sender) {
        return Err(cx.exceeds("Another password change is in progress"));
    }
    let waiting = Waiting {
        deadline: cx.now() + TIMEOUT,
        ticket,
        tag_len: iq.stanza.tag_len,
        request: iq.stanza.bytes.to_vec(),
    };
    cx.change_state(THIS, |it| it.waiting.insert(iq.sender, waiting));
    Ok(())
}

/// Apps show the text of an error, or else its bare condition.
fn explain(router: &Router, iq: &Iq<'_>, user: BareJid<'_>, condition: StanzaCondition) -> Outcome {
    if router.level() < Level::ACCOUNT_ERROR_TEXTS || condition != StanzaCondition::NotAllowed {
        Outcome::Error(condition)
    } else if iq.stanza.children().any(|it| it.child("remove").is_some()) {
        Outcome::Explained(condition, NO_REMOVAL)
    } else if is_of_directory(router, user) {
        Outcome::Explained(condition, OF_DIRECTORY)
    } else {
        Outcome::Explained(condition, "You can change only your own password")
    }
}

fn is_of_directory(router: &Router, user: BareJid<'_>) -> bool {
    accounts::account(router, user.as_str()).is_some_and(|it| it.subject.is_some())
}

fn take(cx: &mut Effects<'_>, session: SessionId) -> Option<RoutedStanza> {
    let waiting = cx.change_state(THIS, |it| it.waiting.remove(&session))?;
    Some(RoutedStanza::restored(
        Kind::Iq,
        waiting.tag_len,
        waiting.request,
    ))
}
