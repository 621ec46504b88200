//! Subscription requests from and to other servers.
//!
//! Bounds: of the [`MAX_STRANGERS`](super::items::MAX_STRANGERS) requests that wait for a user,
//! [`MAX_REQUESTS_PER_DOMAIN`] may come from one remote domain with its subdomains, and
//! [`MAX_REMOTE_REQUESTS`] from all of them. They leave a quarter of the budget to local users.
//! These bounds do not apply to a JID that the user has written to.

use super::items::{Contact, Roster, Subscription};
use super::{THIS, contacts, subscriptions};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::modules::{blocking, federation};
use crate::router::{Effects, Level, Party, Router};
use crate::stanza::RoutedStanza;

const MAX_REQUESTS_PER_DOMAIN: usize = 25;
const MAX_REMOTE_REQUESTS: usize = 200;
const TOO_MANY: &str = "The recipient has too many pending subscription requests";

/// Whether a bare JID is at another server.
pub(super) fn is_remote(router: &Router, jid: &str) -> bool {
    router.is_remote(domain_of(jid))
}

/// Whether an administrator has blocked the domain of a bare JID.
pub(super) fn is_blocked(router: &Router, jid: &str) -> bool {
    is_remote(router, jid) && federation::is_blocked(router, domain_of(jid))
}

/// Checks that the request of a remote JID may wait for a user. The error is a text for that JID.
pub(super) fn admit_request(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    from: &str,
) -> Result<(), &'static str> {
    let roster = cx.user_state(THIS, user);
    if roster.is_none_or(|it| it.flags(from).is_some()) || matches!(cx.payer(), Party::Contact(_)) {
        return Ok(());
    }

    let is_current = cx.level() >= Level::REMOTE_CONTACT_SHARES;
    let refusal = |text| Err(if is_current { text } else { TOO_MANY });
    let budget = cx.budget(THIS);
    if budget.used > budget.limit / 4 * 3 {
        return refusal("The share of other servers in the budget `roster` is used up");
    }

    let own = federation::registered_domain(domain_of(from));
    let is_of_domain = |router: &Router, jid: &str| {
        is_remote(router, jid) && federation::registered_domain(domain_of(jid)) == own
    };
    let waiting = remote_requests(cx, user);
    if waiting.iter().filter(|it| is_of_domain(cx, it)).count() >= MAX_REQUESTS_PER_DOMAIN {
        return match drop_hidden(cx, user, is_of_domain) {
            true => Ok(()),
            false => {
                refusal("The recipient has too many pending subscription requests from your server")
            }
        };
    }

    if waiting.len() < MAX_REMOTE_REQUESTS || drop_hidden(cx, user, is_remote) {
        return Ok(());
    }
    // Earlier levels replace only a request from a blocked domain.
    let Some(blocked) = waiting.iter().find(|it| is_blocked(cx, it)) else {
        return refusal(
            "The recipient has too many pending subscription requests from other servers",
        );
    };
    drop_request(cx, user, blocked);
    Ok(())
}

/// The remote JIDs that are not in the list of a user, and have only sent a request.
pub(in crate::modules) fn remote_requests(router: &Router, user: BareJid<'_>) -> Vec<String> {
    let remote = requests(router, user).filter(|it| is_remote(router, it));
    remote.map(str::to_owned).collect()
}

/// Removes one of the chosen requests that a block hides, and returns whether there was any. Such a
/// request stays until its place is needed, so that it reappears if the block was a mistake.
pub(super) fn drop_hidden(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    is_chosen: impl Fn(&Router, &str) -> bool,
) -> bool {
    if cx.level() < Level::REMOTE_CONTACT_SHARES {
        return false;
    }

    let is_hidden =
        |jid: &str| blocking::has_blocked(cx, user.as_str(), jid) || is_blocked(cx, jid);
    let hidden = requests(cx, user).find(|it| is_chosen(cx, it) && is_hidden(it));
    let Some(hidden) = hidden.map(str::to_owned) else {
        return false;
    };
    drop_request(cx, user, &hidden);
    true
}

/// Forgets the request of a JID that is not in the list of a user, without an answer.
pub(in crate::modules) fn drop_request(cx: &mut Effects<'_>, user: BareJid<'_>, from: &str) {
    cx.change_user(THIS, user, |it| it.put(from, Contact::default()));
}

fn requests<'a>(router: &'a Router, user: BareJid<'_>) -> impl Iterator<Item = &'a str> + use<'a> {
    let all = router
        .user_state(THIS, user)
        .into_iter()
        .flat_map(Roster::all_flags);
    all.filter(|(_, it)| !it.listed).map(|(jid, _)| jid)
}

/// Sends the user's unanswered requests to other servers again, since a request or its answer may
/// have been lost (RFC 6121, 3.1.2).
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

/// Tells the clients of a user that a subscription request has not reached its server. It stays
/// pending.
pub(super) fn report_failure(cx: &mut Effects<'_>, request: &RoutedStanza, error: &RoutedStanza) {
    let from = request.from().unwrap_or_default();
    if Subscription::of(request) == Some(Subscription::Subscribe)
        && let Some(user) = cx.local_user(&from)
    {
        subscriptions::show(cx, user, error);
    }
}

/// Checks that a user may send a subscription stanza to a remote JID. Ending a subscription is
/// always possible.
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
