//! Faults that a test cannot cause in a real cluster, such as wrong clocks and defects of the
//! server. The tests use statuses as nodes would write them.

mod advice;
mod chains;
mod floating;
mod health;
mod lookups;
mod pod;

use xmpp_node_api::status::{
    BridgeState, BridgeStatus, BuildStatus, Capacity, DiskStatus, LevelStatus, MemberRole,
    NODE_RESERVE_BYTES, NodeId, NodeStatus, QueueStatus, RelayStatus, Resource, WebAppStatus,
};
use xmpp_node_api::testing::{NOW, sample};
use xmpp_node_api::time::Timestamp;

use super::*;
use crate::code::Code;
use crate::facts::{Found, Host, Lookup, Node, Relay, Resolver, Srv};
use crate::finding::Severity;

fn facts(statuses: impl IntoIterator<Item = NodeStatus>) -> Facts {
    let node = |status: NodeStatus| Node {
        at: status.address.with_port(8443).to_string(),
        named: true,
        asked: NOW,
        took_ms: 2,
        reported: Ok(status),
    };
    Facts {
        now: NOW,
        nodes: statuses.into_iter().map(node).collect(),
        ..Facts::default()
    }
}

/// The facts of three members, one of which is changed.
fn with(number: u64, change: impl FnOnce(&mut NodeStatus)) -> Facts {
    let mut statuses: Vec<NodeStatus> = (1..=3).map(sample).collect();
    let changed = statuses.iter_mut().find(|it| it.id == NodeId(number));
    change(changed.expect("one of three"));
    facts(statuses)
}

fn detached_bridge() -> BridgeStatus {
    BridgeStatus {
        name: "cb1".to_owned(),
        jid: "cb1.example.test".to_owned(),
        shared: false,
        connections: Vec::new(),
        attached: None,
        state: BridgeState::Detached,
        since: Some(Timestamp::from_unix_ms(NOW.unix_ms() - 6_000)),
        queue: QueueStatus::default(),
        room: None,
        secret_generations: vec![1],
        unconfirmed: false,
        refusal: None,
    }
}

fn codes(facts: &Facts) -> Vec<(String, String)> {
    let found = findings(facts).into_iter();
    found.map(|it| (it.code, it.object)).collect()
}

fn only(facts: &Facts, code: Code, object: &str) -> Finding {
    let mut found = findings(facts);
    assert_eq!(codes(facts), [(code.text().to_owned(), object.to_owned())]);
    let finding = found.remove(0);
    assert!(
        !finding.evidence.is_empty() && !finding.fix.on_hosts.is_empty(),
        "{finding:?}"
    );
    finding
}

#[test]
fn three_nodes_that_are_well_give_no_finding() {
    assert_eq!(codes(&facts((1..=3).map(sample))), []);
}

#[test]
fn a_clock_that_differs_is_told_of_beyond_what_the_way_may_take() {
    let shifted = |ms: u64| {
        with(2, |status| {
            status.now = Some(Timestamp::from_unix_ms(NOW.unix_ms() + ms))
        })
    };
    let finding = only(&shifted(5_000), Code::ClockSkew, "node xmpp2");
    assert!(finding.what.contains("5 s ahead of"), "{}", finding.what);
    assert!(finding.fix.on_hosts.contains("timedatectl set-ntp true"));
    assert_eq!(codes(&shifted(1_900)), []);
    let mut slow = shifted(5_000);
    slow.nodes[1].took_ms = 8_000;
    assert_eq!(codes(&slow), []);
}

#[test]
fn versions_that_differ_are_worth_knowing() {
    let newest = |one: &str, other: &str| {
        let mut facts = with(3, |status| status.version = one.to_owned());
        for node in &mut facts.nodes[..2] {
            node.reported.as_mut().expect("it answered").version = other.to_owned();
        }
        let finding = only(&facts, Code::VersionSkew, "cluster c1");
        assert_eq!(finding.severity, Severity::Notice);
        finding.fix.on_hosts
    };
    assert!(newest("1.1.0", "1.2.0").contains("to 1.2.0"));
    assert!(newest("1.10.0", "1.9.0").contains("to 1.10.0"));
    assert!(newest("1.0.0-rc1", "1.0.0").contains("to 1.0.0,"));
    assert!(newest("1.2.0 (1a2b3c4)", "1.1.0").contains("to 1.2.0 (1a2b3c4),"));
}

