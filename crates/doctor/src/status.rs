//! Findings from the status of a single node.

mod acme;
mod approvals;
pub mod apps;
mod backups;
mod bridges;
mod capacity;
mod clients;
mod clocks;
pub(crate) mod directory;
mod disk;
mod distance;
pub(crate) mod divergence;
mod domains;
mod erasures;
mod hooks;
mod jitsi;
mod latency;
mod overridden;
mod readiness;
mod size;
mod store;
mod store_check;
mod takeover;
mod webhooks;

use xmpp_node_api::shell::word;
use xmpp_node_api::status::{LinkCause, NodeStatus, PeerStatus};
use xmpp_node_api::time::Timestamp;
use xmpp_node_api::wire_text;

pub use self::store_check::check_text;
use crate::code::Code;
use crate::finding::{Finding, Severity, node_object};
use crate::fix::Fix;
use crate::lifetime::Lifetime;
use crate::steps::{PLAN, replace_volume, rescue_pod};

/// The findings of one node, the worst first.
pub fn findings(status: &NodeStatus, now: Timestamp) -> Vec<Finding> {
    let mut found: Vec<Finding> = quorum(status).into_iter().collect();
    found.extend(readiness::findings(status));
    found.extend(ledger(status));
    found.extend(divergence::findings(status));
    found.extend(unreachable(status));
    found.extend(bridges::findings(status, now));
    found.extend(backups::finding(status, now));
    found.extend(capacity::findings(status));
    found.extend(size::finding(status));
    found.extend(clients::findings(status));
    found.extend(domains::keys(status));
    found.extend(domains::certificates(status));
    found.extend(acme::findings(status, now));
    found.extend(apps::unshared_certificate(status));
    found.extend(apps::push_findings(status));
    found.extend(directory::findings(status));
    found.extend(erasures::finding(status));
    found.extend(takeover::finding(status));
    found.extend(approvals::findings(status));
    found.extend(webhooks::findings(status, now));
    found.extend(hooks::findings(status, now));
    let federation = status.federation.iter();
    found.extend(federation.flat_map(|it| crate::federation::findings(&status.name, it, now)));
    found.extend(jitsi::findings(status));
    found.extend(overridden::findings(status));
    found.extend(latency::findings(status));
    found.extend(disk::findings(status));
    found.extend(store::findings(status));
    found.extend(store_check::findings(status));
    found.extend(clocks::findings(status));
    found.extend(distance::findings(status));
    found.extend(expiry(status, now));
    found.sort_by_key(|finding| finding.severity);
    found
}

/// The rows about the check of the store, clocks and slow members, for `xmpp status` and the status
/// page. [`xmpp_admin::text`] cannot have them, because it must compile without these fields.
pub fn rows(status: &NodeStatus) -> Vec<(&'static str, String)> {
    let check = status.store.as_ref().and_then(|it| it.check);
    let check = check.map(|it| ("Store check", check_text(&it)));
    let members = clocks::rows(status).chain(latency::rows(status));
    check.into_iter().chain(members).collect()
}

fn quorum(status: &NodeStatus) -> Option<Finding> {
    let seen = status.votes_seen;
    let needed = status.votes_needed;
    status.quorum_lost_since().map(|since| {
        let away = status.peers.iter().filter(|peer| !peer.reachable);
        let fix = Fix::new("fix each unreachable member; this member keeps its state and queues");
        let fix = away
            .clone()
            .map(|peer| reached_again(peer, status))
            .fold(fix, Fix::below)
            .below(Fix::either(
                "if the members' addresses have changed, run `xmpp cluster reach <address>`; if \
                 their disks are permanently lost, run `xmpp cluster recover`",
                format!(
                    "{PLAN}; if most volumes are permanently lost, accept the loss with the \
                     command in the condition Degraded of XmppCluster <cluster>"
                ),
            ));
        Finding {
            code: Code::QuorumLost.text().to_owned(),
            severity: Severity::Fault,
            what: format!(
                "the quorum is lost: {seen} of the {needed} required voters are reachable"
            ),
            object: format!(
                "cluster {}",
                status.cluster_id.as_deref().unwrap_or("without id")
            ),
            evidence: away
                .map(|peer| {
                    let since = peer.since.shown();
                    format!(
                        "{} ({}) has been unreachable since {since}{}",
                        peer.name,
                        peer.address,
                        reason(peer)
                    )
                })
                .collect(),
            fix,
            since: Some(since),
        }
    })
}

