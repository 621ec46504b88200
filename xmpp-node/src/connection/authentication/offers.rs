//! Which hash functions of SCRAM a client is offered where imported users have keys for only one.
//!
//! Clients take the strongest mechanism and try no other, so a domain offers only what all its
//! users have. They also refuse a weaker one than they used before, so a client that says who it is
//! gets the offer of that user.

use xmpp_core::jid::Jid;
use xmpp_core::modules::accounts;
use xmpp_core::router::Router;
use xmpp_core::scram::Hash;

use super::credentials::derived;
use crate::connection::StreamContext;

/// The hash function that is not offered to a client whose stream header has this `from`.
pub(super) fn missing_hash(
    context: &StreamContext,
    router: &Router,
    domain: &str,
    from: Option<&str>,
) -> Option<Hash> {
    let mut lacking = Hash::ALL
        .into_iter()
        .filter(|hash| accounts::lacking(router, domain, *hash) > 0)
        .peekable();
    // If both are lacking, SHA-1 stays, which every client has.
    let of_domain = *lacking.peek()?;

    let from = from.and_then(|it| Jid::parse(it).ok());
    let Some(user) = from.filter(|it| it.local().is_some() && it.domain() == domain) else {
        return Some(of_domain);
    };
    if let Some(account) = accounts::account(router, user.bare_str()) {
        return account.missing_hash;
    }

    // A name that does not exist gets one of the offers that users get, always the same.
    let random = derived(context, &format!("mechanisms of {}", user.bare_str()));
    lacking.find(|hash| {
        random
            .as_ref()
            .first()
            .is_some_and(|bits| bits >> *hash as u8 & 1 == 1)
    })
}
