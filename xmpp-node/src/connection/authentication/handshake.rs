//! Checks the handshake of a component (XEP-0114, 3): whether it knows a secret of the bridge that
//! it names.
//!
//! The check takes as long for a bridge with two secrets, for one with one, and for a name that no
//! bridge has. It always opens and compares as many secrets as a bridge may have, with dummies in
//! place of missing ones.

use std::time::Duration;

use rustls::pki_types::CertificateDer;
use secrecy::ExposeSecret as _;
use tokio::time::Instant;
use xmpp_base::runtime::admission::Source;
use xmpp_base::security::sealing::SealingKey;
use xmpp_base::security::tls::is_valid_for;
use xmpp_core::handshake;
use xmpp_core::router::SealedSecret;
use xmpp_node_api::status::RefusalReason;
use xmpp_observability::metrics::Outcome;

use crate::connection::StreamContext;

/// Secrets that a bridge may have at once.
const MAX_SECRETS: usize = 2;
/// In place of a missing secret: nonce, 32 characters, tag. It opens under no key.
const DUMMY_SEALED: [u8; 60] = [0; 60];
/// Compared in place of a missing secret. It is as long as the secrets that the server makes.
const DUMMY: &[u8; 32] = b"here is no such bridge or secret";

/// The result of a check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Proof {
    /// The component knows the secret of this generation.
    Right(u32),
    /// The component knows no secret.
    Wrong,
    /// The component knows a secret, but has no certificate that is valid for the bridge.
    Uncertified,
    /// Too many attempts before failed, so nothing was compared. The next attempt may come after
    /// this time.
    Throttled(Duration),
}

/// A handshake to check.
#[derive(Debug)]
pub(super) struct Handshake<'a> {
    /// The component's address.
    pub(super) source: Source,
    /// Id of its stream.
    pub(super) stream: &'a str,
    /// The certificate that it showed, verified.
    pub(super) certificate: Option<&'a CertificateDer<'static>>,
    /// The bridge's domain, as the component gave it.
    pub(super) domain: &'a str,
    /// The digest that it sent.
    pub(super) presented: &'a str,
}

impl Handshake<'_> {
    /// Whether the certificate is valid for the bridge, or none is required.
    fn is_certified(&self, context: &StreamContext) -> bool {
        let valid = |certificate| is_valid_for(certificate, self.domain);
        !context.certified_bridges || self.certificate.is_some_and(valid)
    }

    /// Checks the handshake. `None`: this node knows no such secret, but its state may be older
    /// than the secret. The caller then waits for the state to catch up, and checks again with
    /// `caught_up` set.
    ///
    /// The first check already counts as a failure: else many attempts could be made at once, while
    /// all of them wait. The second check takes the failure back if the secret is right.
    pub(super) fn check(&self, context: &StreamContext, caught_up: bool) -> Option<Proof> {
        check(context, self, caught_up)
    }
}

fn check(context: &StreamContext, handshake: &Handshake<'_>, caught_up: bool) -> Option<Proof> {
    let Handshake { source, domain, .. } = *handshake;
    // One lock from the check to the count, or each thread would allow a further guess.
    let mut throttle = context.throttle.lock();
    let now = Instant::now();
    let allowed = if caught_up {
        Ok(())
    } else {
        throttle.check(source, domain, now)
    };
    let proof = match allowed.map(|()| compare(context, handshake)) {
        Ok(Some(generation)) if handshake.is_certified(context) => {
            throttle.proved(source, domain, now);
            Proof::Right(generation)
        }
        Ok(Some(_)) => {
            if !caught_up {
                throttle.failed(source, domain, now);
            }
            Proof::Uncertified
        }
        Ok(None) if !caught_up => {
            throttle.failed(source, domain, now);
            return None;
        }
        Ok(None) => Proof::Wrong,
        Err(wait) => Proof::Throttled(wait),
    };
    drop(throttle);

    // The peer gets the same answer for all reasons. Administrators see the reason in the status.
    let known = || context.applied.router().bridge(domain).is_some();
    let reason = match proof {
        Proof::Right(_) => None,
        _ if !known() => Some(RefusalReason::UnknownBridge),
        Proof::Wrong => Some(RefusalReason::WrongSecret),
        Proof::Uncertified => Some(RefusalReason::WrongCertificate),
        Proof::Throttled(_) => Some(RefusalReason::TooManyFailures),
    };
    if let Some(reason) = reason {
        context.refusals.refused(domain, reason, source);
    }

    context.metrics.handshake(match proof {
        Proof::Right(_) => Outcome::Proved,
        Proof::Wrong | Proof::Uncertified => Outcome::Failed,
        Proof::Throttled(_) => Outcome::Throttled,
    });
    Some(proof)
}

fn compare(context: &StreamContext, handshake: &Handshake<'_>) -> Option<u32> {
    let Handshake {
        stream,
        domain,
        presented,
        ..
    } = *handshake;
    let sealing = context.sealing.load();
    let key = sealing.as_deref();
    let secrets = context
        .applied
        .router()
        .bridge(domain)
        .map(|bridge| bridge.secrets.clone())
        .unwrap_or_default();

    let mut found = None;
    for at in 0..MAX_SECRETS.max(secrets.len()) {
        let secret = secrets.get(at);
        if matches(key, stream, domain, secret, presented) {
            found = secret.map(|secret| secret.generation);
        }
    }
    found
}

fn matches(
    key: Option<&SealingKey>,
    stream: &str,
    domain: &str,
    secret: Option<&SealedSecret>,
    presented: &str,
) -> bool {
    let sealed = secret.map_or(&DUMMY_SEALED[..], |secret| &secret.sealed);
    let opened = key.and_then(|key| key.open(domain, sealed).ok());
    let known = opened.is_some();
    let text = opened
        .as_ref()
        .map_or(&DUMMY[..], |opened| opened.expose_secret());
    // The comparison is made first, whether it can count or not, so that it always takes the same
    // time.
    handshake::verify(stream, text, presented) & known
}
