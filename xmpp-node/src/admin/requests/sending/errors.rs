//! The errors of `send_message`. A caller may retry those with the status 429, 503 or 504.

use std::fmt::Display;

use xmpp_base::runtime::managed;
use xmpp_core::error::{ErrorType, StanzaCondition};
use xmpp_core::jid::Jid;
use xmpp_core::modules::sending::{KEYS_OF_ONE, Receipt, Verdict};
use xmpp_core::router::Bounce;
use xmpp_node_api::admin::{AdminError, ErrorCode};

pub(super) fn receipt(verdict: Verdict, from: &Jid, to: &Jid) -> Result<Receipt, AdminError> {
    let (code, text, fix) = match verdict {
        Verdict::Sent(receipt) => return Ok(receipt),
        Verdict::Bounced(bounce) => return Err(bounced(&bounce, from, to)),
        Verdict::KeyReused => (
            ErrorCode::Conflict,
            "key: a different message was already sent with this key".to_owned(),
            "use a new key for each message, and repeat a request without changes",
        ),
        Verdict::TooManyKeys => (
            ErrorCode::TooManyRequests,
            format!("key: too many keys were used within 10 minutes (at most {KEYS_OF_ONE})"),
            "retry later, or send without a key",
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
            "make the sender a member of the room, or give the application the scope `rooms`",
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

pub(super) fn invalid(field: &str, error: impl Display) -> AdminError {
    AdminError::new(ErrorCode::Invalid, format!("{field}: {error}"))
}

pub(super) fn no_user(application: &str) -> AdminError {
    let text = format!("from: application {application} has no user");
    AdminError::new(ErrorCode::Conflict, text).with_fix(managed::either(
        format!(
            "its user was removed; create it again with `xmpp app set {application} --clear user`"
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

pub(super) fn slow_room() -> AdminError {
    let text = "to: the occupants of the room cannot read the messages as fast as they are sent";
    AdminError::new(ErrorCode::TooManyRequests, text).with_fix(RETRY)
}

pub(super) fn unknown_outcome() -> AdminError {
    let text = "the cluster has not confirmed the message in time, but may still deliver it";
    AdminError::new(ErrorCode::Timeout, text)
        .with_fix("repeat the request with the same `key`, which prevents a duplicate")
}

const RETRY: &str = "the message was not sent; retry later";
