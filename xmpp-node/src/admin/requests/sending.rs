//! Sends a message for an application or an administrator.
//!
//! `apply` decides whether the users and the room exist, so a send takes one round trip to a
//! majority and no read index. No error names anything that the request has not named.

pub(super) mod errors;

use tokio::time::timeout;
use xmpp_base::security::sealing;
use xmpp_core::jid::Jid;
use xmpp_core::modules::applications::{Application, Scope};
use xmpp_core::modules::sending::{self, Command, Draft, Key, Verdict};
use xmpp_core::modules::store::Data;
use xmpp_core::router::{Author, ConfigureError, Router};
use xmpp_core::stanza::Stanza;
use xmpp_node_api::admin::{AdminError, ErrorCode, NewMessage, Secret, SentMessage};
use xmpp_replication::leader_contact::LeaderContact;

use self::errors::invalid;
use super::state::ProposalError::{Failed, Refused};
use super::state::{Reader, Writer};
use crate::connection::{StreamContext, StreamGate, pace_author};

/// Sends a message. Without an application, the caller is an administrator. The domains in an
/// application's message must have been checked.
pub(crate) async fn send_message(
    state: &Writer,
    streams: &StreamContext,
    message: &NewMessage,
    application: Option<&Application>,
) -> Result<SentMessage, AdminError> {
    if let Some(error) = message.validation_error() {
        return Err(AdminError::invalid(error.to_string()));
    }

    let to = party(state, "to", &message.to)?;
    catch_up_with(state, &streams.contact, to.domain()).await;
    let author = author(state, message, &to, application)?;
    let key = key_of(message, &to, application);
    let attempt = new_attempt()?;

    let began = state.now();
    let verdict =
        || -> Option<Verdict> { sending::verdict(&state.router(), attempt, key.as_ref()) };
    if verdict().is_none() {
        let stanza = compose(&state.router(), streams, message, &author.jid, &to, attempt)?;
        let routed = stanza.to_routed();
        let command = Command::Send {
            token: application.and_then(|it| it.tokens.first().copied()),
            author: author.clone(),
            attempt,
            key: key.clone(),
            tag_len: routed.tag_len,
            message: Data(routed.bytes),
        };
        propose_message(state, streams, &stanza, command).await?;
    }

    let verdict = verdict().ok_or_else(errors::unknown_outcome)?;
    let sent = errors::Attempt {
        caller: application.map_or("", |it| it.name.as_str()),
        from: &author.jid,
        to: &to,
        began,
    };
    let receipt = errors::receipt(&state.router(), verdict, sent)?;
    Ok(SentMessage {
        id: receipt.id.to_string(),
        origin_id: sending::origin_id(receipt.attempt),
    })
}

/// The normalised JID in a field.
fn party(state: &Reader, field: &str, typed: &str) -> Result<Jid, AdminError> {
    let parsed = match typed.contains('@') {
        true => state.router().parse_jid(typed),
        false => Jid::parse(&format!("{typed}@{}", state.first_domain())),
    };
    parsed.map_err(|error| invalid(field, error))
}

/// An unknown domain may have just been added through another node.
pub(super) async fn catch_up_with(state: &Reader, contact: &LeaderContact, domain: &str) {
    let is_known = {
        let router = state.router();
        router.is_local(domain) || router.is_service(domain) || router.bridge(domain).is_some()
    };
    if !is_known && contact.is_open() {
        let _ = timeout(
            contact.scaled_timeout(contact.silence()),
            contact.caught_up(),
        )
        .await;
    }
}

fn author(
    state: &Reader,
    message: &NewMessage,
    to: &Jid,
    application: Option<&Application>,
) -> Result<Author, AdminError> {
    let from = message.from.as_deref().map(|it| party(state, "from", it));
    let jid = match (from.transpose()?, application) {
        (from, Some(application)) => sender_of(application, from)?,
        (Some(from), None) => from,
        (None, None) => {
            let is_local = state.router().is_local(to.domain());
            let domain = if is_local {
                to.domain()
            } else {
                state.first_domain()
            };
            Jid::parse(domain).map_err(|error| invalid("from", error))?
        }
    };

    let nick = message.nick.as_deref().map(Jid::resourcepart).transpose();
    Ok(Author {
        jid,
        nick: nick
            .map_err(|error| invalid("nick", error))?
            .map(String::from),
        in_any_room: application
            .is_none_or(|it| it.has(Scope::Rooms) || it.post_to.as_ref() == Some(to)),
    })
}

fn compose(
    router: &Router,
    streams: &StreamContext,
    message: &NewMessage,
    from: &Jid,
    to: &Jid,
    attempt: u64,
) -> Result<Stanza, AdminError> {
    let is_for_room = router.room_service_at(to.domain()).is_some();
    let draft = Draft {
        from,
        to,
        is_for_room,
        text: message.text.expose(),
        xml: message.xml.as_ref().map_or("", Secret::expose),
    };

    let field = if draft.xml.is_empty() { "text" } else { "xml" };
    let composed = draft.compose(attempt, streams.limits.framer);
    let mut stanza = composed.map_err(|error| invalid(field, error))?;

    // Clients trust a carbon or a delay from a bare JID, from which no client can send.
    if !draft.xml.is_empty() {
        stanza.remove_forgeries(|domain| router.is_local(domain));
    }
    Ok(stanza)
}

pub(super) async fn propose_message(
    state: &Writer,
    streams: &StreamContext,
    stanza: &Stanza,
    command: Command,
) -> Result<(), AdminError> {
    // Without a quorum, the commands of callers who retry would pile up.
    if *streams.stream_gate.borrow() == StreamGate::Shut {
        return Err(errors::no_quorum());
    }
    let mut reservation =
        pace_author(streams, stanza).map_err(|wait| errors::slow_readers(stanza.kind, wait))?;
    reservation.wait().await;

    match state.propose(&command.into()).await {
        Err(Failed(error)) if error.code == ErrorCode::Timeout => Err(errors::unknown_outcome()),
        Err(Refused(ConfigureError::Unknown)) => Err(AdminError::new(
            ErrorCode::Unauthorized,
            "the token was revoked",
        )),
        other => Ok(other?),
    }
}

pub(super) fn sender_of(application: &Application, from: Option<Jid>) -> Result<Jid, AdminError> {
    let name = &application.name;
    let own = application.user.as_ref();
    match from {
        None => own.cloned().ok_or_else(|| errors::no_user(name)),
        Some(from) if application.has(Scope::SendAs) || own == Some(&from) => Ok(from),
        Some(_) => Err(errors::not_own_user(name)),
    }
}

pub(super) fn new_attempt() -> Result<u64, AdminError> {
    sealing::random()
        .map(u64::from_le_bytes)
        .map_err(AdminError::internal)
}

fn key_of(message: &NewMessage, to: &Jid, application: Option<&Application>) -> Option<Key> {
    let key = message.key.as_deref()?;
    let fields = [
        key,
        to.as_str(),
        message.text.expose(),
        message.from.as_deref().unwrap_or_default(),
        message.nick.as_deref().unwrap_or_default(),
        message.xml.as_ref().map_or("", Secret::expose),
    ];

    Some(Key {
        caller: application.map(|it| it.name.clone()).unwrap_or_default(),
        hash: sending::hash(&[key]),
        request: sending::hash(&fields),
    })
}
