//! Clients that log in without a secret (ANONYMOUS).

use aws_lc_rs::hmac;
use tokio::time::Instant;
use xmpp_base::runtime::admission::Source;

use super::{Done, Pending, QUEUE_TIMEOUT};
use crate::auth::jwt::TokenError;
use crate::connection::{Connection, StreamContext};

impl Connection {
    /// Checks the client's token. A worker checks the signature, and the client's time to
    /// authenticate stands still meanwhile.
    pub(in crate::connection) fn check_token(&mut self) {
        let tokens = self.host.tokens.clone();
        let token = self.token.clone();
        let requester = self.requester.clone();
        let left = self.negotiate_by.saturating_duration_since(Instant::now());
        self.negotiate_by = Instant::now() + QUEUE_TIMEOUT;

        self.pending = Pending::new(async move {
            let claims = match tokens.zip(token) {
                Some((tokens, token)) => tokens.fetch_and_check(&token, &requester).await,
                None => Some(Err(TokenError::Missing)),
            };
            claims.map_or(Done::KeyUnavailable, |claims| Done::Token {
                claims: claims.map(Box::new),
                left,
            })
        });
    }
}

/// Stands for an address in the replicated state. It is the same at all nodes, which have one
/// sealing key, and does not reveal the address to others.
pub(in crate::connection) fn origin(context: &StreamContext, source: Source) -> u64 {
    let key = context.sealing.load();
    let secret = key.as_ref().map_or(&[][..], |key| key.expose());
    let key = hmac::Key::new(hmac::HMAC_SHA256, secret);
    let tag = hmac::sign(&key, format!("temporary users from {source}").as_bytes());
    let first = tag.as_ref().iter().take(8);
    first.fold(0, |number, byte| number << 8 | u64::from(*byte))
}
