//! Acts on the answer of an app server.
//!
//! | Error | Meaning | Effect |
//! |---|---|---|
//! | `item-not-found`, `gone`, `forbidden` | the token is dead, or the secret is wrong (p2) | the registration ends |
//! | `policy-violation` | the token is blocked for a while, and further requests extend that (fpush) | nothing is sent for [`ERROR_PAUSE`]; counts |
//! | type `wait`, or a condition of an unavailable server | a temporary error | retry |
//! | any other | unknown: fpush answers `bad-request` both for a wrong module and for an outage at Apple | retry; counts |
//! | this server's own | the notification has not reached another server | retry |
//!
//! A registration also ends after [`MAX_ERRORS`] counted errors in a row, if they have lasted for
//! [`FAILURE_TIMEOUT`].

use super::notifications::{connected, wait};
use super::tracking::{self, Sent};
use super::{MAX_ERRORS, change, find, health, legacy, registration, remove};
use crate::jid::{BareJid, Jid};
use crate::ns;
use crate::router::{Effects, Level, Router};
use crate::stanza::RoutedStanza;

/// The time before each retry of a notification below level 10, in milliseconds.
const RETRIES: [u64; 3] = [5000, 30_000, 120_000];
/// fpush blocks a token for ten minutes after an error at Apple.
const ERROR_PAUSE: u64 = 11 * 60_000;
const LEVEL_9_ERROR_PAUSE: u64 = 30 * 60_000;
const FAILURE_TIMEOUT: u64 = 3 * 86_400_000;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Failure {
    Dead,
    Blocked,
    Temporary,
    Unknown,
}

impl Failure {
    fn of(answer: &RoutedStanza) -> Self {
        let Some(error) = answer.children().find(|it| it.name == "error") else {
            return Self::Unknown;
        };
        let condition = error
            .children()
            .find(|it| it.namespace() == Some(ns::STANZA_ERRORS) && it.name != "text");
        match condition.map_or("", |it| it.name) {
            "bad-request" => Self::Unknown,
            _ if error.value("type").as_deref() == Some("wait") => Self::Temporary,
            "item-not-found" | "gone" | "forbidden" => Self::Dead,
            "policy-violation" => Self::Blocked,
            "internal-server-error"
            | "recipient-unavailable"
            | "remote-server-not-found"
            | "remote-server-timeout"
            | "resource-constraint"
            | "service-unavailable" => Self::Temporary,
            _ => Self::Unknown,
        }
    }
}

/// Acts on an answer, if it comes from the app server of the registration that its id names.
pub(super) fn take_answer(cx: &mut Effects<'_>, stanza: &RoutedStanza) -> Option<()> {
    let (user, number) = answered(cx, stanza)?;
    match cx.level() >= Level::PUSH_ANSWERS {
        true => take(cx, user.entity()?, number, stanza),
        false => legacy::take_answer(cx, user.entity()?, number, stanza),
    }
    Some(())
}

/// The user and the number of the registration whose notification a stanza answers.
fn answered(router: &Router, stanza: &RoutedStanza) -> Option<(Jid, u64)> {
    let (user, registration) = find(router, registration::number_in(&stanza.id()?)?)?;
    let from = Jid::from_normalized(&stanza.from()?).ok()?;
    (from.domain() == registration.service.domain()).then_some((user, registration.number))
}

/// Takes this server's own error for a notification. It says nothing about the device, so it never
/// ends a registration.
pub(super) fn take_undelivered(cx: &mut Effects<'_>, error: &RoutedStanza) {
    if let Some((_, number)) = answered(cx, error) {
        let sent = note(cx, number, error);
        retry(cx, number, sent);
    }
}

/// Records an answer, and returns its notification.
fn note(cx: &mut Effects<'_>, number: u64, answer: &RoutedStanza) -> Option<Sent> {
    let failure = health::Failure::of(answer, find(cx, number)?.1);
    health::record(cx, number, failure);
    tracking::end(cx, number, answer)
}

/// Takes the answer to a notification of this registration.
fn take(cx: &mut Effects<'_>, user: BareJid<'_>, number: u64, answer: &RoutedStanza) {
    let sent = note(cx, number, answer);
    if answer.stanza_type().as_deref() != Some("error") {
        change(cx, number, |it| {
            let is_idle = it.state.unconfirmed.is_none();
            let details = &mut it.state.details;
            (it.errors, details.failing_since) = (0, 0);
            details.notice.take_if(|_| is_idle);
        });
        return;
    }
    let failure = Failure::of(answer);
    let pause = match cx.level() >= Level::PUSH_TRACKING {
        true => ERROR_PAUSE,
        false => LEVEL_9_ERROR_PAUSE,
    };
    let now = cx.now();
    change(cx, number, |it| {
        let details = &mut it.state.details;
        if failure != Failure::Temporary {
            if it.errors == 0 || details.failing_since == 0 {
                details.failing_since = now;
            }
            it.errors = it.errors.saturating_add(1);
        }
        if failure == Failure::Blocked {
            details.paused_until = now + pause;
            details.forget_call();
        }
    });
    remove(cx, user, |it| {
        let has_lasted =
            it.errors >= MAX_ERRORS && it.state.details.failing_since + FAILURE_TIMEOUT <= now;
        it.number == number
            && (failure == Failure::Dead || failure != Failure::Temporary && has_lasted)
    });
    retry(cx, number, sent);
}

fn retry(cx: &mut Effects<'_>, number: u64, sent: Option<Sent>) {
    if let Some(sent) = sent {
        tracking::repeat_failed(cx, number, sent);
    }
    let Some((user, registration)) = find(cx, number) else {
        return;
    };
    let now = cx.now();
    let details = &registration.state.details;
    let paused_until = details.paused_until;
    if let Some(waiting) = registration.state.unconfirmed {
        // A later notification takes the place of the retry.
        if waiting.time < paused_until {
            wait(cx, number, paused_until, waiting.newest);
        }
        return;
    }
    if cx.level() >= Level::PUSH_TRACKING {
        return;
    }

    let position = connected(cx, &user, registration);
    let delay = RETRIES.get(usize::from(details.retries));
    match delay.filter(|_| details.notice.is_some()) {
        Some(delay) => {
            change(cx, number, |it| it.state.details.retries += 1);
            wait(cx, number, paused_until.max(now + delay), position);
        }
        None => change(cx, number, |it| it.state.details.notice = None),
    }
}
