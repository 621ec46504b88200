//! Conditions and events of a cluster in each kind of trouble.

mod health;

use std::collections::BTreeMap;

use super::*;
use crate::build::tests::cluster;
use crate::model::{Diagnosis, Plan, Problem, Record, Step, Waiting};
use crate::plan::tests::{node, pod};

fn now() -> Timestamp {
    "2026-03-01T12:00:00Z".parse().expect("a time")
}

/// Three members that are good, but for what a test changes.
struct World {
    cluster: Cluster,
    view: View,
    plan: Plan,
    refused_object: Option<(String, String)>,
    conflicts: Vec<Conflict>,
    certificate: Option<Problem>,
    ends: Option<String>,
    bridges: BTreeMap<String, String>,
    users: UsersState,
    refused: BTreeMap<String, Refused>,
    volumes: Option<Problem>,
    dns: Option<DnsFinding>,
    update: Option<Option<Update>>,
}

impl World {
    fn good() -> Self {
        let peers: Vec<_> = (1..3)
            .map(|n| (format!("xmpp-{n}"), n as u64 + 1, true, true, true))
            .collect();
        let pods = (0..3).map(|n| Pod {
            node: Some(node(
                &format!("xmpp-{n}"),
                n as u64 + 1,
                true,
                n == 0,
                if n == 0 { &peers } else { &[] },
            )),
            ..pod(n)
        });
        Self {
            cluster: cluster("small"),
            view: View {
                desired: 3,
                replicas: 3,
                record: Record::Started("c1".to_owned()),
                pods: pods.collect(),
                ..View::default()
            },
            plan: Plan {
                replicas: 3,
                step: Step::Rest,
                why: "the cluster is as desired".to_owned().into(),
            },
            refused_object: None,
            conflicts: Vec::new(),
            certificate: None,
            ends: None,
            bridges: BTreeMap::new(),
            users: UsersState::NotAsked,
            refused: BTreeMap::new(),
            volumes: None,
            dns: Some(DnsFinding {
                holds: Some(true),
                reason: "Published",
                message: String::new(),
            }),
            update: Some(None),
        }
    }

