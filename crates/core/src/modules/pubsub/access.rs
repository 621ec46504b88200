//! Who may use a service, and who may read a node.

use super::{Affiliation, Node, NodeId, existing, node, serves, state};
use crate::error::StanzaCondition;
use crate::jid::Jid;
use crate::module::Fact;
use crate::modules::pep::PepError;
use crate::modules::pep::config::Access;
use crate::modules::pep::directory::bare;
use crate::modules::{blocking, erasure, federation, reach};
use crate::router::Router;

/// Refuses all requests while the domain of a service waits for its erasure. The kernel has applied
/// the federation policy, and `reach` the rules of closed domains.
pub(super) fn admit(router: &Router, service: &str) -> Result<(), PepError> {
    match erasure::is_suspended(router, router.domain_above(service)) {
        true => Err(PepError::new(StanzaCondition::ServiceUnavailable).temporary()),
        false => Ok(()),
    }
}

/// The node, if this JID may read it. A deferred answer asks again at its delivery.
pub(super) fn readable<'a>(
    router: &'a Router,
    id: NodeId<'_>,
    reader: &str,
) -> Result<&'a Node, PepError> {
    if reach::separates(router, id.service, reader) {
        return Err(StanzaCondition::PolicyViolation.into());
    }

    let node = existing(router, id)?;
    check(node, affiliation(router, node, reader))?;
    Ok(node)
}

pub(super) fn may_read(router: &Router, node: &Node, reader: &str) -> bool {
    check(node, affiliation(router, node, reader)).is_ok()
}

/// Whether a JID may read a node. Unlike [`readable`], it does not search for other spellings, so
/// it suits loops over all subscribers or nodes.
pub(super) fn admits(node: &Node, jid: &str) -> bool {
    check(node, node.affiliation(bare(jid))).is_ok()
}

/// Checks that somebody with this affiliation may read a node.
pub(super) fn check(node: &Node, affiliation: Option<Affiliation>) -> Result<(), PepError> {
    match affiliation {
        Some(Affiliation::Outcast) => Err(StanzaCondition::Forbidden.into()),
        None if node.config().access != Access::Open => {
            Err(PepError::new(StanzaCondition::NotAllowed).with("closed-node"))
        }
        _ => Ok(()),
    }
}

/// The affiliation of a bare or full JID. A ban also covers other spellings at another server.
pub(super) fn affiliation(router: &Router, node: &Node, jid: &str) -> Option<Affiliation> {
    node.affiliation(bare(jid)).or_else(|| {
        let is_same = blocking::remote_spellings(router, jid)?;
        node.affiliations()
            .any(|(other, it)| it == Affiliation::Outcast && is_same(other))
            .then_some(Affiliation::Outcast)
    })
}

/// Whether blocklists, closed domains and the federation policy let events pass to a JID. They end
/// no subscription, so that a mistake can be reverted.
pub(super) fn reaches(router: &Router, service: &str, jid: &str) -> bool {
    let domain = domain_of(jid);
    let is_allowed = match router.is_local(domain) {
        true => !blocking::has_blocked(router, jid, service),
        false => {
            router.bridge(domain).is_some()
                || federation::access(router, service, domain) == federation::Access::Full
        }
    };
    is_allowed && !reach::separates(router, service, jid)
}

/// Whether an owner may subscribe another JID. Events are messages that nobody has asked for then,
/// so the owner must be able to write to it, and it must not be at another server.
pub(super) fn may_enrol(router: &Router, owner: &Jid, other: &Jid) -> bool {
    let is_here = router.is_local(other.domain()) || router.bridge(other.domain()).is_some();
    owner.bare_str() == other.bare_str()
        || is_here
            && !router.is_remote(owner.domain())
            && !reach::separates(router, owner.as_str(), other.as_str())
            && !blocking::has_blocked(router, other.as_str(), owner.as_str())
}

#[inline]
pub(super) fn holds(router: &Router, fact: Fact<'_>) -> bool {
    match fact {
        Fact::Pubsub(domain) => serves(router, domain),
        Fact::Privileged(user) => state::naming(router, user.as_str()).iter().any(|key| {
            let found = node(router, NodeId::of(key));
            found.and_then(|it| it.affiliation(user.as_str())) > Some(Affiliation::Outcast)
        }),
        _ => false,
    }
}

pub(super) fn domain_of(jid: &str) -> &str {
    bare(jid).rsplit('@').next().unwrap_or_default()
}
