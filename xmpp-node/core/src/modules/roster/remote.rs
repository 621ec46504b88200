//! Subscription requests from and to other servers.
//!
//! Bounds: of the [`STRANGERS`](super::items::STRANGERS) requests that wait for a user, [`OF_DOMAIN`] may come from one remote domain
//! with its subdomains, and [`OF_ALL`] from all of them. They leave a quarter of the budget to local users.

use super::items::{Contact, Subscription};
use super::{THIS, contacts, subscriptions};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::modules::{blocking, federation};
use crate::router::{Effects, Router};
use crate::stanza::RoutedStanza;

const OF_DOMAIN: usize = 25;
const OF_ALL: usize = 200;

/// Whether a bare JID is at another server.
pub(super) fn is_remote(router: &Router, jid: &str) -> bool {
    router.is_remote(domain_of(jid))
}

/// Whether an administrator has blocked the domain of a bare JID.
pub(super) fn is_blocked(router: &Router, jid: &str) -> bool {
    is_remote(router, jid) && federation::is_blocked(router, domain_of(jid))
}

/// Whether the request of a remote JID may wait for a user. If necessary, it replaces one from a blocked domain.
pub(super) fn admit_request(cx: &mut Effects<'_>, user: BareJid<'_>, from: &str) -> bool {
    let roster = cx.user_state(THIS, user);
    if roster.is_none_or(|it| it.flags(from).is_some()) {
        return true;
    }
    let waiting = contacts(cx, user, |jid, it| !it.listed && is_remote(cx, jid));
    let party = |jid: &str| federation::party_name(domain_of(jid));
    let own = party(from);
    let of_domain = waiting.iter().filter(|it| party(it) == own);
    let budget = cx.budget(THIS);
    if of_domain.count() >= OF_DOMAIN || budget.used > budget.limit / 4 * 3 {
        return false;
    }
    if waiting.len() >= OF_ALL {
        let Some(blocked) = waiting.iter().find(|it| is_blocked(cx, it)) else {
            return false;
        };
        cx.change_user(THIS, user, |it| it.put(blocked, Contact::default()));
    }
    true
}

/// Sends the user's unanswered requests to other servers again, since a request or its answer may have been lost (RFC 6121, 3.1.2).
pub(in crate::modules) fn repeat_requests(cx: &mut Effects<'_>, user: BareJid<'_>) {
    if !federation::is_enabled(cx) {
        return;
    }
    let unanswered = contacts(cx, user, |jid, it| {
        it.pending_out && is_remote(cx, jid) && !blocking::has_blocked(cx, user.as_str(), jid)
    });
    for contact in unanswered {
        subscriptions::send_for(cx, user, &contact, Subscription::Subscribe);
    }
}

/// Tells the clients of a user that a subscription request has not reached its server. It stays pending.
pub(super) fn report_failure(cx: &mut Effects<'_>, request: &RoutedStanza, error: &RoutedStanza) {
    let from = request.from().unwrap_or_default();
    if Subscription::of(request) == Some(Subscription::Subscribe)
        && let Some(user) = cx.local_user(&from)
    {
        subscriptions::show(cx, user, error);
    }
}

/// Checks that a user may send a subscription stanza to a remote JID. Ending a subscription is always possible.
pub(super) fn check_policy(
    router: &Router,
    user: BareJid<'_>,
    to: &str,
    what: Subscription,
) -> Result<(), (StanzaCondition, Option<&'static str>)> {
    let begins = matches!(what, Subscription::Subscribe | Subscription::Subscribed);
    let refusal = federation::refusal(router, user.domain(), domain_of(to));
    refusal.filter(|_| begins).map_or(Ok(()), Err)
}

fn domain_of(jid: &str) -> &str {
    jid.split_once('@').map_or(jid, |(_, domain)| domain)
}
