//! Members that answer and cannot be relied on: hanging disks, nodes that are not ready, long round
//! trips.

use xmpp_node_api::status::{DiskFile, Health, PendingWrite, TimingStatus, reason};

use super::*;

const HANGING: PendingWrite = PendingWrite {
    file: DiskFile::Log,
    age_ms: 31_000,
    hangs: true,
};

fn timing() -> TimingStatus {
    TimingStatus {
        heartbeat_ms: 50,
        configured_quorum_grace_ms: 5_000,
        round_trip_limit_us: 500_000,
        ..TimingStatus::default()
    }
}

fn hang(status: &mut NodeStatus) {
    status.disk.get_or_insert_default().pending = Some(HANGING);
}

/// `xmpp1` after this change, and `xmpp2`, to which it has told its health.
fn told(change: impl FnOnce(&mut NodeStatus)) -> [NodeStatus; 2] {
    let (mut first, mut second) = (sample(1), sample(2));
    change(&mut first);
    second.peers[0].health = Some(first.health());
    [first, second]
}

#[test]
fn a_disk_that_hangs_is_one_finding_whoever_is_asked() {
    let [first, second] = told(hang);
    for asked in [
        vec![first.clone()],
        vec![second.clone()],
        vec![first, second],
    ] {
        let finding = only(&facts(asked), Code::DiskHangs, "node xmpp1");
        assert!(finding.evidence[0].contains("has not completed after 31 s"));
    }
    let busy = told(|status| {
        status.disk.get_or_insert_default().pending = Some(PendingWrite {
            hangs: false,
            ..HANGING
        });
    });
    assert_eq!(codes(&facts(busy)), []);
}

#[test]
fn the_others_speak_for_a_member_that_is_not_ready_unless_it_was_asked() {
    let [first, second] = told(|status| status.ready.ok = false);
    only(&facts([second.clone()]), Code::MemberNotReady, "node xmpp1");
    only(&facts([first, second]), Code::NotReady, "node xmpp1");
}

#[test]
fn the_advice_for_a_node_that_is_not_ready_follows_the_cause() {
    type Change = fn(&mut NodeStatus);
    let cases: [(Change, &str); 11] = [
        (
            |it| it.ready.reason = reason::DISK_HANGS.into(),
            "repair the disk of node.dir",
        ),
        (
            |it| it.ready.reason = reason::NO_COMMIT.into(),
            "disks of the other",
        ),
        (
            |it| it.ready.reason = reason::NO_PROGRESS.into(),
            "transfer-leader",
        ),
        (|_| (), "open TCP port 7222 to xmpp2.example.test"),
        (hang, "repair the disk of node.dir"),
        (|it| it.draining = true, "cancel draining"),
        (|it| it.votes_seen = 1, "which members are unreachable"),
        (
            |it| it.peers[0].round_trip_us = Some(900_000),
            "quorum_grace",
        ),
        (
            |it| it.peers[0].reachable = false,
            "open TCP port 7222 to xmpp1",
        ),
        (
            |it| it.peers[1].reachable = false,
            "open TCP port 7222 to xmpp2",
        ),
        (
            |it| {
                let pending = Some(HANGING);
                it.peers[0].health = Some(Health {
                    pending,
                    ..it.health()
                });
            },
            "disks of the other members",
        ),
    ];
    for (change, words) in cases {
        let mut status = sample(2);
        (status.ready.ok, status.timing) = (false, Some(timing()));
        status.ready.reason = reason::NO_CONTACT.to_owned();
        change(&mut status);
        let found = findings(&facts([status]));
        let finding = found.iter().find(|it| it.code == "not_ready");
        assert!(
            finding.is_some_and(|it| it.fix.on_hosts.contains(words)),
            "{words}: {finding:?}"
        );
    }
}

#[test]
fn a_link_that_is_down_is_a_fault_if_it_leads_to_the_leader() {
    for (to, link, severity) in [
        (0, "link xmpp1 - xmpp2", Severity::Fault),
        (1, "link xmpp2 - xmpp3", Severity::Warning),
    ] {
        let cut = with(2, |status| {
            // A node that does not reach the leader may not know who leads.
            (status.peers[to].reachable, status.peers[to].leader) = (false, false);
        });
        assert_eq!(only(&cut, Code::LinkDown, link).severity, severity);
    }
    let mut alone = sample(2);
    alone.peers[0].reachable = false;
    let finding = only(&facts([alone]), Code::LinkDown, "link xmpp1 - xmpp2");
    assert_eq!(finding.severity, Severity::Fault);
}

#[test]
fn a_long_round_trip_is_told_with_a_grace_that_would_do() {
    let far = |ms: u64| {
        with(3, |status| {
            status.timing = Some(timing());
            status.peers[0].round_trip_us = Some(ms * 1_000);
        })
    };
    assert_eq!(codes(&far(500)), []);
    for (ms, words) in [
        (501, "timing.quorum_grace to \"7s\""),
        (800, "timing.quorum_grace to \"10s\""),
        (48_000, "timing.quorum_grace to \"600s\""),
        (48_001, "no setting"),
    ] {
        let finding = only(&far(ms), Code::RoundTripTooLong, "link xmpp1 - xmpp3");
        assert!(
            finding
                .what
                .contains(&format!("xmpp1 and xmpp3 is {ms} ms"))
        );
        assert!(
            finding.fix.on_hosts.contains(words),
            "{}",
            finding.fix.on_hosts
        );
    }
}

#[test]
fn a_disk_is_slow_by_the_heartbeat_in_force_and_no_advice_lowers_the_grace() {
    let with_heartbeat = |heartbeat_ms| {
        with(3, |status| {
            status.disk = Some(DiskStatus {
                syncs: 512,
                sync_p99_us: 80_000,
                heartbeat_us: 50_000,
                ..DiskStatus::default()
            });
            status.timing = Some(TimingStatus {
                heartbeat_ms,
                configured_quorum_grace_ms: 20_000,
                ..timing()
            });
        })
    };
    assert_eq!(codes(&with_heartbeat(150)), []);
    let finding = only(&with_heartbeat(70), Code::SlowDisk, "node xmpp3");
    assert!(finding.evidence[0].contains("70 ms"), "{finding:?}");
    assert!(finding.fix.on_hosts.contains("quorum_grace = \"20000ms\""));
}