fn ledger(status: &NodeStatus) -> Option<Finding> {
    let ledger = &status.ledger;
    (ledger.unaccounted != 0).then(|| Finding {
        code: Code::Ledger.text().to_owned(),
        severity: Severity::Fault,
        what: format!(
            "{} accepted stanzas are unaccounted for, which is a bug in the server",
            ledger.unaccounted
        ),
        object: node_object(&status.name),
        evidence: vec![format!(
            "accepted {}, applied index {}",
            ledger.accepted, status.applied
        )],
        fix: Fix::new("report this as a bug, and attach the archive from ").and(Fix::either(
            "`xmpp support-bundle`",
            "`kubectl xmpp report <cluster>`",
        )),
        since: None,
    })
}

fn unreachable(status: &NodeStatus) -> impl Iterator<Item = Finding> {
    let lost = !status.has_quorum();
    let peers = status
        .peers
        .iter()
        .filter(move |peer| !lost && !peer.reachable);
    peers.map(|peer| Finding {
        code: Code::MemberUnreachable.text().to_owned(),
        severity: without_link(peer.leader),
        what: format!("{} is unreachable from {}", peer.name, status.name),
        object: node_object(&peer.name),
        evidence: vec![format!(
            "no connection with {} since {}{}",
            peer.address,
            peer.since.shown(),
            reason(peer)
        )],
        fix: reached_again(peer, status),
        since: Some(peer.since),
    })
}

/// How bad it is that a node does not reach a member. Its stanzas are accepted only if it reaches
/// the leader.
pub(crate) const fn without_link(to_the_leader: bool) -> Severity {
    match to_the_leader {
        true => Severity::Fault,
        false => Severity::Warning,
    }
}

/// Why a node does not reach a member, as the end of a line.
pub(crate) fn reason(peer: &PeerStatus) -> String {
    let failure = peer.failure.as_ref();
    failure.map_or_else(String::new, |failure| format!(": {}", failure.reason))
}

/// The fix for an unreachable member.
pub(crate) fn reached_again(peer: &PeerStatus, status: &NodeStatus) -> Fix {
    let to = &peer.name;
    let at = &peer.address;
    let from = &status.name;
    let cause = peer.failure.as_ref().map(|failure| failure.cause);
    match cause {
        None | Some(LinkCause::NoAnswer) => {
            let host = at.host();
            let port = at.port();
            let start = Fix::either(
                format!(
                    "start {to} (run `xmpp enable` on its host), or open TCP port {port} to {host}"
                ),
                format!(
                    "run `kubectl describe pod {to}` to find the cause, and check that no \
                     NetworkPolicy blocks TCP port {port} between the members",
                    to = word(to)
                ),
            );

            // Without a quorum no member can be removed.
            if !status.has_quorum() {
                return start;
            }

            start
                .then("to save that member's queued stanzas, run ")
                .and(Fix::either("`xmpp rescue <file>` on it", rescue_pod(to)))
                .then(Fix::either(
                    format!(
                        "if the member is permanently lost, run `xmpp cluster remove {to}`",
                        to = word(to)
                    ),
                    format!(
                        "if its volume is permanently lost, run {}",
                        replace_volume(to)
                    ),
                ))
        }
        Some(LinkCause::NoAddress) => Fix::either(
            format!(
                "add an A or AAAA record for {}, or an entry in /etc/hosts on {from}",
                at.host()
            ),
            format!(
                "check that the pod {to} exists (`kubectl describe pod {to}`), and that {from} can \
                 reach the DNS service of Kubernetes",
                to = word(to)
            ),
        ),
        Some(LinkCause::OtherNode) if !status.has_quorum() => Fix::new(format!(
            "{to} lost its data or was reset, and can rejoin only when there is a quorum: start \
             the other members that still have their data"
        )),
        Some(LinkCause::OtherNode) => {
            Fix::new("the member lost its data or was reset").then(Fix::either(
                format!("on {to}: xmpp cluster join {}", word(&status.address)),
                format!("the operator makes it rejoin: {PLAN}"),
            ))
        }
        Some(LinkCause::Certificate) => certified_again(peer, status),
        Some(LinkCause::Refused) => {
            Fix::new("fix the reported connection error").then(Fix::either(
                format!("`journalctl -u 'xmpp-node@*'` on {from} and {to} shows the details"),
                format!(
                    "`kubectl logs {from}` and `kubectl logs {to}` show the details",
                    from = word(from),
                    to = word(to)
                ),
            ))
        }
    }
}

