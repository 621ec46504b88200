//! What became of notifications, for administrators: apps do not show that push fails.
//!
//! Bound: the [`MAX_APP_SERVERS`] app servers that were used last. No user is named for them.

use serde::{Deserialize, Serialize};

use super::registration::Registration;
use super::{THIS, find, of, tracking};
use crate::jid::BareJid;
use crate::ns;
use crate::router::{Effects, Level, Router, checksum, checksum_numbers};
use crate::stanza::RoutedStanza;

/// The outcome of a notification.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delivery {
    /// When the outcome became known, in milliseconds since 1970.
    pub at: u64,
    /// `None` if the app server has accepted it.
    pub failure: Option<Failure>,
}

/// Why a notification has failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failure {
    /// The condition of the error, or `unreachable`, or `no-answer`.
    pub condition: String,
    /// The text of the error, without the secrets of the registration. It may be empty.
    pub text: String,
}

/// The outcomes at one app server.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppServer {
    /// The app server's domain.
    pub domain: String,
    /// The number of notifications that it has accepted.
    pub accepted: u64,
    /// The number of notifications that have failed.
    pub failed: u64,
    /// The number of notifications that have failed since the app server last accepted one.
    pub failed_in_a_row: u64,
    last: Option<Delivery>,
}

/// A registration, without its secrets.
#[derive(Debug)]
pub struct Device<'a> {
    /// The number that identifies the registration.
    pub number: u64,
    /// The resource of the client that has registered.
    pub resource: &'a str,
    /// The domain of the app server.
    pub app_server: &'a str,
    /// Whether a notification still waits for its answer.
    pub is_pending: bool,
    /// The outcome of its last notification.
    pub last: Option<&'a Delivery>,
}

impl Failure {
    pub(super) fn own(condition: &str) -> Self {
        Self {
            condition: condition.to_owned(),
            text: String::new(),
        }
    }

    /// `None` unless the answer is an error.
    pub(super) fn of(answer: &RoutedStanza, registration: &Registration) -> Option<Self> {
        answer.stanza_type().filter(|it| it == "error")?;

        let mut failure = Self::own("undefined-condition");
        let error = answer.children().find(|it| it.name == "error");
        let parts = error.iter().flat_map(|it| it.children());
        for part in parts.filter(|it| it.namespace() == Some(ns::STANZA_ERRORS)) {
            match part.name {
                "text" => failure.text = part.text(),
                name if name.len() <= MAX_CONDITION_BYTES => {
                    name.clone_into(&mut failure.condition)
                }
                _ => {}
            }
        }

        for secret in registration
            .secrets()
            .filter(|it| it.len() >= MIN_SECRET_BYTES)
        {
            failure.text = failure.text.replace(secret, "…");
        }
        let shown = failure.text.chars().filter(|it| !it.is_control());
        failure.text = shown.take(MAX_TEXT_CHARS).collect();
        Some(failure)
    }
}

impl AppServer {
    /// The last outcome, if it is recent and the app server accepts nothing.
    pub fn failing(&self, now: u64) -> Option<&Delivery> {
        let last = self.last.as_ref();
        last.filter(|it| self.failed_in_a_row >= MIN_REPORTED_FAILURES && now < it.at + LIFETIME)
    }

    pub(super) fn checksum(&self) -> u64 {
        checksum_numbers([checksum(&self.domain), self.accepted, self.failed])
    }
}

/// The app servers that were used last.
pub fn app_servers(router: &Router) -> &[AppServer] {
    &router.state(THIS).app_servers
}

/// The registrations of a user, oldest first.
pub fn devices<'a>(router: &'a Router, user: BareJid<'_>) -> impl Iterator<Item = Device<'a>> {
    of(router, user).iter().map(|it| Device {
        number: it.number,
        resource: &it.resource,
        app_server: it.service.domain(),
        is_pending: !it.tracking.unanswered.is_empty(),
        last: it.tracking.last.as_ref(),
    })
}

pub(super) fn record(cx: &mut Effects<'_>, number: u64, failure: Option<Failure>) {
    let level = cx.level();
    let Some((_, registration)) = find(cx, number).filter(|_| level >= Level::PUSH_TRACKING) else {
        return;
    };
    let domain = registration.service.domain().to_owned();
    let has_failed = failure.is_some();
    let at = cx.now();
    let last = Some(Delivery { at, failure });
    tracking::update(cx, number, |it| it.last.clone_from(&last));

    cx.change_state(THIS, |index| {
        let all = index.app_servers.get_mut(level)?;
        let known = all.iter().position(|it| it.domain == domain);
        let mut server = known.map(|at| all.remove(at)).unwrap_or_default();
        (server.domain, server.last) = (domain, last);
        if has_failed {
            server.failed += 1;
            server.failed_in_a_row += 1;
        } else {
            server.accepted += 1;
            server.failed_in_a_row = 0;
        }

        all.push(server);
        (all.len() > MAX_APP_SERVERS).then(|| all.remove(0))
    });
}

const MAX_APP_SERVERS: usize = 16;
/// Single errors are usual: apps are uninstalled, and app servers limit the rate of each device.
const MIN_REPORTED_FAILURES: u64 = 3;
/// While a message is unread, its retries renew the report.
const LIFETIME: u64 = 3_600_000;
const MAX_CONDITION_BYTES: usize = 32;
const MAX_TEXT_CHARS: usize = 160;
/// Shorter values are words, such as the name of a module.
const MIN_SECRET_BYTES: usize = 8;
