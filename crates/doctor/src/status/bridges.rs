//! Findings about bridges that are refused, detached, silent or slow.
//!
//! A refusal is reported until the bridge registers at any node, and at most for [`RECENT_MS`]
//! after the last attempt.

use xmpp_node_api::shell::word;
use xmpp_node_api::status::{BridgeState, BridgeStatus, NodeStatus, RefusalReason, RefusalStatus};
use xmpp_node_api::time::Timestamp;

use crate::code::Code;
use crate::finding::{Finding, Severity};
use crate::fix::Fix;

/// Longer than any bridge waits between two attempts.
const RECENT_MS: u64 = 900_000;
/// Longer than a bridge needs to change nodes.
const AWAY_MS: u64 = 5_000;

pub(super) fn findings(status: &NodeStatus, now: Timestamp) -> impl Iterator<Item = Finding> {
    let recent = move |refusal: &RefusalStatus| {
        now.unix_ms().saturating_sub(refusal.at.unix_ms()) < RECENT_MS
    };
    let refused = status.bridges.iter().filter_map(move |bridge| {
        let refusal = bridge.refusal.as_ref().filter(|one| recent(one))?;
        Some(refused_bridge(&bridge.name, refusal))
    });
    // A bridge that has connected since may be the one that had the wrong name. If not, that one
    // tries again.
    let attached = status.bridges.iter().filter(|it| it.attached.is_some());
    let connected = attached.filter_map(|it| it.since).max();
    let strangers = status
        .strangers
        .iter()
        .filter(move |stranger| recent(&stranger.refusal) && Some(stranger.refusal.at) >= connected)
        .map(|stranger| refused_bridge(&stranger.name, &stranger.refusal));
    let states = status
        .bridges
        .iter()
        .filter(|bridge| status.knows_state_of(bridge))
        .flat_map(move |bridge| [detached(bridge, now), unconfirmed(bridge), behind(bridge)])
        .flatten();
    refused.chain(strangers).chain(states)
}

fn refused_bridge(name: &str, refusal: &RefusalStatus) -> Finding {
    let reveal = Fix::new("configure the bridge with the secret that ").and(Fix::either(
        format!("`xmpp callbridge list --reveal` shows for {name}"),
        format!(
            "`kubectl xmpp bridge secret <cluster> {name} --reveal` shows",
            name = word(name)
        ),
    ));
    let add = Fix::either(
        format!("run `xmpp callbridge add {name}`", name = word(name)),
        format!("add {name} to spec.bridges of XmppCluster <cluster>"),
    );
    let (code, what, fix) = match (refusal.reason, &refusal.secret_of) {
        (RefusalReason::WrongSecret, Some(other)) => (
            Code::SecretOfAnotherBridge,
            format!("the bridge uses the secret of {other}"),
            reveal.and(format!(
                ", or rename the bridge to {other} if its name is wrong"
            )),
        ),
        (RefusalReason::WrongSecret, None) => {
            (Code::WrongSecret, "its secret is wrong".to_owned(), reveal)
        }
        (RefusalReason::WrongCertificate, _) => (
            Code::WrongCertificate,
            "the bridge presented no certificate that is valid for its name".to_owned(),
            Fix::new(format!(
                "give {name} a certificate for its address, issued by the CA in "
            ))
            .and(Fix::either("`component.client_ca`", "spec.tls.bridgeCA")),
        ),
        (RefusalReason::UnknownBridge, Some(other)) => (
            Code::UnknownBridge,
            format!(
                "no bridge has that name, but the connecting program uses the secret of {other}"
            ),
            Fix::new(format!(
                "set the unique name in the bridge's settings to {other}, or "
            ))
            .and(add),
        ),
        (RefusalReason::UnknownBridge, None) => (
            Code::UnknownBridge,
            "no bridge has that name".to_owned(),
            add.and(", or correct the unique name in the bridge's settings"),
        ),
        (RefusalReason::Conflict, _) => (
            Code::Conflict,
            "another connection already uses that name".to_owned(),
            Fix::new(format!(
                "stop one of the two programs that are configured as {name}"
            )),
        ),
        (RefusalReason::TooManyFailures, _) => (
            Code::TooManyFailures,
            "too many previous attempts failed, so the bridge's secret was not checked".to_owned(),
            Fix::new(format!(
                "correct the secrets of the bridges that connect from {}, then wait 30 seconds",
                refusal.from
            )),
        ),
    };
    let what = format!("{name} is rejected: {what}");
    let finding = Finding::new(code, Severity::Fault, format!("bridge {name}"), what);
    let mut finding = finding
        .with_evidence_line(format!(
            "{} attempts from {} since {}, the last at {}",
            refusal.count,
            refusal.from,
            refusal.since.shown(),
            refusal.at.shown()
        ))
        .with_fix(fix);
    finding.since = Some(refusal.since);
    finding
}