/// The fix for a refused certificate, which names the trust bundle if the node has one.
fn certified_again(peer: &PeerStatus, status: &NodeStatus) -> Fix {
    let to = &peer.name;
    let from = &status.name;
    let failure = peer.failure.as_ref();
    let bundle = failure.and_then(|failure| failure.reason.rsplit_once(wire_text::NOT_IN_BUNDLE));
    let on_kubernetes = format!(
        "compare the clocks of the Kubernetes nodes of {from} and {to} (`date -u`), and check that \
         the operator is running, because it issues the members' certificates"
    );
    match bundle {
        Some((_, bundle)) => Fix::either(
            format!(
                "on {from}: append the certificate of {to} (its `peer.certificate` file) to \
                 {bundle}; then run `xmpp reload`"
            ),
            on_kubernetes,
        ),
        None => Fix::either(
            format!(
                "compare the clocks of {from} and {to} (`date -u`), and check that each trusts the \
                 other's certificate (`peer.ca` or `peer.trust` in node.toml); run `xmpp doctor` \
                 on {to} for details"
            ),
            on_kubernetes,
        ),
    }
}

pub(crate) fn expiry(status: &NodeStatus, now: Timestamp) -> impl Iterator<Item = Finding> {
    let known = [
        ("component", &status.certificate),
        ("peer", &status.peer_certificate),
    ];
    let own = known.into_iter().filter_map(move |(which, known)| {
        let lifetime = Lifetime::new(known.not_after, known.lifetime_seconds, now);
        let left = lifetime.left_ms;
        lifetime.ends_soon().then(|| Finding {
            code: Code::CertificateExpiry.text().to_owned(),
            severity: if left == 0 {
                Severity::Fault
            } else {
                Severity::Warning
            },
            what: match left {
                0 => format!("the {which} certificate has expired"),
                _ => format!("the {which} certificate expires in {}", lifetime.left()),
            },
            object: format!("file {}", known.certificate_file),
            evidence: vec![format!(
                "serial {}, valid until {}",
                known.serial,
                known.not_after.shown()
            )],
            fix: Fix::either(
                "put a renewed certificate into that file; the node loads it within ten seconds, \
                 or immediately after `xmpp reload`",
                "check that the operator is running, because it renews the certificates that it \
                 generated; with spec.tls.issuerRef, check the Certificate <cluster>; you must \
                 renew a certificate from spec.tls.secretRef yourself",
            ),
            since: (left == 0).then_some(known.not_after),
        })
    });
    own.chain(domains::expiry(status, now))
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::status::OUTDATED;
    use xmpp_node_api::testing::{NOW, sample};

    use super::*;

    #[test]
    fn a_member_with_an_old_copy_needs_the_others() {
        let mut status = sample(2);
        status.ready.ok = false;
        status.ready.reason = OUTDATED.to_owned();
        let found = findings(&status, NOW);
        let told = found.iter().find(|finding| finding.code == "not_ready");
        assert!(
            told.is_some_and(|told| told.what.ends_with("is an outdated copy")
                && told.fix.on_hosts.contains("running most recently"))
        );
    }
}
