//! Finds the bridge to which a wrong secret belongs. Administrators often set several bridges up at
//! a time, and mix secrets up.
//!
//! The search begins after the peer was refused, and runs on a thread of its own, so neither the
//! answer nor its time tells the peer anything. If the secret were compared with those of all
//! bridges before the answer, the time would tell. Only people who may read the status see the
//! name.
//!
//! Bounds: one search at a time, and at least [`SEARCH_INTERVAL`] from one to the next. A search
//! opens the secrets of each bridge once.

use std::sync::Arc;
use std::time::Duration;

use secrecy::ExposeSecret as _;
use xmpp_base::runtime::admission::Source;
use xmpp_base::system::spawn_blocking;
use xmpp_core::handshake;

use crate::connection::StreamContext;

/// Time from the start of one search to the next. An attacker who fails all the time, from any
/// number of addresses, makes a node with 4096 bridges work for about a tenth of this time.
const SEARCH_INTERVAL: Duration = Duration::from_millis(100);

/// Starts to search for the bridge whose secret was presented for `domain`, unless another search
/// was started just before.
pub(super) fn search(
    context: &Arc<StreamContext>,
    source: Source,
    domain: &str,
    stream: &str,
    presented: &str,
) {
    if !context.refusals.may_search(SEARCH_INTERVAL) {
        return;
    }

    let context = Arc::clone(context);
    let domain = domain.to_owned();
    let stream = stream.to_owned();
    let presented = presented.to_owned();
    // Nobody waits for the search: its result goes into the table of refusals.
    drop(spawn_blocking(move || {
        let found = find(&context, &domain, &stream, &presented);
        context.refusals.searched(&domain, source, found);
    }));
}

/// The domain of the bridge that has this secret.
fn find(context: &StreamContext, domain: &str, stream: &str, presented: &str) -> Option<String> {
    let sealing = context.sealing.load_full()?;
    let others: Vec<_> = context
        .applied
        .router()
        .bridges()
        .filter(|(other, _)| *other != domain)
        .map(|(other, bridge)| (other.to_owned(), bridge.secrets.clone()))
        .collect();
    let has = |other: &str, sealed: &[u8]| {
        let opened = sealing.open(other, sealed);
        opened.is_ok_and(|secret| handshake::verify(stream, secret.expose_secret(), presented))
    };
    others.into_iter().find_map(|(other, secrets)| {
        let found = secrets.iter().any(|secret| has(&other, &secret.sealed));
        found.then_some(other)
    })
}
