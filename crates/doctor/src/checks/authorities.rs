//! Checks whether the certificates of all nodes come from one authority. Otherwise peers that
//! change nodes must trust several CAs.
//!
//! Only the end of each chain counts, since an authority may use several intermediates. Bridges and
//! clients are compared separately: only clients get the certificate of a domain, which may be from
//! a public CA.

use xmpp_net::chain::{CertificatePath, Roots};

use super::certificates::shown;
use super::clocks;
use crate::code::Code;
use crate::facts::{Certificate, Facts, Port, Service};
use crate::finding::{Finding, Severity};

pub(super) fn findings(facts: &Facts) -> Option<Finding> {
    let of_clients = [Service::Client, Service::ClientDirect, Service::Browser];
    among(facts, &[Service::Component]).or_else(|| among(facts, &of_clients))
}

fn among(facts: &Facts, services: &[Service]) -> Option<Finding> {
    let now = clocks::now(facts);
    let leaves = shown(facts)
        .filter(|(port, ..)| services.contains(&port.service))
        .filter(|(_, _, trust)| !matches!(trust, Some(Ok(()))))
        .filter_map(|(port, chain, _)| {
            let path = CertificatePath::best(chain, Roots::InChain, now)?;
            Some((port, chain.first()?, *path.certificates.last()?))
        })
        .filter(|(_, leaf, _)| !leaf.is_self_issued());
    let leaves: Vec<(&Port, &Certificate, &Certificate)> = leaves.collect();
    let (.., first) = leaves.first()?;
    if leaves.iter().all(|(.., last)| last.issuer == first.issuer) {
        return None;
    }
    let domain = facts.domain.as_deref().unwrap_or_default();
    let finding = Finding::new(
        Code::DifferentAuthorities,
        Severity::Warning,
        format!("domain {domain}"),
        "the nodes present certificates from different CAs, so a peer that trusts only one CA rejects some nodes",
    );
    let line = |(port, leaf, last): &(&Port, &Certificate, &Certificate)| {
        format!(
            "{}: {}, issued by {}",
            port.address,
            leaf.shown(),
            last.issuer
        )
    };
    Some(finding.with_evidence(leaves.iter().map(line)).with_fix(
        "issue all node certificates from one CA, or give every peer a bundle with all of these CAs",
    ))
}
