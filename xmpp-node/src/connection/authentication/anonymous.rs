//! Clients that log in without a secret (ANONYMOUS).

use std::sync::Arc;
use std::time::SystemTime;

use ring::hmac;
use xmpp_core::stream::Anonymous;

use crate::admission::Source;
use crate::connection::StreamContext;
use crate::jwt::Grant;
use crate::workers::Requester;

/// Whether a client may log in without a secret, and what it may do then. `token` is the one that it has shown.
pub(in crate::connection) fn judge(
    context: &StreamContext,
    token: Option<&str>,
) -> (Anonymous, Grant) {
    let configured = &context.server.anonymous;
    let tokens = context.tokens.as_ref();
    let Some(tokens) = tokens.filter(|_| *configured == Anonymous::Admitted) else {
        return (configured.clone(), Grant::default());
    };
    match tokens.check(token, SystemTime::now()) {
        Ok(grant) => (Anonymous::Admitted, grant),
        Err(error) => (Anonymous::Refused(error.to_string()), Grant::default()),
    }
}

/// Like [`judge`], but a worker checks the signature.
pub(crate) async fn judge_on_worker(
    context: &Arc<StreamContext>,
    token: Option<String>,
    requester: &Requester,
) -> (Anonymous, Grant) {
    let Some(token) = token.filter(|_| context.tokens.is_some()) else {
        return judge(context, None);
    };
    let context = Arc::clone(context);
    requester.run(move || judge(&context, Some(&token))).await
}

/// Stands for an address in the replicated state. It is the same at all nodes, which have one sealing key, and does not
/// reveal the address to others.
pub(in crate::connection) fn origin(context: &StreamContext, source: Source) -> u64 {
    let key = context.sealing.load();
    let secret = key.as_ref().map_or(&[][..], |key| key.expose());
    let key = hmac::Key::new(hmac::HMAC_SHA256, secret);
    let tag = hmac::sign(&key, format!("temporary users from {source}").as_bytes());
    let first = tag.as_ref().iter().take(8);
    first.fold(0, |number, byte| number << 8 | u64::from(*byte))
}
