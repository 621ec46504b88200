//! The errors of `send_message`. A caller may retry those with the status 429, 503 or 504.

use std::fmt::Display;
use std::time::Duration;

use xmpp_base::runtime::managed;
use xmpp_core::error::{ErrorType, StanzaCondition};
use xmpp_core::jid::Jid;
use xmpp_core::modules::reach;
use xmpp_core::modules::sending::{self, MAX_KEYS_PER_APPLICATION, Receipt, Verdict};
use xmpp_core::router::{Bounce, ExceededLimit, Router};
use xmpp_core::stanza::Kind;
use xmpp_node_api::admin::{AdminError, ErrorCode};
use xmpp_node_api::shell::word;

/// The request that has got a verdict.
#[derive(Clone, Copy)]
pub(crate) struct Attempt<'a> {
    /// The name of the application; empty for an administrator.
    pub(crate) caller: &'a str,
    pub(crate) from: &'a Jid,
    pub(crate) to: &'a Jid,
    /// The cluster's time before the verdict, so that one at midnight does not cost a whole day.
    pub(crate) began: u64,
}

pub(crate) fn receipt(
    router: &Router,
    verdict: Verdict,
    attempt: Attempt<'_>,
) -> Result<Receipt, AdminError> {
    let Attempt {
        caller,
        from,
        to,
        began,
    } = attempt;
    let (code, text, fix) = match verdict {
        Verdict::Sent(receipt) => return Ok(receipt),
        Verdict::Bounced(bounce) => {
            let error = bounced(&bounce, from, to);
            return Err(match bounce.limit() {
                Some(limit) => limited(error, limit, began),
                None if reach::separates(router, from.as_str(), to.as_str()) => error.with_fix(
                    "within one domain, make the users mutual contacts with put_roster_item; \
                     otherwise ask an administrator to extend the reach of the closed domain",
                ),
                None => error,
            });
        }
        Verdict::KeyReused => (
            ErrorCode::Conflict,
            "key: a different message was already sent with this key".to_owned(),
            "use a new key for each message, and repeat a request without changes",
        ),
        Verdict::TooManyKeys => {
            let text = format!(
                "key: too many keys were used within 10 minutes (at most {MAX_KEYS_PER_APPLICATION})"
            );
            let wait = sending::next_key_at(router, caller).saturating_sub(began);
            return Err(AdminError::new(ErrorCode::TooManyRequests, text)
                .with_fix("retry later, or send without a key")
                .with_retry_after(Duration::from_millis(wait)));
        }
        Verdict::OtherRoom => (
            ErrorCode::Forbidden,
            format!(
                "to: the hook was not made for the present room {to}, but for one of that name"
            ),
            "if it is the right room, clear the hook's recipient and set it again; otherwise \
             remove the room, and create it with `xmpp room add`",
        ),
        Verdict::UnknownAuthor => (
            ErrorCode::UnknownUser,
            format!("from: there is no user {from}"),
            "check the address, or create the user first",
        ),
        Verdict::DisabledAuthor => (
            ErrorCode::Forbidden,
            format!("from: {from} is disabled"),
            "enable the user, or choose another sender",
        ),
        Verdict::UnknownRecipient => (
            ErrorCode::UnknownUser,
            format!("to: there is no user {to}"),
            "check the address, or create the user first; a room needs its whole address",
        ),
    };
    Err(AdminError::new(code, text).with_fix(fix))
}

