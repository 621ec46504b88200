//! When a leader makes way for another member, and when a late member takes users again.

use std::sync::Arc;

use xmpp_node::admin::Control as _;
use xmpp_node_api::admin::{Member, Request};
use xmpp_node_api::status::SlowCause;
use xmpp_replication::consensus::handover::LeaderDuty;

use super::first_seed;
use super::slowness::{Cluster, SETTLING, Slowness};
use super::ways::Distances;

/// Machine 0, which founds the cluster, is 70 ms from the other two.
const ONE_FAR: Distances = Distances {
    round_trips: [70, 0, 70],
    jitter: 10,
};

fn cluster(distances: Distances) -> Cluster {
    let mut cluster = Cluster::new(first_seed(), 3, distances);
    cluster.talks = false;
    cluster
}

fn webhook() -> LeaderDuty {
    LeaderDuty::Webhook("shop".to_owned())
}

impl Cluster {
    /// From now on, only these machines fail at a duty, whose service they do not reach.
    fn cut(&mut self, duty: &LeaderDuty, hosts: &[usize]) {
        for (at, host) in self.world.hosts.iter_mut().enumerate() {
            host.unreachable.retain(|it| it != duty);
            host.unreachable
                .extend(hosts.contains(&at).then(|| duty.clone()));
        }
    }

    /// Lets a second pass, in which the leader posts to the webhook in vain.
    fn work(&mut self) {
        for host in self.world.hosts.iter().filter(|it| it.leads()) {
            let node = Arc::clone(host.node().expect("it leads"));
            host.run(async move { node.consensus.note_duty(webhook(), true) });
        }
        self.pass(1000);
    }

    /// The next leader, which one election must find.
    #[track_caller]
    fn hands_over(&mut self) -> usize {
        let term = self.term();
        let end = self.world.now + SETTLING;
        while self.term() == term {
            assert!(self.world.now < end, "the leader stays");
            self.work();
        }
        self.pass(2000);
        assert_eq!(self.term(), term + 1);
        self.leader()
    }

    #[track_caller]
    fn keeps_leader(&mut self) {
        let term = self.term();
        (0..SETTLING / 1000).for_each(|_| self.work());
        assert_eq!(self.term(), term);
    }

    fn appoint(&mut self, host: usize) {
        let leader = self.leader();
        let node = Arc::clone(&self.nodes[leader]);
        let to = Some(Member::Name(self.world.hosts[host].name.clone()));
        self.world.hosts[leader].run(async move {
            let done = node.call(Request::TransferLeader { to }).await;
            done.expect("the member is well");
        });
        self.pass(2000);
        assert_eq!(self.leader(), host);
    }

    /// The slow machines in the status of this one.
    fn named_by(&self, host: usize) -> Vec<(usize, SlowCause)> {
        let clock = self.world.hosts[host].handle().expect("it runs");
        let _its_time = clock.enter();
        let status = self.nodes[host].status_without_digest();
        let hosts = self.world.hosts.iter().enumerate();
        let named = hosts.filter_map(|(at, it)| Some((at, status.slow_cause(&it.name)?)));
        named.collect()
    }
}

#[test]
fn a_leader_hands_a_duty_only_to_a_member_that_reaches_its_service() {
    let mut cluster = cluster(Distances::default());
    for duty in [LeaderDuty::Database, webhook()] {
        cluster.cut(&duty, &[0, 1, 2]);
    }
    cluster.keeps_leader();

    cluster.cut(&webhook(), &[0, 2]);
    assert_eq!(cluster.hands_over(), 1);

    // The webhook has had its hand-over for ten minutes, but that does not hold for PostgreSQL.
    cluster.cut(&webhook(), &[1]);
    cluster.keeps_leader();
    cluster.cut(&LeaderDuty::Database, &[0, 1]);
    assert_eq!(cluster.hands_over(), 2);
    assert_eq!(cluster.has_shut, [false; 3]);
}

