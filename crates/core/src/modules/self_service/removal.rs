//! Users delete their own accounts (XEP-0077, 3.2). An account is disabled, and erased after
//! [`GRACE_PERIOD`], so an administrator can undo an accident.
//!
//! Disabling ends all sessions with their queues. So it waits until the client has confirmed the
//! result or has gone, but at most for [`TIMEOUT`].

use serde::{Deserialize, Serialize};

use super::{THIS, is_program, of};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Event, Iq, Module as _, Outcome, Target};
use crate::modules::{abuse, accounts, erasure};
use crate::ns;
use crate::router::{Deletion, Effects, Router, SessionId, checksum, checksum_numbers};
use crate::stanza::{Kind, RoutedStanza, Stanza};
use crate::xml::Xml;

/// A request that was granted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Leaving {
    pub(super) user: Jid,
    /// When the account is disabled.
    pub(super) deadline: u64,
    /// The position in the session's queue after which the result comes.
    position: u64,
}

impl Leaving {
    pub(super) fn checksum(&self) -> u64 {
        checksum_numbers([checksum(self.user.as_str()), self.deadline, self.position])
    }
}

/// Whether a client asks to delete its account. Only its node can read whether a manifest lists the
/// user, and then rejects the request with `not-allowed`.
pub fn is_removal(client: &Jid, stanza: &Stanza) -> bool {
    let is_own = |to: &Jid| to.as_str() == client.domain() || to.as_str() == client.bare_str();
    stanza.kind == Kind::Iq
        && stanza.to.as_ref().is_none_or(is_own)
        && stanza.stanza_type().as_deref() == Some("set")
        && has_remove(&stanza.to_routed())
}

/// Words that rejection.
pub(super) fn explain(stanza: &RoutedStanza, condition: StanzaCondition) -> Option<Outcome> {
    (condition == StanzaCondition::NotAllowed && has_remove(stanza)).then_some(MANAGED)
}

pub(super) fn answer(cx: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
    let is_ours = iq.request == ("set", "query", ns::REGISTER)
        && !matches!(iq.target, Target::Other(_))
        && of(cx, iq.domain).self_removal
        && has_remove(iq.stanza);
    if !is_ours {
        return None;
    }

    let session = cx.session(iq.sender)?;
    let user = accounts::registered(cx, &session.name).ok();
    let user = user.filter(|it| it.domain() == iq.domain)?;
    if let Some(refusal) = refusal(cx, iq, user) {
        return Some(refusal);
    }

    let leaving = Leaving {
        user: user.to_jid(),
        deadline: cx.now() + TIMEOUT,
        position: session.queue.end(),
    };
    cx.report(Deletion::Account(leaving.user.clone()));
    cx.change_state(THIS, |it| {
        it.leaving.entry(iq.sender).or_insert(leaving);
    });
    Some(Outcome::Result(Xml::default()))
}

fn has_remove(stanza: &RoutedStanza) -> bool {
    let query = stanza.children().next();
    query.is_some_and(|it| it.is("query", ns::REGISTER) && it.child("remove").is_some())
}

fn refusal(router: &Router, iq: &Iq<'_>, user: BareJid<'_>) -> Option<Outcome> {
    // A request with a name may be meant for somebody else's account.
    if iq.stanza.children().any(|it| it.children().count() > 1) {
        let text = "A request to delete your account must contain nothing else";
        return Some(Outcome::Explained(StanzaCondition::BadRequest, text));
    }
    if abuse::has_former_password(router, iq.sender) {
        let text = "Log in with your new password before you delete your account";
        return Some(Outcome::Explained(StanzaCondition::NotAuthorized, text));
    }

    let account = accounts::account(router, user.as_str());
    (account.is_some_and(|it| it.subject.is_some()) || is_program(router, user)).then_some(MANAGED)
}

pub(super) fn advance(cx: &mut Effects<'_>, event: Event<'_>) {
    match event {
        Event::Deliverable(session) if has_result(cx, session) => hasten(cx, session),
        Event::Unavailable(session, None) => hasten(cx, session),
        Event::Tick => disable_due(cx),
        _ => {}
    }
}

fn has_result(router: &Router, id: SessionId) -> bool {
    let found = router.state(THIS).leaving.get(&id).zip(router.session(id));
    found.is_some_and(|(leaving, session)| session.queue.confirmed() > leaving.position)
}

/// Asks for a tick, because the kernel still works with the session during its events.
fn hasten(cx: &mut Effects<'_>, session: SessionId) {
    cx.change_state(THIS, |state| {
        if let Some(leaving) = state.leaving.get_mut(&session) {
            leaving.deadline = 0;
        }
    });
}

fn disable_due(cx: &mut Effects<'_>) {
    let all = cx.state(THIS).leaving.values();
    let due = all.filter(|it| it.deadline <= cx.now());

    for user in due.map(|it| it.user.clone()).collect::<Vec<_>>() {
        cx.change_state(THIS, |state| state.leaving.retain(|_, it| it.user != user));

        // The command fails only for a user who no longer exists.
        let command = erasure::Command::Schedule(erasure::Target::User(user), GRACE_PERIOD);
        erasure::Erasure::command(cx, command).ok();
    }
}

/// The longest wait until the client has got the result, in milliseconds.
const TIMEOUT: u64 = 3000;
/// The time until the account is erased, in milliseconds.
const GRACE_PERIOD: u64 = 7 * 86_400_000;
const MANAGED: Outcome = Outcome::Explained(
    StanzaCondition::NotAllowed,
    "Your organisation manages this account. Ask an administrator to remove it",
);