    fn with<T>(&self, inspect: impl FnOnce(&Findings<'_>) -> T) -> T {
        inspect(&Findings {
            claims: claims::ClaimFindings::default(),
            cluster: &self.cluster,
            view: &self.view,
            plan: &self.plan,
            refused_object: self.refused_object.clone(),
            conflicts: self.conflicts.clone(),
            certificate: self.certificate.clone(),
            certificates: crate::keyring::Survey::default(),
            certificate_ends: self.ends.clone(),
            bridge_problems: self.bridges.clone(),
            users: self.users.clone(),
            refused: self.refused.clone(),
            volumes: self.volumes.clone(),
            dns: self.dns.clone(),
            update: self.update.clone(),
            lagging: Vec::new(),
            rotating: BTreeMap::new(),
            backup_findings: BackupFindings::default(),
            jitsi_predates_chart: false,
            outside: Vec::new(),
            now: now(),
        })
    }

    fn status(&self, before: Option<&XmppClusterStatus>) -> XmppClusterStatus {
        self.with(|found| status(found, before))
    }

    /// Reasons of the events that this brings to a cluster that was good, each with its subject.
    fn told(&self) -> Vec<String> {
        let before = Self::good().status(None);
        let after = self.status(Some(&before));
        let events = self.with(|found| events(found, Some(&before), &after));
        // What was told once is not told again.
        let again = self.with(|found| notices_of_same(found, &after));
        assert_eq!(again, 0);
        let one = |notice: &crate::api::NewEvent| format!("{} {}", notice.reason, notice.subject);
        events.iter().map(one).collect()
    }
}

fn notices_of_same(found: &Findings<'_>, after: &XmppClusterStatus) -> usize {
    events(found, Some(after), &status(found, Some(after))).len()
}

/// Status and reason of a condition.
fn condition(status: &XmppClusterStatus, kind: &str) -> (String, String) {
    let found = status.conditions.iter().find(|one| one.type_ == kind);
    let found = found.unwrap_or_else(|| panic!("no condition {kind}"));
    (found.status.clone(), found.reason.clone())
}

fn is(status: &XmppClusterStatus, kind: &str, holds: &str, reason: &str) {
    let found = condition(status, kind);
    assert_eq!(found, (holds.to_owned(), reason.to_owned()), "{kind}");
}

#[test]
fn a_cluster_is_ready_once_the_services_include_every_member() {
    let mut world = World::good();
    world.view.pods[2].ready = false;
    let status = world.status(None);
    is(&status, "Ready", "False", "PodsNotReady");
    is(&status, "Available", "True", "QuorumHolds");
    (world.view.pods[2].ready, world.view.pods[2].terminating) = (true, true);
    assert_eq!(condition(&world.status(None), "Ready").0, "False");
}

#[test]
fn a_good_cluster_is_ready_in_every_way_and_nothing_is_told() {
    let world = World::good();
    let status = world.status(None);
    is(&status, "Ready", "True", "AllMembersReady");
    is(&status, "Available", "True", "QuorumHolds");
    is(&status, "Degraded", "False", "NoTrouble");
    is(&status, "CertificatesReady", "True", "Valid");
    is(&status, "BridgesReady", "True", "Accepted");
    is(&status, "VolumesReady", "True", "AsDesired");
    is(&status, "DnsPublished", "True", "Published");
    is(&status, "Progressing", "False", "AsDesired");
    is(&status, "Reconciled", "True", "Reconciled");
    assert_eq!(world.told(), [""; 0]);
    assert_eq!(world.status(Some(&status)), status);
}

#[test]
fn each_fault_has_its_condition_and_one_event() {
    let mut world = World::good();
    world.certificate = Some(Problem::new("KeyMismatch", "Secret calls-tls: ..."));
    let status = world.status(None);
    is(&status, "CertificatesReady", "False", "KeyMismatch");
    is(&status, "Ready", "False", "KeyMismatch");
    is(&status, "Available", "True", "QuorumHolds");
    assert_eq!(world.told(), ["KeyMismatch "]);

    let mut world = World::good();
    world.ends = Some("soon".to_owned());
    is(
        &world.status(None),
        "CertificatesReady",
        "True",
        "ExpiresSoon",
    );

    let mut world = World::good();
    world.view.pods[1].diagnosis = Some(Diagnosis {
        reason: "ImagePullBackOff".to_owned(),
        message: "image x cannot be pulled".to_owned(),
    });
    let status = world.status(None);
    is(&status, "Degraded", "True", "ImagePullBackOff");
    is(&status, "Ready", "False", "ImagePullBackOff");
    assert_eq!(world.told(), ["ImagePullBackOff xmpp-1"]);

    let mut world = World::good();
    world.volumes = Some(Problem::new("VolumeNotGrown", "claim data-xmpp-0 stays"));
    let status = world.status(None);
    is(&status, "VolumesReady", "False", "VolumeNotGrown");
    is(&status, "Ready", "True", "AllMembersReady");
    assert_eq!(world.told(), ["VolumeNotGrown "]);

    let mut world = World::good();
    world
        .bridges
        .insert("cb1".to_owned(), "bridge cb1: no key".to_owned());
    let status = world.status(None);
    is(&status, "BridgesReady", "False", "BridgeFaulty");
    is(&status, "Ready", "False", "BridgeFaulty");
    assert_eq!(world.told(), ["BridgeFaulty cb1"]);
}

#[test]
fn a_refused_bridge_is_told_of_and_takes_no_readiness_away() {
    let mut world = World::good();
    let mut refused = Refused {
        reason: "BridgeWrongSecret",
        message: "refused since ...".to_owned(),
        keeps_out: true,
    };
    world.refused.insert("cb2".to_owned(), refused.clone());
    let status = world.status(None);
    is(&status, "BridgesReady", "False", "BridgeWrongSecret");
    is(&status, "Ready", "True", "AllMembersReady");
    let told = status.bridges.iter().find(|bridge| bridge.name == "cb2");
    let told = told.and_then(|bridge| bridge.last_error.as_deref());
    assert_eq!(told, Some("refused since ..."));
    assert_eq!(world.told(), ["BridgeWrongSecret cb2"]);
    // A second stream of one that is registered harms nobody.
    refused.keeps_out = false;
    world.refused.insert("cb2".to_owned(), refused);
    is(&world.status(None), "BridgesReady", "True", "Accepted");
}

#[test]
fn connections_of_a_shared_bridge_are_counted() {
    use xmpp_node_api::status::{Attachment, BridgeState, BridgeStatus, ConnectionStatus};

    let mut world = World::good();
    let attached = Some(Attachment {
        node: "xmpp-1".to_owned(),
        since: xmpp_node_api::time::Timestamp::from_unix_ms(0),
    });
    let connection = |attached: &Option<Attachment>| ConnectionStatus {
        attached: attached.clone(),
        queue: xmpp_node_api::status::QueueStatus::default(),
        unconfirmed: false,
    };
    let mut bridge = BridgeStatus {
        name: "cb1".to_owned(),
        jid: "cb1.example.test".to_owned(),
        shared: true,
        connections: vec![
            connection(&attached),
            connection(&None),
            connection(&attached),
        ],
        attached,
        state: BridgeState::Attached,
        queue: xmpp_node_api::status::QueueStatus::default(),
        secret_generations: vec![1],
        unconfirmed: false,
        room: None,
        since: None,
        refusal: None,
    };
    for (shared, count) in [(true, Some(2)), (false, None)] {
        bridge.shared = shared;
        let node = world.view.pods[0].node.as_mut().expect("it leads");
        node.bridges = vec![bridge.clone()];
        let status = world.status(None);
        let told = status.bridges.iter().find(|bridge| bridge.name == "cb1");
        assert_eq!(told.expect("it is wanted").connections, count);
    }
}

#[test]
fn dns_that_does_not_answer_takes_back_nothing_that_it_said() {
    let mut world = World::good();
    let good = world.status(None);
    let mut finding = DnsFinding {
        holds: None,
        reason: "NotAnswered",
        message: String::new(),
    };
    world.dns = Some(finding.clone());
    is(
        &world.status(None),
        "DnsPublished",
        "Unknown",
        "NotAnswered",
    );
    is(
        &world.status(Some(&good)),
        "DnsPublished",
        "True",
        "Published",
    );
    world.dns = None;
    is(&world.status(None), "DnsPublished", "Unknown", "NotAsked");
    is(
        &world.status(Some(&good)),
        "DnsPublished",
        "True",
        "Published",
    );
    (finding.holds, finding.reason) = (Some(false), "SrvMissing");
    world.dns = Some(finding);
    let status = world.status(Some(&good));
    is(&status, "DnsPublished", "False", "SrvMissing");
    is(&status, "Ready", "True", "AllMembersReady");
    assert_eq!(world.told(), ["SrvMissing "]);
}

#[test]
fn pods_that_are_not_made_and_a_lost_majority_are_named() {
    let mut world = World::good();
    world.view.pods.clear();
    world.view.creation_diagnosis = Some(Diagnosis {
        reason: "FailedCreate".to_owned(),
        message: "exceeded quota".to_owned(),
    });
    world.plan.step = Step::Wait(Waiting::Quorum);
    let status = world.status(None);
    is(&status, "Degraded", "True", "FailedCreate");
    is(&status, "Available", "False", "NoQuorum");
    assert_eq!(world.told(), ["NoQuorum ", "FailedCreate "]);
}

#[test]
fn a_failed_pass_keeps_what_was_known_and_the_cluster_is_not_ready() {
    let world = World::good();
    let good = world.status(None);
    let after = failed(
        &world.cluster,
        "Forbidden",
        "list secrets",
        Some(&good),
        now(),
    );
    is(&after, "Reconciled", "False", "Forbidden");
    is(&after, "Ready", "False", "Forbidden");
    is(&after, "Progressing", "True", "Forbidden");
    is(&after, "Available", "Unknown", "NotKnown");
    is(&after, "Degraded", "False", "NoTrouble");
    assert_eq!(after.plan.expect("it waits").message, "list secrets");
    let first = failed(&world.cluster, "Forbidden", "list secrets", None, now());
    is(&first, "Ready", "False", "Forbidden");
    is(&first, "Available", "Unknown", "NotKnown");
    is(&first, "Reconciling", "True", "Forbidden");
    assert_eq!(first.conditions.len(), good.conditions.len() + 1);
}

#[test]
fn an_object_that_is_refused_is_told_of_and_the_cluster_is_not_ready() {
    let mut world = World::good();
    let message = "patch NetworkPolicy xmpp: denied".to_owned();
    world.refused_object = Some(("Forbidden".to_owned(), message));
    let status = world.status(None);
    is(&status, "Reconciled", "False", "Forbidden");
    is(&status, "Ready", "False", "Forbidden");
    is(&status, "Available", "True", "QuorumHolds");
    assert_eq!(world.told(), ["Forbidden "]);
}

#[test]
fn a_conflict_with_another_program_is_told_of_and_takes_no_readiness_away() {
    let mut world = World::good();
    is(&world.status(None), "Conflict", "False", "NoConflict");
    world.conflicts.push(Conflict {
        message: "StatefulSet xmpp: ...".to_owned(),
        operator: None,
    });
    let status = world.status(None);
    is(&status, "Conflict", "True", "ChangedByOthers");
    is(&status, "Ready", "True", "AllMembersReady");
    assert_eq!(world.told(), ["ChangedByOthers "]);
}

#[test]
fn users_that_are_wrong_are_a_condition_and_an_event_and_those_on_their_way_are_not() {
    let mut world = World::good();
    is(&world.status(None), "UsersReady", "True", "NotAsked");
    world.users = UsersState::Settled {
        spared: Vec::new(),
        secret: "users".to_owned(),
        count: 2,
    };
    is(&world.status(None), "UsersReady", "True", "Accepted");
    world.users = UsersState::Changing { left: 7 };
    is(&world.status(None), "UsersReady", "Unknown", "Changing");
    assert_eq!(world.told(), [""; 0]);
    let message = "spec.clients.usersFrom: Secret users: does not exist".to_owned();
    world.users = UsersState::Faulty {
        reason: "SecretMissing",
        message,
    };
    let status = world.status(None);
    is(&status, "UsersReady", "False", "SecretMissing");
    is(&status, "Ready", "False", "SecretMissing");
    assert_eq!(world.told(), ["SecretMissing "]);
}

#[test]
fn a_hibernated_cluster_is_neither_ready_nor_in_trouble() {
    let mut world = World::good();
    world.cluster.spec.hibernated = true;
    world.plan.step = Step::Wait(Waiting::Hibernated);
    is(&world.status(None), "Progressing", "True", "Hibernating");
    world.view.pods.clear();
    world.view.replicas = 0;
    world.plan.replicas = 0;
    world.dns = None;
    world.users = UsersState::NoQuorum;
    let status = world.status(Some(&World::good().status(None)));
    is(&status, "Ready", "False", "Hibernated");
    is(&status, "Available", "False", "Hibernated");
    is(&status, "Progressing", "False", "Hibernated");
    is(&status, "Degraded", "False", "NoTrouble");
    for kind in ["BridgesReady", "DnsPublished", "UsersReady"] {
        is(&status, kind, "Unknown", "Hibernated");
    }
    assert_eq!(world.told(), [""; 0]);
}

#[test]
fn an_update_says_what_it_waits_for() {
    let mut world = World::good();
    let mut update = Update {
        id: "12345678".to_owned(),
        change: "another image".to_owned(),
        needs_consent: false,
        waits: WaitsFor::Owner,
    };
    for (waits, status, reason, word) in [
        (
            WaitsFor::Owner,
            "True",
            "WaitsForOwner",
            "dev/update=12345678",
        ),
        (
            WaitsFor::Time("once a/b is updated".to_owned()),
            "True",
            "WaitsForTurn",
            "once a/b is updated",
        ),
        (WaitsFor::Release, "False", "ReleaseTooOld", "another image"),
    ] {
        update.waits = waits;
        world.update = Some(Some(update.clone()));
        let found = world.status(None);
        is(&found, "UpdateAvailable", status, reason);
        let mut all = found.conditions.iter();
        let told = all.find(|one| one.type_ == "UpdateAvailable");
        assert!(
            told.expect("a condition").message.contains(word),
            "{reason}"
        );
    }
}

#[test]
fn a_machine_whose_loss_would_stop_the_cluster_is_named() {
    let placed = |machines: &str| {
        let mut world = World::good();
        let pods = (0..).zip(machines.chars()).map(|(ordinal, machine)| Pod {
            machine: (machine != '-').then(|| machine.to_string()),
            ..world
                .view
                .pod(ordinal)
                .cloned()
                .unwrap_or_else(|| pod(ordinal))
        });
        world.view.pods = pods.collect();
        world.cluster.spec.replicas = machines.len().try_into().expect("few");
        world
    };
    for (machines, holds, reason) in [
        ("abc", "True", "Spread"),
        ("aba", "False", "SharedMachine"),
        ("aaa", "False", "SharedMachine"),
        ("abcab", "True", "Spread"),
        ("abcaa", "False", "SharedMachine"),
        ("ab-", "Unknown", "NotScheduled"),
        ("a", "Unknown", "OneMember"),
    ] {
        is(
            &placed(machines).status(None),
            "MembersSpread",
            holds,
            reason,
        );
    }
    for (zones, holds, reason) in [
        ("xyz", "True", "Spread"),
        ("xyx", "False", "SharedZone"),
        ("xxx", "True", "Spread"),
        ("xx-", "True", "Spread"),
    ] {
        let mut world = placed("abc");
        for (pod, zone) in world.view.pods.iter_mut().zip(zones.chars()) {
            pod.zone = (zone != '-').then(|| zone.to_string());
        }
        is(&world.status(None), "MembersSpread", holds, reason);
    }
    assert_eq!(placed("aba").told(), ["SharedMachine "]);
    let shared = placed("aba").status(None);
    is(&shared, "Ready", "True", "AllMembersReady");
    let replacing = placed("a-a").status(Some(&shared));
    is(&replacing, "MembersSpread", "False", "SharedMachine");
}

#[test]
fn a_resource_that_fills_up_is_one_warning_and_leaves_the_cluster_ready() {
    use xmpp_node_api::status::{Capacity, Resource};

    const KIND: &str = "CapacityAvailable";
    let with = |days| {
        let mut world = World::good();
        let member = world.view.pods[1].node.as_mut().expect("it answers");
        member.capacities = vec![Capacity {
            days_left: Some(days),
            ..Capacity::new(Resource::Disk, 5 << 30, 10 << 30)
        }];
        world
    };
    is(&with(90).status(None), KIND, "True", "Sufficient");
    assert_eq!(with(20).told(), ["CapacityLow "]);
    let low = with(20).status(None);
    is(&low, "Ready", "True", "AllMembersReady");
    let message = &low
        .conditions
        .iter()
        .find(|it| it.type_ == KIND)
        .expect("set")
        .message;
    assert!(message.contains("xmpp-1 is filling up: raise spec.storage.size"));
    assert_eq!(with(19).status(Some(&low)), low);
    is(
        &with(5).status(Some(&low)),
        KIND,
        "False",
        "CapacityCritical",
    );
    is(&with(90).status(Some(&low)), KIND, "True", "Sufficient");

    let mut restarting = with(20);
    restarting.view.pods[1].node = None;
    is(&restarting.status(Some(&low)), KIND, "False", "CapacityLow");
}

#[test]
fn a_member_whose_state_differs_degrades_the_cluster() {
    let mut world = World::good();
    let node = world.view.pods[1].node.as_mut().expect("it answers");
    node.divergence = Some(xmpp_node_api::status::Divergence {
        from: vec!["xmpp-0".to_owned(), "xmpp-2".to_owned()],
        index: 9,
        since: node.last_state_change,
        decided: true,
    });
    let status = world.status(None);
    for (kind, holds) in [("Degraded", "True"), ("Ready", "False")] {
        let found = status.conditions.iter().find(|it| it.type_ == kind);
        let found = found.expect("it is there");
        assert_eq!((&*found.status, &*found.reason), (holds, "StateDiffers"));
        let (before, _) = found.message.split_once("=rescued").expect("a way on");
        assert!(before.contains("exec xmpp-1") && before.contains("xmpp rescue"));
    }
}