#[test]
fn postgresql_outranks_distance_and_distance_outranks_other_duties() {
    let mut cluster = cluster(ONE_FAR);
    cluster.cut(&webhook(), &[1, 2]);
    assert_ne!(cluster.hands_over(), 0);
    cluster.keeps_leader();

    cluster.cut(&LeaderDuty::Database, &[1, 2]);
    assert_eq!(cluster.hands_over(), 0);
    cluster.keeps_leader();

    cluster.cut(&LeaderDuty::Database, &[1]);
    assert_eq!(cluster.hands_over(), 2);
    assert_eq!(cluster.named_by(2), [], "distance is no fault");
}

#[test]
fn an_appointed_leader_stays_until_it_becomes_slower_or_fails_a_duty() {
    let mut cluster = cluster(ONE_FAR);
    assert_ne!(cluster.hands_over(), 0);
    cluster.appoint(0);
    cluster.keeps_leader();
    cluster.cut(&webhook(), &[0]);
    assert_ne!(cluster.hands_over(), 0);

    cluster.appoint(0);
    cluster.slow_down(0, Slowness::Far(180));
    assert_ne!(cluster.hands_over(), 0);
    assert_eq!(cluster.named_by(1), [(0, SlowCause::Link)]);
}

#[test]
fn a_leader_that_loses_packets_or_flaps_is_named_and_hands_over() {
    for slowness in [Slowness::Loss(15), Slowness::Flapping(300)] {
        let mut cluster = cluster(Distances::default());
        cluster.slow_down(0, slowness);
        cluster.pass(SETTLING);

        assert_ne!(cluster.leader(), 0, "{slowness:?}");
        assert_eq!(cluster.named_by(1), [(0, SlowCause::Link)]);
        assert_eq!(cluster.has_shut[1..], [false; 2]);
    }
}

#[test]
fn a_leader_is_not_blamed_for_followers_that_pause() {
    let mut cluster = cluster(Distances::default());
    let term = cluster.term();
    for round in 0..6 {
        for follower in [1, 2] {
            cluster.world.hosts[follower].frozen = Some((cluster.world.now, 900));
            cluster.pass(2100);
            assert_eq!(cluster.named_by(0), [], "in round {round}");
        }
    }
    assert_eq!(cluster.term(), term);
}

#[test]
fn a_saturated_member_keeps_its_leadership_and_its_users() {
    let mut cluster = cluster(ONE_FAR);
    cluster.talks = true;
    for (host, slowness) in [
        (0, Slowness::Saturated),
        (2, Slowness::Saturated),
        (2, Slowness::Disk(900)),
    ] {
        cluster.slow_down(host, slowness);
    }
    cluster.keeps_leader();
    assert_eq!(cluster.has_shut, [false; 3]);
}

#[test]
fn a_late_member_takes_users_again_after_a_while_or_when_it_is_needed() {
    let mut cluster = cluster(Distances::default());
    cluster.slow_down(2, Slowness::Disk(2000));
    cluster.talks = true;
    assert_eq!(cluster.get_over_slow_minority()[2], None);
    for host in 0..3 {
        assert_eq!(cluster.named_by(host), [(2, SlowCause::Disk)]);
    }

    cluster.talks = false;
    cluster.heal();
    cluster.pass(2500);
    assert!(!cluster.takes_users(2) && !cluster.world.hosts[2].is_ready());

    cluster.world.hosts[1].frozen = Some((cluster.world.now, 8000));
    cluster.pass(6500);
    assert!(cluster.takes_users(2) && cluster.world.hosts[2].is_ready());
    assert_eq!(cluster.named_by(0), [(2, SlowCause::Disk)]);
    cluster.finish();
}

#[test]
fn a_leader_is_elected_if_the_quorum_needs_a_slow_disk() {
    let mut cluster = cluster(Distances::default());
    cluster.slow_down(2, Slowness::Disk(900));
    cluster.pass(15_000);

    cluster.world.hosts[0].lose_power();
    cluster.pass(1000);
    cluster.world.until("the others serve", 15_000, |world| {
        world.leader().is_some() && world.hosts[1].is_ready()
    });
}
