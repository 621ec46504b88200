//! The credentials with which a client's user is authenticated.
//!
//! A user that does not exist has credentials, too. They are always the same for a name, on every node, so neither the
//! answers nor their time show whether a user exists. Failures count like those of bridges, see [`crate::throttle`], by
//! the user's bare address.

use std::sync::PoisonError;
use std::time::Duration;

use ring::hmac;
use secrecy::ExposeSecret as _;
use tokio::time::Instant;
use tracing::info;
use xmpp_core::modules::jitsi;
use xmpp_core::scram::Credentials;
use xmpp_core::stream::FoundUser;
use xmpp_node_api::status::ClientRefusalCause;
use xmpp_node_api::time::Timestamp;

use crate::admission::Source;
use crate::connection::StreamContext;
use crate::metrics::Outcome;

/// The credentials of a user.
///
/// # Errors
/// How long to wait, after too many failures.
pub(super) fn find(
    context: &StreamContext,
    source: Source,
    user: &str,
) -> Result<FoundUser, Duration> {
    let address = address(context, user);
    let throttle = context
        .throttle
        .lock()
        .unwrap_or_else(PoisonError::into_inner);
    let allowed = throttle.check(source, &address, Instant::now());
    drop(throttle);
    allowed.inspect_err(|_| context.metrics.handshake(Outcome::Throttled))?;
    let key = context.sealing.load();
    let secret = key.as_ref().map_or(&[][..], |key| key.expose());
    // Clients see the salts that are derived from this, so it is not the sealing key itself.
    let secret = hmac::sign(
        &hmac::Key::new(hmac::HMAC_SHA256, secret),
        b"salts of users who do not exist",
    );
    let decoy = Credentials::decoy(secret.as_ref(), user);
    let sealed = context
        .applied
        .router()
        .user(user)
        .map(|found| found.credentials.clone());
    let known = sealed.and_then(|sealed| {
        let opened = key.as_ref()?.open(&address, &sealed.sealed).ok()?;
        let credentials = Credentials::decode(opened.expose_secret())?;
        Some((credentials, sealed.generation))
    });
    Ok(match known {
        Some((credentials, generation)) => FoundUser {
            credentials,
            generation: Some(generation),
        },
        None => FoundUser {
            credentials: decoy,
            generation: None,
        },
    })
}

/// Counts an attempt.
///
/// # Errors
/// How long to wait: other attempts have failed since this one began, so its outcome must not be told. Otherwise an
/// attacker could try as many passwords at once as there are connections.
pub(super) fn count_attempt(
    context: &StreamContext,
    source: Source,
    user: &str,
    mechanism: &str,
    succeeded: bool,
) -> Result<(), Duration> {
    let address = address(context, user);
    let now = Instant::now();
    let mut throttle = context
        .throttle
        .lock()
        .unwrap_or_else(PoisonError::into_inner);
    let outcome = throttle.check(source, &address, now).map(|()| {
        if succeeded {
            throttle.proved(source, &address, now);
            Outcome::Proved
        } else {
            throttle.failed(source, &address, now);
            Outcome::Failed
        }
    });
    drop(throttle);
    if outcome == Ok(Outcome::Failed)
        && jitsi::site(&context.applied.router()).is_some_and(|it| it.accounts.contains(&address))
    {
        context.refuse(
            ClientRefusalCause::JitsiPassword,
            source,
            &format!("its password for {address} is wrong"),
        );
    }
    if outcome == Ok(Outcome::Proved) {
        info!(user, mechanism, from = %source, "authenticated");
    } else if outcome == Ok(Outcome::Failed)
        && let Some(untold) = context.refusals.may_tell(Timestamp::now())
    {
        info!(
            user,
            mechanism,
            ?source,
            untold,
            "wrong password, or no such user"
        );
    }
    context
        .metrics
        .handshake(outcome.unwrap_or(Outcome::Throttled));
    outcome.map(drop)
}

fn address(context: &StreamContext, user: &str) -> String {
    crate::domains::address(user, &context.server.domain)
}
