//! Which pairs of domains may exchange stanzas. `apply` and the nodes call the same functions.

use std::collections::BTreeSet;

use super::{Mode, Policy, THIS, settings};
use crate::error::StanzaCondition;
use crate::module::{Fact, Module};
use crate::router::{Router, first};

/// The labels under which many countries register domains, as in `co.uk`.
const PUBLIC_LABELS: [&str; 10] = [
    "ac", "co", "com", "edu", "go", "gov", "ne", "net", "or", "org",
];

/// What a pair of domains may exchange.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    /// Nothing.
    Closed,
    /// Only IQ requests to the remote domain itself, and their answers.
    Push,
    /// All stanzas.
    Full,
}

/// The error for a stanza that may not leave, and its text.
pub(crate) type Denial = (StanzaCondition, Option<&'static str>);

/// Whether any domain federates.
pub fn is_enabled(router: &Router) -> bool {
    settings(router).is_enabled()
}

/// The policy that a local domain, room service or bridge follows; `None` if it does not federate.
pub fn policy<'a>(router: &'a Router, local: &str) -> Option<&'a Policy> {
    let settings = settings(router);
    if let Some(own) = settings.domains.get(local) {
        return (own.mode != Mode::Off).then_some(own);
    }
    let is_named = settings.bridges.contains(local)
        || settings.services.contains(local) && can_be_opened(router, local);
    let above = is_named.then(|| settings.domains.get(router.domain_above(local)))?;
    above.filter(|it| matches!(it.mode, Mode::List | Mode::Open))
}

/// The local domains, room services and bridges that federate.
pub fn local_domains(router: &Router) -> Vec<&str> {
    let settings = settings(router);
    let named = settings.services.iter().chain(&settings.bridges);
    let all = settings.domains.keys().chain(named).map(String::as_str);
    all.filter(|it| policy(router, it).is_some()).collect()
}

/// What a pair may exchange.
pub fn access(router: &Router, local: &str, remote: &str) -> Access {
    let Some(policy) = policy(router, local) else {
        return Access::Closed;
    };
    if remote.is_empty() || router.is_domain_taken(remote) || is_blocked(router, remote) {
        return Access::Closed;
    }
    match policy.mode {
        Mode::Open => Access::Full,
        Mode::List if covers(&policy.allowed, remote) => Access::Full,
        Mode::List if policy.push && router.is_local(local) => Access::Push,
        Mode::Push => Access::Push,
        Mode::List | Mode::Off => Access::Closed,
    }
}

/// Whether a room service may still tell the occupants at a remote domain that they have left.
/// Nothing else passes. Either the pair was just closed, or the service was, and the domain above
/// it still federates with that server.
pub fn is_closing(router: &Router, local: &str, remote: &str) -> bool {
    let state = router.state(THIS);
    let pairs = state.closing_pairs.get(local);
    pairs.is_some_and(|it| it.contains_key(remote)) && !router.is_domain_taken(remote)
        || state.closing.contains_key(local)
            && access(router, router.domain_above(local), remote) == Access::Full
}

/// The error and its text for an ordinary stanza of a pair; `None` if the pair has
/// [`Access::Full`].
pub fn refusal(
    router: &Router,
    local: &str,
    remote: &str,
) -> Option<(StanzaCondition, Option<&'static str>)> {
    if access(router, local, remote) == Access::Full {
        return None;
    }
    let text = match policy(router, local).filter(|_| !router.is_domain_taken(remote)) {
        None => return Some((StanzaCondition::RemoteServerNotFound, None)),
        Some(_) if is_blocked(router, remote) => "The administrator has blocked this domain",
        Some(it) if it.mode == Mode::Push => {
            "This server contacts other servers only for push notifications"
        }
        Some(_) => "This domain is not on the allow list of this server",
    };
    Some((StanzaCondition::NotAllowed, Some(text)))
}

/// Whether a remote domain, or a domain above it, is blocked.
pub fn is_blocked(router: &Router, remote: &str) -> bool {
    covers(&settings(router).blocked, remote)
}

/// Whether a remote domain is on the allow list that a local domain follows.
pub(crate) fn is_listed(router: &Router, local: &str, remote: &str) -> bool {
    policy(router, local).is_some_and(|it| covers(&it.allowed, remote))
}

/// The name under which a remote domain is charged in shares, such as `*.example.org`.
pub fn party_name(remote: &str) -> String {
    ["*.", registered_domain(remote)].concat()
}

/// The part of a domain that somebody had to register. Subdomains cost nothing, so shares count by
/// this part.
///
/// The Public Suffix List would be more exact, but all members must get the same result in every
/// release.
pub(crate) fn registered_domain(domain: &str) -> &str {
    let mut labels = domain.rsplit('.');
    let is_country = labels.next().is_some_and(|it| it.len() == 2);
    let is_public = is_country && labels.next().is_some_and(|it| PUBLIC_LABELS.contains(&it));
    let dot = domain.rmatch_indices('.').nth(1 + usize::from(is_public));
    dot.map_or(domain, |(at, _)| &domain[at + 1..])
}

/// Whether this is the domain of a service that other servers could use.
pub(super) fn can_be_opened(router: &Router, name: &str) -> bool {
    is_room_service(router, name) || router.holds(Fact::Pubsub(name))
}

/// Whether this is the domain of a room service that can be opened. Those of conferences and of
/// tenants cannot.
pub(super) fn is_room_service(router: &Router, name: &str) -> bool {
    first!(router, M => M::service_of(router, name)) == Some(name)
        && !router.holds(Fact::Conferences(name))
}

fn covers(list: &BTreeSet<String>, domain: &str) -> bool {
    let mut above = domain.match_indices('.').map(|(at, _)| &domain[at + 1..]);
    !list.is_empty() && (list.contains(domain) || above.any(|it| list.contains(it)))
}
