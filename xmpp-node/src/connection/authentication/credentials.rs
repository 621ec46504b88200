//! The credentials with which a client's user is authenticated.
//!
//! A user that does not exist has credentials, too. They are always the same for a name, on every
//! node, so neither the answers nor their time show whether a user exists. Failures count like
//! those of bridges, see [`crate::auth::throttle`], by the user's bare address.

use std::time::Duration;

use aws_lc_rs::hmac;
use secrecy::ExposeSecret as _;
use tokio::time::Instant;
use tracing::info;
use xmpp_base::runtime::admission::Source;
use xmpp_base::system;
use xmpp_core::modules::accounts::{self, Account};
use xmpp_core::modules::jitsi;
use xmpp_core::scram::Credentials;
use xmpp_core::stream::{FoundUser, Input};
use xmpp_node_api::status::ClientRefusalCause;
use xmpp_observability::metrics::Outcome;

use crate::connection::StreamContext;

/// What is known of a user that may not exist.
pub(super) struct Found {
    /// The user's own credentials, if it has a password.
    pub(super) own: Option<Credentials>,
    pub(super) decoy: Credentials,
    /// `None` if there is no such user.
    pub(super) generation: Option<u32>,
    pub(super) account: Account,
}

impl Found {
    /// The answer for SCRAM and EXTERNAL.
    pub(super) fn into_input(self) -> Input {
        let found = Box::new(FoundUser {
            credentials: match self.own {
                Some(own) => own.completed(self.decoy),
                None => self.decoy,
            },
            generation: self.generation,
        });
        match self.account.disabled {
            Some(_) => Input::Disabled(found),
            None => Input::Credentials(found),
        }
    }
}

/// How an attempt to log in has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Attempt {
    Succeeded,
    Failed,
    /// The cause is already in the log, and is not a wrong password.
    TokenRefused,
}

/// Whether an address may try to log in as a user now.
///
/// # Errors
/// How long to wait, after too many failures.
pub(super) fn allowed(context: &StreamContext, source: Source, user: &str) -> Result<(), Duration> {
    let throttle = context.throttle.lock();
    let allowed = throttle.check(source, &address(context, user), Instant::now());
    drop(throttle);
    allowed.inspect_err(|_| context.metrics.handshake(Outcome::Throttled))
}

/// The credentials of a user.
///
/// # Errors
/// See [`allowed`].
pub(super) fn find(context: &StreamContext, source: Source, user: &str) -> Result<Found, Duration> {
    allowed(context, source, user)?;
    let address = address(context, user);
    let (sealed, account) = {
        let router = context.applied.router();
        let found = router.user(user).filter(|it| !it.is_temporary());
        (
            found.map(|it| it.credentials.clone()),
            accounts::account(&router, &address).cloned(),
        )
    };

    let own = sealed.as_ref().and_then(|sealed| {
        let opened = context
            .sealing
            .load()
            .as_ref()?
            .open(&address, &sealed.sealed)
            .ok()?;
        Credentials::decode(opened.expose_secret())
    });
    // A user with empty credentials has no password, but may have a certificate.
    let sealed = sealed.filter(|it| own.is_some() || it.sealed.is_empty());

    Ok(Found {
        own,
        decoy: Credentials::decoy(
            derived(context, "salts of users who do not exist").as_ref(),
            user,
        ),
        generation: sealed.map(|it| it.generation),
        account: account.unwrap_or_default(),
    })
}

/// A secret that all nodes have. Clients see what is made of it, so it is not the sealing key
/// itself.
pub(super) fn derived(context: &StreamContext, purpose: &str) -> hmac::Tag {
    let key = context.sealing.load();
    let secret = key.as_ref().map_or(&[][..], |key| key.expose());
    hmac::sign(
        &hmac::Key::new(hmac::HMAC_SHA256, secret),
        purpose.as_bytes(),
    )
}

/// Counts an attempt.
///
/// # Errors
/// How long to wait: other attempts have failed since this one began, so its outcome must not be
/// told. Otherwise an attacker could try as many passwords at once as there are connections.
pub(super) fn count_attempt(
    context: &StreamContext,
    source: Source,
    user: &str,
    mechanism: &str,
    attempt: Attempt,
) -> Result<(), Duration> {
    let address = address(context, user);
    let now = Instant::now();

    let mut throttle = context.throttle.lock();
    let outcome = throttle.check(source, &address, now).map(|()| {
        if attempt == Attempt::Succeeded {
            throttle.proved(source, &address, now);
            Outcome::Proved
        } else {
            // A token cannot be guessed. One without a name must not delay the other clients at its
            // address.
            if !address.starts_with('@') {
                throttle.failed(source, &address, now);
            }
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
            &format!("wrong password for {address}"),
        );
    }

    if outcome == Ok(Outcome::Proved) {
        info!(user, mechanism, from = %source, "authenticated");
    } else if outcome == Ok(Outcome::Failed)
        && attempt != Attempt::TokenRefused
        && let Some(untold) = context.refusals.may_tell(system::now())
    {
        // Any other name may be a password that was typed into the wrong field.
        let user = context.applied.router().user(user).map(|_| user);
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
    crate::auth::domains::address(user, &context.server.domain)
}