fn detached(bridge: &BridgeStatus, now: Timestamp) -> Option<Finding> {
    if bridge.state != BridgeState::Detached {
        return None;
    }
    let since = bridge.since?;
    if now.unix_ms().saturating_sub(since.unix_ms()) < AWAY_MS {
        return None;
    }
    let name = &bridge.name;
    let what = format!("{name} lost its connection and has not reconnected");
    let object = format!("bridge {name}");
    let finding = Finding::new(Code::BridgeDetached, Severity::Warning, object, what);
    let mut finding = finding
        .with_evidence_line(format!(
            "{} stanzas are queued for the bridge; after timing.detach_timeout they are returned \
             to their senders as errors",
            bridge.queue.stanzas
        ))
        .with_fix(format!(
            "start {name} and check its log; to find the step that fails, run `xmpp doctor \
             --domain {} --bridge {name} --secret-file FILE --trust FILE` on the bridge's machine",
            word(
                bridge
                    .jid
                    .strip_prefix(name)
                    .map_or("DOMAIN", |rest| rest.trim_start_matches('.'))
            ),
            name = word(name)
        ));
    finding.since = Some(since);
    Some(finding)
}

fn unconfirmed(bridge: &BridgeStatus) -> Option<Finding> {
    if !bridge.unconfirmed {
        return None;
    }
    let name = &bridge.name;
    let what = format!(
        "{name} does not answer pings, so stanzas sent to it count as delivered without \
         confirmation"
    );
    let object = format!("bridge {name}");
    let finding = Finding::new(Code::BridgeUnconfirmed, Severity::Warning, object, what);
    let at = bridge
        .attached
        .as_ref()
        .map_or("no node", |at| at.node.as_str());
    Some(
        finding
            .with_evidence_line(format!(
                "connected to {at}, {} stanzas queued",
                bridge.queue.stanzas
            ))
            .with_fix(format!(
                "configure {name} to answer pings (XEP-0199), or connect it through `callbridge \
                 --sidecar`"
            )),
    )
}

/// Reports a bridge whose queue is four fifths full.
fn behind(bridge: &BridgeStatus) -> Option<Finding> {
    let queue = &bridge.queue;
    let room = bridge.room.as_ref()?;
    let nearly = |has: u64, max: u64| max > 0 && has.saturating_mul(5) >= max.saturating_mul(4);
    if !nearly(queue.stanzas, room.stanzas) && !nearly(queue.bytes, room.bytes) {
        return None;
    }
    let name = &bridge.name;
    let what = format!(
        "the queue of {name} is nearly full; when it is full, senders get resource-constraint \
         errors"
    );
    let object = format!("bridge {name}");
    let finding = Finding::new(Code::QueueNearlyFull, Severity::Warning, object, what);
    Some(
        finding
            .with_evidence_line(format!(
                "{} of {} stanzas, {} of {} bytes",
                queue.stanzas, room.stanzas, queue.bytes, room.bytes
            ))
            .with_fix(
                Fix::new(format!("check whether {name} is slow or disconnected"))
                    .then("to enlarge its queue, raise ")
                    .and(Fix::either(
                        format!(
                            "the limits with `xmpp callbridge set {name}` (the maximum is the \
                             cluster's limits.session_queue_stanzas)",
                            name = word(name)
                        ),
                        format!(
                            "limits.queueStanzas and limits.queueBytes of {name} in spec.bridges \
                             of XmppCluster <cluster>, up to spec.limits"
                        ),
                    )),
            ),
    )
}
