//! Combines what members report about bridges that they refuse into one message for each bridge,
//! for status and events. Pure.
//!
//! Each member reports only the attempts that reached it, until the bridge registers at any member.
//! A refusal counts for [`RECENT_WINDOW`] after the last attempt, so a bridge that keeps trying is
//! shown all the time. The message contains no counter, and only the time of the first attempt: it
//! does not change while the cause is the same.

use std::time::Duration;

use jiff::Timestamp;
use xmpp_node_api::status::{NodeStatus, RefusalReason, RefusalStatus};

use crate::crd::BridgeSpec;
use crate::keyring::secret_name;
use crate::model::cluster::Cluster;
use crate::model::names;

/// Time for which a refusal counts: longer than any bridge waits between two attempts.
pub const RECENT_WINDOW: Duration = Duration::from_secs(900);

/// Why members refuse a bridge.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refused {
    /// The reason in one word, for conditions and events.
    pub reason: &'static str,
    /// The cause, the time of the first attempt, and what to do.
    pub message: String,
    /// The bridge is not registered anywhere, so the refusal keeps it out.
    pub keeps_out: bool,
}

/// Why members refuse a bridge of the spec, if they do. `leader` is the leader's status, which
/// names the member where the bridge is registered.
pub fn of_bridge(
    cluster: &Cluster,
    bridge: &BridgeSpec,
    nodes: &[&NodeStatus],
    leader: Option<&NodeStatus>,
    now: Timestamp,
) -> Option<Refused> {
    let key = bridge.secret_ref.as_ref().and_then(|it| it.key.as_deref());
    let source = format!(
        "{}, key {}",
        secret_name(cluster, bridge),
        key.unwrap_or("secret")
    );
    let refusal = last_of(&bridge.name, nodes, now)?;
    explain(&bridge.name, &refusal, &source, leader)
}

/// Like [`of_bridge`], for the bridge of an `XmppBridge`.
pub fn of_claim(
    name: &str,
    nodes: &[&NodeStatus],
    leader: Option<&NodeStatus>,
    now: Timestamp,
) -> Option<Refused> {
    // An application must not learn that it has hit the secret of another.
    let refusal = RefusalStatus {
        secret_of: None,
        ..last_of(name, nodes, now)?
    };
    let source = format!("{}, key secret", names::binding(name));
    explain(name, &refusal, &source, leader)
}

fn last_of(name: &str, nodes: &[&NodeStatus], now: Timestamp) -> Option<RefusalStatus> {
    let all = nodes.iter().flat_map(|node| &node.bridges);
    let known = all.filter(|one| one.name == name);
    last(known.filter_map(|one| one.refusal.as_ref()), now)
}

/// `source` names the Secret and the key with the right secret.
fn explain(
    name: &str,
    refusal: &RefusalStatus,
    source: &str,
    leader: Option<&NodeStatus>,
) -> Option<Refused> {
    let known = leader.and_then(|node| node.bridges.iter().find(|one| one.name == name));
    let attached = known.and_then(|known| known.attached.as_ref());

    let RefusalStatus { from, since, .. } = refusal;
    let (reason, message) = match refusal.reason {
        RefusalReason::WrongSecret => (
            "BridgeWrongSecret",
            format!(
                "rejected since {since}, from {from}: the bridge presents {}: configure the \
                 bridge with the value in Secret {source}",
                refusal.secret_of.as_ref().map_or_else(
                    || "a wrong secret".to_owned(),
                    |other| format!("the secret of bridge {other}"),
                )
            ),
        ),
        RefusalReason::WrongCertificate => (
            "BridgeWrongCertificate",
            format!(
                "rejected since {since}, from {from}: the bridge presents no certificate that is valid for \
                 its name, but component.client_ca requires one"
            ),
        ),
        RefusalReason::Conflict => {
            let at = attached.map_or("a member", |attached| attached.node.as_str());
            (
                "BridgeConflict",
                format!(
                    "rejected since {since}, from {from}: the bridge is already connected to {at}: stop one \
                     of the two instances, or give each a unique name"
                ),
            )
        }
        RefusalReason::TooManyFailures => (
            "BridgeThrottled",
            format!(
                "rejected since {since}, from {from}: that address is rate limited after too many failed \
                 handshakes: check which bridge at that address has a wrong secret"
            ),
        ),
        RefusalReason::UnknownBridge => return None,
    };

    Some(Refused {
        reason,
        message,
        keeps_out: attached.is_none(),
    })
}

/// Bridges that were refused because the spec does not name them, each with a message for an event.
pub fn unknown_bridges(
    cluster: &Cluster,
    nodes: &[&NodeStatus],
    now: Timestamp,
) -> Vec<(String, String)> {
    let all = || nodes.iter().flat_map(|node| &node.strangers);
    let mut names: Vec<&str> = all().map(|stranger| stranger.name.as_str()).collect();
    names.sort_unstable();
    names.dedup();

    let desired = |name: &str| {
        cluster
            .spec
            .bridges
            .iter()
            .any(|bridge| bridge.name == name)
            || nodes
                .iter()
                .any(|node| node.bridges.iter().any(|it| it.name == name))
    };

    let told = names
        .into_iter()
        .filter(|name| !desired(name))
        .filter_map(|name| {
            let of_name = all().filter(|stranger| stranger.name == name);
            let refusal = last(of_name.map(|stranger| &stranger.refusal), now)?;
            let message = format!(
                "bridge {name} is rejected (it connects from {}), because spec.bridges has no bridge of that name: add \
             the bridge, or correct the name in the bridge's settings",
                refusal.from
            );
            Some((name.to_owned(), message))
        });
    told.collect()
}

