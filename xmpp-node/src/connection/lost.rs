//! The stream error for a peer whose session the router has taken from its stream.

use xmpp_core::error::{StreamCondition, StreamError};
use xmpp_core::modules::{accounts, erasure};
use xmpp_core::router::{Bridge, Router, SessionId, User};

use super::bound::Bound;

/// Why a stream has lost the session that it had bound.
pub(super) fn why_lost(router: &Router, bound: &Bound) -> StreamError {
    let error = StreamError::new(condition(router, bound));
    if error.condition != StreamCondition::NotAuthorized {
        return error;
    }

    // The condition alone suggests a wrong password.
    let user = bound.name.entity();
    let is_deleted = user.is_some_and(|it| erasure::is_pending(router, it));
    error.with_text(match router.user(bound.name.bare_str()) {
        Some(_) if is_deleted => {
            "This account was disabled and will be erased. An administrator can undo that"
        }
        Some(_) => "This account was disabled. Ask your administrator",
        None => "This account was renamed or removed. Ask your administrator for its new address",
    })
}

fn condition(router: &Router, bound: &Bound) -> StreamCondition {
    let name = bound.name.bare_str();
    match router.session(bound.session) {
        // A temporary user has gone with its session. The client can come back as another one.
        None if bound.temporary => StreamCondition::SystemShutdown,
        // Another client has changed the password (RFC 6120, 4.9.3.16). A session can outlive its
        // generation, and be replaced later.
        None if router.user(name).map(User::generation) > bound.generation
            && !is_disabled(router, name)
            && !bound
                .name
                .resource()
                .is_some_and(|it| is_taken(router, name, it)) =>
        {
            StreamCondition::Reset
        }
        _ => why_ended(router, name, bound.name.resource(), bound.session),
    }
}

/// Why a stream has lost its session. `name` is a bridge's domain, or a user's bare address.
pub(super) fn why_ended(
    router: &Router,
    name: &str,
    resource: Option<&str>,
    session: SessionId,
) -> StreamCondition {
    match name.split_once('@') {
        None if router.bridge(name).is_none() => return StreamCondition::HostGone,
        Some(_) if router.user(name).is_none() || is_disabled(router, name) => {
            return StreamCondition::NotAuthorized;
        }
        None | Some(_) => {}
    }

    match router.session(session) {
        // This node was declared down, or an older request of the peer came late. The peer can
        // resume the session.
        Some(session) if session.attached.is_none() => StreamCondition::SystemShutdown,
        // The node was declared down, or the session expired. Its stanzas went to the other
        // connections of the bridge.
        None if router.bridge(name).is_some_and(Bridge::is_shared) => {
            StreamCondition::SystemShutdown
        }
        // A client without XEP-0198 loses its session when its node is declared down. No other
        // client has its resource.
        None if resource.is_some_and(|resource| !is_taken(router, name, resource)) => {
            StreamCondition::SystemShutdown
        }
        _ => StreamCondition::Conflict,
    }
}

fn is_disabled(router: &Router, name: &str) -> bool {
    accounts::account(router, name).is_some_and(|it| it.disabled.is_some())
}

fn is_taken(router: &Router, name: &str, resource: &str) -> bool {
    router
        .user(name)
        .is_some_and(|user| user.sessions.contains_key(resource))
}
