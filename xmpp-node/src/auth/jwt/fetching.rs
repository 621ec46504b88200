//! Checks a token whose key may have to be fetched first.

use std::sync::Arc;

use xmpp_base::runtime::workers::Requester;
use xmpp_base::system;
use xmpp_core::router::TokenClaims;

use super::remote::Cached;
use super::signed::Signed;
use super::{Source, TokenError, Tokens};

impl Tokens {
    /// Runs [`Self::check`] on a worker, with current keys if they come from a URL. `None` if
    /// their server cannot be asked for the token's key.
    pub(crate) async fn fetch_and_check(
        self: Arc<Self>,
        token: &str,
        requester: &Requester,
    ) -> Option<Result<TokenClaims, TokenError>> {
        let check = || {
            let tokens = Arc::clone(&self);
            let token = zeroize::Zeroizing::new(token.to_owned());
            requester.run(move || tokens.check(Some(&token), system::system_time()))
        };
        let (Source::Remote(remote), Ok(signed)) = (&self.keys, Signed::parse(token)) else {
            return Some(check().await);
        };

        let kid = signed.kid.as_deref();
        if !remote.prepare(kid).await {
            return None;
        }

        let used = remote.cached(kid);
        let checked = check().await;
        if !matches!(checked, Err(TokenError::Signature(_))) {
            return Some(checked);
        }

        // The server may have a new key under the same `kid`.
        remote.refresh(kid, Cached::Doubted).await;
        Some(match used.zip(remote.cached(kid)) {
            Some((old, new)) if !Arc::ptr_eq(&old, &new) => check().await,
            _ => checked,
        })
    }
}