fn bounced(bounce: &Bounce, from: &Jid, to: &Jid) -> AdminError {
    let condition = bounce.condition();
    let (code, fix) = match condition {
        StanzaCondition::ItemNotFound => {
            return AdminError::new(ErrorCode::UnknownRoom, format!("to: there is no room {to}"))
                .with_fix("check the address, or create the room first");
        }
        StanzaCondition::Forbidden => (
            ErrorCode::Forbidden,
            "give the sender an affiliation that may write there (admin, if the room is read-only), or \
             send as the own user of an application that has the scope `rooms`",
        ),
        StanzaCondition::Conflict => (ErrorCode::Conflict, "choose another `nick`, or omit it"),
        StanzaCondition::BadRequest => (ErrorCode::Invalid, "check `to`, `nick` and `xml`"),
        StanzaCondition::RemoteServerNotFound => (
            ErrorCode::UnknownDomain,
            "check the domain; other servers can be reached only with federation",
        ),
        StanzaCondition::ResourceConstraint => (ErrorCode::TooManyRequests, RETRY),
        _ if condition.error_type() == ErrorType::Wait => (ErrorCode::Unavailable, RETRY),
        _ => (
            ErrorCode::Forbidden,
            "do not retry; the recipient does not accept messages from this sender",
        ),
    };

    let mut text = format!("to: the message from {from} to {to} was rejected with {condition}");
    if let Some(reason) = &bounce.text {
        text.extend([": ", reason.as_str()]);
    }
    AdminError::new(code, text).with_fix(fix)
}

/// Adds what lifts a limit, and when.
pub(crate) fn limited(error: AdminError, limit: ExceededLimit, now: u64) -> AdminError {
    match limit {
        ExceededLimit::Backlog => error,
        ExceededLimit::DailyQuota => error
            .with_retry_after(Duration::from_millis(DAY - now % DAY))
            .with_fix(managed::either(
                "retry after 00:00 UTC, or raise the quota with `xmpp chat set \
                 --archive-daily-bytes SIZE`; by default, an application's user has 1 GiB",
                "retry after 00:00 UTC, or raise spec.chat.archiveDailySize of XmppCluster \
                 <cluster>; by default, an application's user has 1 GiB",
            )),
        ExceededLimit::Budget => error
            .at_limit()
            .with_fix("remove unused data, or ask an administrator to raise the budget"),
        ExceededLimit::Disk => error
            .at_limit()
            .with_fix("ask an administrator to enlarge the disks, or to shorten the retention"),
        ExceededLimit::OfflineQueue => error.at_limit().with_fix(
            "send again when the recipient has connected. For a recipient without a session, this \
             limit does not apply to messages that the archive keeps",
        ),
    }
}

pub(crate) fn invalid(field: &str, error: impl Display) -> AdminError {
    AdminError::invalid(format!("{field}: {error}"))
}

pub(super) fn no_user(application: &str) -> AdminError {
    let text = format!("from: application {application} has no user");
    AdminError::conflict(text).with_fix(managed::either(
        format!(
            "its user was removed; create it again with `xmpp app set {application} --clear user`",
            application = word(application)
        ),
        "its user was removed; set `user` in the application's entry of spec.applications",
    ))
}

pub(super) fn not_own_user(application: &str) -> AdminError {
    let text = format!("from: application {application} may send only as its own user");
    AdminError::new(ErrorCode::Forbidden, text)
        .with_fix("omit `from`, or ask an administrator for the scope `send_as`")
}

pub(super) fn no_quorum() -> AdminError {
    let text = "this node is stopping, or has no contact with a majority of the cluster";
    AdminError::new(ErrorCode::Unavailable, text).with_fix("retry later, or on another node")
}

pub(super) fn slow_readers(kind: Kind, wait: Duration) -> AdminError {
    let text = match kind == Kind::Iq {
        true => "node: the subscribers cannot read the items as fast as they are published",
        false => "to: the occupants of the room cannot read the messages as fast as they are sent",
    };
    AdminError::new(ErrorCode::TooManyRequests, text)
        .with_fix(RETRY)
        .with_retry_after(wait)
}

pub(crate) fn unknown_outcome() -> AdminError {
    let text = "the cluster has not confirmed the message in time, but may still deliver it";
    AdminError::new(ErrorCode::Timeout, text)
        .with_fix("repeat the request with the same `key`, which prevents a duplicate")
}

/// A day in milliseconds.
const DAY: u64 = 86_400_000;
const RETRY: &str = "the message was not sent; retry later";
