//! Compares the bridges' delivery log with the ledgers of the nodes, once everything sent is
//! received or answered.
//!
//! The queues are empty then, and the ledger of every node that answers must have these values:
//!
//! | Field of its ledger | Equals |
//! |---|---|
//! | `unaccounted` | 0 |
//! | `queued` | 0 |
//! | `accepted` | stanzas that the bridges saw accepted (XEP-0198 `h`) |
//! | `delivered` | messages that the bridges received, each once |
//! | `bounced + expired` | messages that were answered by an error |
//! | `discarded` | 0 |
//!
//! All nodes must agree on these fields and, at equal `applied`, on the digest of the state. Other
//! users of the cluster (`spare1`, `spare2`, clients) appear in the ledgers too: then the fields
//! may be larger, and `queued` and `discarded` are not compared.

use std::time::Duration;

use tokio::time::{Instant, sleep};
use xmpp_node_api::status::{Ledger, NodeStatus};

use super::cluster::Cluster;
use super::delivery_log::Totals;
use super::traffic::Run;

/// Compares until delivery log and ledgers agree, for some seconds at most, and returns a
/// description of each difference. `totals` must come from drained traffic whose bridges still run.
/// `shared` tells whether anyone else used the cluster.
pub async fn audit(
    cluster: &Cluster,
    run: &Run,
    totals: &Totals,
    mut shared: impl FnMut(&[Option<NodeStatus>]) -> bool,
) -> Vec<String> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let statuses = cluster.statuses().await;
        let counters = run.counters();
        let expected = Expected {
            accepted: counters.accepted - counters.given_up,
            delivered: totals.delivered,
            errors: totals.errors,
            shared: shared(&statuses),
        };
        let reachable: Vec<NodeStatus> = statuses.into_iter().flatten().collect();
        let found = disagreements(&expected, &reachable);
        if found.is_empty() || Instant::now() >= deadline {
            return found;
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// The values that the bridges' delivery log expects in each ledger.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Expected {
    /// Stanzas that bridges saw accepted.
    pub accepted: u64,
    /// Messages received, each once.
    pub delivered: u64,
    /// Messages answered by an error.
    pub errors: u64,
    /// Whether someone else used the cluster.
    pub shared: bool,
}

/// Describes each difference between delivery log and ledgers. `statuses` are those of the nodes
/// that answer.
pub fn disagreements(expected: &Expected, statuses: &[NodeStatus]) -> Vec<String> {
    let mut found = Vec::new();
    for status in statuses {
        let ledger = &status.ledger;
        let mut expect = |what: &str, says: u64, bridges: u64, exact: bool| {
            let agrees = if exact {
                says == bridges
            } else {
                says >= bridges
            };
            if !agrees {
                let name = &status.name;
                found.push(format!(
                    "{name}: the node counted {says} {what}, but the bridges counted {bridges}"
                ));
            }
        };
        let exact = !expected.shared;
        expect("accepted", ledger.accepted, expected.accepted, exact);
        expect("delivered", ledger.delivered, expected.delivered, exact);
        expect(
            "bounced and expired",
            ledger.bounced + ledger.expired,
            expected.errors,
            exact,
        );
        if exact {
            expect("queued", ledger.queued, 0, true);
            expect("discarded", ledger.discarded, 0, true);
        }
        if ledger.unaccounted != 0 {
            let name = &status.name;
            let count = ledger.unaccounted;
            found.push(format!("{name}: {count} stanzas are unaccounted for"));
        }
    }
    for pair in statuses.windows(2) {
        let [one, other] = pair else { continue };
        let names = format!("{} and {}", one.name, other.name);
        if !expected.shared && settled_sums(&one.ledger) != settled_sums(&other.ledger) {
            found.push(format!("{names} have different stanza counts"));
        }
        if one.applied == other.applied && one.digest != other.digest {
            found.push(format!(
                "{names} have different states at entry {}",
                one.applied
            ));
        }
    }
    found
}

const fn settled_sums(ledger: &Ledger) -> [u64; 5] {
    [
        ledger.accepted,
        ledger.delivered,
        ledger.bounced,
        ledger.expired,
        ledger.discarded,
    ]
}

/// How long the last confirmations may take to reach every node.
const TIMEOUT: Duration = Duration::from_secs(5);

const POLL_INTERVAL: Duration = Duration::from_millis(100);

#[cfg(test)]
mod tests {
    use super::*;
    use xmpp_node_api::testing::sample;

    fn expected() -> Expected {
        Expected {
            accepted: 10,
            delivered: 8,
            errors: 2,
            shared: false,
        }
    }

    fn nodes() -> Vec<NodeStatus> {
        let ledger = Ledger {
            accepted: 10,
            delivered: 8,
            bounced: 1,
            expired: 1,
            ..Ledger::default()
        };
        let with = |number| NodeStatus {
            ledger,
            ..sample(number)
        };
        (1..=3).map(with).collect()
    }

    #[test]
    fn ledgers_that_say_what_the_bridges_say_raise_no_complaint() {
        assert_eq!(disagreements(&expected(), &nodes()), [""; 0]);
    }

    #[test]
    fn every_difference_is_told() {
        type Change = fn(&mut Vec<NodeStatus>);
        let cases: [(&str, Change); 8] = [
            ("9 accepted, but the bridges counted 10", |n| {
                n[0].ledger.accepted = 9
            }),
            ("11 accepted, but the bridges counted 10", |n| {
                n[0].ledger.accepted = 11
            }),
            ("7 delivered, but the bridges counted 8", |n| {
                n[1].ledger.delivered = 7
            }),
            ("3 bounced and expired, but the bridges counted 2", |n| {
                n[2].ledger.bounced = 2
            }),
            ("1 queued, but the bridges counted 0", |n| {
                n[2].ledger.queued = 1
            }),
            ("1 discarded, but the bridges counted 0", |n| {
                n[2].ledger.discarded = 1
            }),
            ("-1 stanzas are unaccounted for", |n| {
                n[0].ledger.unaccounted = -1
            }),
            ("xmpp2 and xmpp3 have different states at entry 9", |n| {
                n[2].digest = "other".to_owned();
            }),
        ];
        for (text, change) in cases {
            let mut nodes = nodes();
            change(&mut nodes);
            let found = disagreements(&expected(), &nodes);
            assert!(
                found.iter().any(|line| line.contains(text)),
                "{text}: {found:?}"
            );
        }
    }

    #[test]
    fn other_peoples_stanzas_are_allowed_to_be_more_but_never_less() {
        let shared = Expected {
            shared: true,
            ..expected()
        };
        let mut nodes = nodes();
        nodes[0].ledger.accepted += 5;
        nodes[0].ledger.delivered += 4;
        nodes[0].ledger.queued += 1;
        assert_eq!(disagreements(&shared, &nodes), [""; 0]);
        nodes[0].ledger.delivered = 7;
        assert_eq!(disagreements(&shared, &nodes).len(), 1);
    }
}