#[test]
fn the_release_of_a_member_that_only_others_can_ask_counts_too() {
    let mut facts = with(1, |status| {
        status.peers[1].build = Some(BuildStatus {
            version: None,
            supported: 0,
        });
    });
    facts.nodes.truncate(1);
    let finding = only(&facts, Code::VersionSkew, "cluster c1");
    assert!(finding.evidence.contains(&"xmpp3: 0.1.0".to_owned()));
    assert!(finding.what.starts_with("xmpp3 runs release 0.1.0"));
    assert_eq!(finding.fix.on_hosts, xmpp_node_api::version::TooOld::FIX);
}

#[test]
fn no_node_is_to_be_removed_for_its_state_while_releases_differ() {
    let facts = with(2, |status| {
        status.digest = "other".to_owned();
        status.version = "0.3.0".to_owned();
    });
    let found = findings(&facts);
    let state = found.iter().find(|it| it.code == Code::StateDiffers.text());
    let fix = &state.expect("the states differ").fix.on_hosts;
    assert!(fix.contains("do not remove a node"), "{fix}");
    assert!(!fix.contains("xmpp cluster remove"), "{fix}");
}

#[test]
fn a_link_that_is_cut_between_two_who_live_is_one_finding() {
    let mut facts = with(2, |status| status.peers[1].reachable = false);
    if let Ok(status) = &mut facts.nodes[2].reported {
        status.peers[1].reachable = false;
    }
    let finding = only(&facts, Code::LinkDown, "link xmpp2 - xmpp3");
    assert_eq!(finding.evidence.len(), 2);
    assert!(finding.fix.on_hosts.contains("TCP port 7222"));
}

#[test]
fn a_member_that_nobody_hears_is_named_once() {
    let mut facts = facts([sample(1), sample(2)]);
    for node in &mut facts.nodes {
        let status = node.reported.as_mut().expect("it answered");
        status.peers[1].reachable = false;
        status.votes_seen = 2;
    }
    let finding = only(&facts, Code::MemberUnreachable, "node xmpp3");
    assert!(finding.fix.on_hosts.contains("xmpp cluster remove xmpp3"));
}

#[test]
fn a_ghost_is_a_fault() {
    let facts = with(1, |status| {
        let mut ghost = status.peers[1].clone();
        ghost.id = NodeId(9);
        status.peers.push(ghost);
    });
    let found = findings(&facts);
    let ghosts: Vec<&Finding> = found
        .iter()
        .filter(|it| it.code == Code::DuplicateMember.text())
        .collect();
    assert!(
        ghosts.iter().any(|it| it.what.contains("name xmpp3")),
        "{found:?}"
    );
    assert!(
        ghosts
            .iter()
            .all(|it| it.fix.on_hosts.contains("xmpp cluster remove"))
    );
}

#[test]
fn a_learner_has_a_minute_to_catch_up() {
    let learning = |since: u64| {
        with(1, |status| {
            let learner = &mut status.peers[1];
            learner.role = MemberRole::Learner;
            learner.caught_up = Some(false);
            learner.since = Timestamp::from_unix_ms(NOW.unix_ms() - since);
        })
    };
    let has = |facts: &Facts| {
        let of = |(code, object): &(String, String)| {
            code == Code::LearnerBehind.text() && object == "node xmpp3"
        };
        codes(facts).iter().any(of)
    };
    assert!(!has(&learning(30_000)));
    assert!(has(&learning(61_000)));
}

#[test]
fn digests_are_compared_where_the_same_was_applied() {
    let differing = |applied| {
        with(2, |status| {
            status.configuration_digest = "other".to_owned();
            status.applied = applied;
        })
    };
    let finding = only(&differing(9), Code::ConfigurationDiffers, "cluster c1");
    assert_eq!(finding.evidence[1], "xmpp2: other at 9");
    let steps = "on xmpp2: xmpp rescue <file>; then on another member: xmpp cluster remove xmpp2; then on xmpp2: xmpp cluster join xmpp1.example.test:7222";
    assert_eq!(finding.fix.on_hosts.lines().nth(1), Some(steps));
    assert_eq!(codes(&differing(8)), []);
    let state = with(2, |status| status.digest = "other".to_owned());
    only(&state, Code::StateDiffers, "cluster c1");
    // Of two that differ nobody knows which one is wrong.
    let mut two = with(2, |status| status.digest = "other".to_owned());
    two.nodes.pop();
    let finding = only(&two, Code::StateDiffers, "cluster c1");
    assert!(
        finding.fix.on_hosts.contains("query more members"),
        "{}",
        finding.fix.on_hosts
    );
}