/// The latest refusal, with the time of the first one that had the same reason and address.
fn last<'a>(
    refusals: impl Iterator<Item = &'a RefusalStatus>,
    now: Timestamp,
) -> Option<RefusalStatus> {
    let recent =
        now.as_millisecond() - i64::try_from(RECENT_WINDOW.as_millis()).unwrap_or(i64::MAX);
    let recent = u64::try_from(recent).unwrap_or_default();
    let refusals: Vec<_> = refusals.filter(|one| one.at.unix_ms() >= recent).collect();
    let last = refusals.iter().max_by_key(|refusal| refusal.at.unix_ms())?;
    let same = refusals
        .iter()
        .filter(|one| (one.reason, &one.from) == (last.reason, &last.from));
    let first = same.min_by_key(|refusal| refusal.since.unix_ms())?;
    Some(RefusalStatus {
        since: first.since,
        ..(*last).clone()
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::build::tests::cluster;
    use xmpp_node_api::status::{
        Attachment, BridgeState, BridgeStatus, QueueStatus, StrangerStatus,
    };
    use xmpp_node_api::time::Timestamp as NodeTime;

    fn now() -> Timestamp {
        "2026-03-01T12:00:00Z".parse().expect("a time")
    }

    fn ago(seconds: i64) -> NodeTime {
        let at = now() - jiff::SignedDuration::from_secs(seconds);
        NodeTime::from_unix_ms(u64::try_from(at.as_millisecond()).expect("after 1970"))
    }

    fn refusal(reason: RefusalReason, from: &str, since: i64, at: i64) -> RefusalStatus {
        RefusalStatus {
            reason,
            from: from.to_owned(),
            since: ago(since),
            at: ago(at),
            count: 2,
            secret_of: None,
        }
    }

    fn node(attached_ago: Option<i64>, refusal: Option<RefusalStatus>) -> NodeStatus {
        let mut node = crate::plan::tests::node("xmpp-0", 1, true, true, &[]);
        node.bridges.push(BridgeStatus {
            name: "cb1".to_owned(),
            jid: "cb1.example.test".to_owned(),
            attached: attached_ago.map(|seconds| Attachment {
                node: "xmpp-2".to_owned(),
                since: ago(seconds),
            }),
            shared: false,
            connections: Vec::new(),
            state: BridgeState::Absent,
            since: None,
            room: None,
            queue: QueueStatus::default(),
            secret_generations: vec![1],
            unconfirmed: false,
            refusal,
        });
        node
    }

    fn told(nodes: &[NodeStatus]) -> Option<Refused> {
        let cluster = cluster("small");
        let nodes: Vec<&NodeStatus> = nodes.iter().collect();
        of_bridge(
            &cluster,
            &cluster.spec.bridges[0],
            &nodes,
            nodes.first().copied(),
            now(),
        )
    }

    #[test]
    fn a_wrong_secret_is_told_with_its_first_time_and_the_right_secret() {
        let wrong = |since, at| refusal(RefusalReason::WrongSecret, "10.0.0.7", since, at);
        // The bridge goes from member to member; it is the same bridge.
        let nodes = [
            node(None, Some(wrong(300, 200))),
            node(None, Some(wrong(100, 5))),
        ];
        let found = told(&nodes).expect("it is refused");
        assert_eq!(found.reason, "BridgeWrongSecret");
        assert!(found.keeps_out);
        for word in [
            "10.0.0.7",
            "2026-03-01T11:55:00",
            "Secret xmpp-bridge-cb1, key secret",
        ] {
            assert!(found.message.contains(word), "{}", found.message);
        }
    }

    #[test]
    fn what_was_long_ago_is_over() {
        let wrong = |at| Some(refusal(RefusalReason::WrongSecret, "10.0.0.7", 4000, at));
        assert!(told(&[node(None, wrong(899))]).is_some());
        assert_eq!(told(&[node(None, wrong(901))]), None);
        assert_eq!(told(&[node(None, None)]), None);
    }

    #[test]
    fn a_second_stream_is_told_of_and_stands_in_nobodys_way() {
        let second = refusal(RefusalReason::Conflict, "10.0.0.8", 20, 10);
        let found = told(&[node(Some(60), Some(second))]).expect("it is refused");
        assert_eq!(found.reason, "BridgeConflict");
        assert!(!found.keeps_out && found.message.contains("xmpp-2"));
    }

    #[test]
    fn strangers_are_those_that_the_resource_does_not_name() {
        let stranger = |name: &str| StrangerStatus {
            name: name.to_owned(),
            refusal: refusal(RefusalReason::UnknownBridge, "10.0.0.9", 20, 10),
        };
        let mut node = node(None, None);
        node.strangers = vec![stranger("cb1"), stranger("cb9")];
        let cluster = cluster("small");
        let found = unknown_bridges(&cluster, &[&node, &node], now());
        assert_eq!(found.len(), 1);
        assert!(found[0].0 == "cb9" && found[0].1.contains("spec.bridges"));
    }
}