#[test]
fn a_disk_is_slow_by_the_heartbeat_and_full_by_what_is_left() {
    let disk = DiskStatus {
        syncs: 512,
        sync_p50_us: 4_000,
        sync_p99_us: 80_000,
        heartbeat_us: 50_000,
        free_bytes: Some(1 << 40),
        pending: None,
    };
    let with_disk = |disk| with(3, |status| status.disk = Some(disk));
    let finding = only(&with_disk(disk), Code::SlowDisk, "node xmpp3");
    assert!(
        finding.evidence[0].contains("80 ms")
            && finding.fix.on_hosts.contains("heartbeat = \"200ms\"")
    );
    let few = DiskStatus { syncs: 10, ..disk };
    assert_eq!(codes(&with_disk(few)), []);

    let full = Capacity::of_disk(Resource::Disk, 0, 1 << 20, NODE_RESERVE_BYTES);
    let facts = with(3, |status| status.capacities.push(full));
    only(&facts, Code::DiskNearlyFull, "node xmpp3");
}

#[test]
fn a_bridge_that_all_nodes_miss_is_one_finding_with_each_ones_words() {
    let mut facts = facts((1..=3).map(sample));
    for node in &mut facts.nodes {
        let status = node.reported.as_mut().expect("it answered");
        status.bridges.push(detached_bridge());
    }
    let finding = only(&facts, Code::BridgeDetached, "bridge cb1");
    assert_eq!(finding.evidence.len(), 3);
    assert!(
        finding
            .fix
            .on_hosts
            .contains("xmpp doctor --domain example.test --bridge cb1")
    );
}

#[test]
fn a_domain_without_clients_needs_no_records_for_them() {
    let srv = Srv {
        priority: 0,
        weight: 0,
        port: 5223,
        target: "xmpp1.example.test".to_owned(),
        ttl: 86_400,
    };
    let lookup = |label: &str, found| Lookup {
        owner: format!("{label}.example.test"),
        found,
    };
    let facts = Facts {
        now: NOW,
        domain: Some("example.test".to_owned()),
        resolvers: vec![Resolver {
            name: "192.0.2.1:53".to_owned(),
            services: vec![
                lookup("_xmpp-component._tcp", Found::Some(vec![srv])),
                lookup("_xmpp-client._tcp", Found::None),
                lookup("_xmpps-client._tcp", Found::None),
            ],
            hosts: vec![Host {
                name: "xmpp1.example.test".to_owned(),
                alias: None,
                addresses: Found::Some(vec!["192.0.2.1".parse().expect("an address")]),
            }],
        }],
        ..Facts::default()
    };
    // Nobody said whether there are clients: worth knowing, no more.
    let found = findings(&facts);
    assert_eq!(found.len(), 1, "{found:?}");
    assert!(found.iter().all(|it| it.severity == Severity::Notice));
}

#[test]
fn web_apps_find_the_same_at_every_node_and_relays_answer() {
    let offer = WebAppStatus {
        anonymous: true,
        ..WebAppStatus::default()
    };
    let all = |second: &WebAppStatus, level: Option<LevelStatus>| {
        let statuses = (1..=3).map(|number| {
            let mut status = sample(number);
            status.web_apps = Some(if number == 2 { second } else { &offer }.clone());
            status.level.clone_from(&level);
            status
        });
        facts(statuses)
    };
    assert_eq!(codes(&all(&offer, None)), []);
    let other = WebAppStatus::default();
    let finding = only(
        &all(&other, None),
        Code::WebAppsDiffer,
        "key clients.anonymous",
    );
    assert_eq!(finding.evidence, ["xmpp1: yes", "xmpp2: no", "xmpp3: yes"]);

    let mut without_files = offer.clone();
    without_files.client.get_or_insert_default().enabled = true;
    only(
        &all(&without_files, None),
        Code::WebClientMissing,
        "node xmpp2",
    );

    let low = LevelStatus {
        current: 1,
        ..LevelStatus::default()
    };
    only(
        &all(&offer, Some(low)),
        Code::LevelTooLow,
        "key clients.anonymous",
    );

    let mut facts = all(&offer, None);
    let relay = RelayStatus {
        kind: "turn".to_owned(),
        host: "turn.test".to_owned(),
        port: 3478,
        transport: "udp".to_owned(),
        password: true,
    };
    facts.relays = vec![Relay {
        relay,
        failure: Some("no answer".to_owned()),
    }];
    let finding = only(&facts, Code::RelayUnreachable, "relay turn.test:3478");
    assert_eq!(finding.evidence, ["turn turn.test:3478 (udp): no answer"]);
    facts.relays[0].failure = None;
    assert_eq!(codes(&facts), []);
    facts.relays[0].relay.password = false;
    only(&facts, Code::RelayWithoutPassword, "relay turn.test:3478");
}
