//! Each row of the table of the module, and random streams.

use openraft::testing::log_id;

use super::super::types::{Batch, Entry, Payload, Vote};
use super::*;

/// A leader's log, and what a member got of it.
struct Stream {
    pacing: Pacing,
    urgency: Urgency,
    now: Instant,
    /// The last entry and the last committed one.
    leader: (u64, u64),
    member: (u64, u64),
    messages: usize,
}

fn id(index: u64) -> LogId {
    log_id::<TypeConfig>(1, 1, index)
}

impl Stream {
    /// The member has just got the first entry, amid steady traffic.
    fn busy(quick: bool) -> Self {
        let mut stream = Self {
            pacing: Pacing::default(),
            urgency: Urgency {
                quick,
                last_relevant: 0,
            },
            now: Instant::now(),
            leader: (0, 0),
            member: (0, 0),
            messages: 0,
        };
        assert_eq!(stream.append(10), (1, 0), "the first one never waits");
        stream.pacing.busy = Some((stream.now - MIN_BURST_TIME, stream.now));
        stream
    }

    fn append(&mut self, bytes: usize) -> (u64, u64) {
        self.push(vec![Entry {
            log_id: id(self.leader.0 + 1),
            payload: Payload::Normal(Batch(vec![0; bytes].into())),
        }])
    }

    fn commit(&mut self, index: u64) -> (u64, u64) {
        self.leader.1 = index;
        self.push(Vec::new())
    }

    fn push(&mut self, entries: Vec<Entry>) -> (u64, u64) {
        let append = Append {
            vote: Vote::new_committed(1, 1),
            prev_log_id: Some(id(self.leader.0)),
            leader_commit: Some(id(self.leader.1)),
            entries,
        };
        self.leader.0 += append.entries.len() as u64;
        self.pacing.push(append, self.now);
        self.after(Duration::ZERO)
    }

    fn concern(&mut self, index: u64) -> (u64, u64) {
        self.urgency.last_relevant = index;
        self.after(Duration::ZERO)
    }

    fn after(&mut self, time: Duration) -> (u64, u64) {
        self.now += time;
        if let Some(sent) = self.pacing.due(self.urgency, self.now) {
            assert_eq!(sent.prev_log_id, Some(id(self.member.0)));
            for entry in &sent.entries {
                self.member.0 += 1;
                assert_eq!(entry.log_id, id(self.member.0));
            }
            self.member.1 = sent.leader_commit.expect("has one").index;
            self.messages += 1;
        }
        self.member
    }
}

#[test]
fn light_traffic_never_waits() {
    let mut stream = Stream::busy(false);
    stream.after(MAX_HOLD_TIME);
    for index in 2..12 {
        assert_eq!(stream.append(10).0, index);
        assert_eq!(stream.commit(index), (index, index));
        stream.after(MIN_BURST_TIME / 10);
    }
    assert_eq!(stream.append(10), (11, 11), "now it is steady");
}

#[test]
fn a_quick_member_gets_entries_at_once_and_the_commit_index_with_them() {
    let mut stream = Stream::busy(true);
    assert_eq!(stream.commit(1), (1, 0));
    assert_eq!(stream.append(10), (2, 1));
}

#[test]
fn another_member_gets_many_entries_in_one_message() {
    let mut stream = Stream::busy(false);
    for index in 2..=10 {
        stream.append(10);
        stream.commit(index);
        assert_eq!(stream.after(MIN_HEDGE), (1, 0));
    }
    assert_eq!(
        (stream.after(MAX_HOLD_TIME), stream.messages),
        ((10, 10), 2)
    );
}

#[test]
fn all_members_get_an_entry_that_is_not_committed_in_time() {
    let mut stream = Stream::busy(false);
    stream.append(10);
    stream.after(MIN_HEDGE / 2);
    assert_eq!(stream.append(10), (1, 0));
    assert_eq!(stream.after(MIN_HEDGE / 2), (3, 0));
}

#[test]
fn the_time_for_a_commit_follows_the_disks_but_not_a_single_stall() {
    let mut stream = Stream::busy(false);
    let mut commits = |count, each: Duration| {
        let before = stream.messages;
        for _ in 0..count {
            stream.append(10);
            stream.after(each);
            stream.commit(stream.leader.0);
        }
        (stream.messages - before, stream.pacing.hedge())
    };
    commits(40, 2 * MIN_HEDGE);
    let (messages, hedge) = commits(100, 2 * MIN_HEDGE);
    assert_eq!(messages, 5, "one for each HOLD");
    assert!(
        (5 * MIN_HEDGE..=6 * MIN_HEDGE).contains(&hedge),
        "{hedge:?}"
    );
    let (messages, hedge) = commits(1, MAX_HEDGE / 2);
    assert!(
        messages == 1 && hedge < 8 * MIN_HEDGE,
        "{messages}, {hedge:?}"
    );
    assert_eq!(commits(40, MIN_HEDGE / 10).1, MIN_HEDGE);
    assert_eq!(commits(40, MAX_HOLD_TIME).1, MAX_HEDGE);
}

#[test]
fn a_member_that_is_concerned_gets_what_is_committed_and_no_more() {
    let mut stream = Stream::busy(false);
    stream.append(10);
    stream.append(10);
    assert_eq!(stream.commit(2), (1, 0));
    assert_eq!(stream.concern(2), (2, 2));
    assert_eq!(stream.commit(3), (2, 2));
    let rest = stream.pacing.finish().expect("one entry is left");
    assert_eq!((rest.prev_log_id, end(&rest)), (Some(id(2)), Some(id(3))));
}

#[test]
fn a_member_that_is_often_concerned_races_the_others_only_now_and_then() {
    let mut stream = Stream::busy(false);
    stream.commit(1);
    let mut races = 0;
    for index in 2..=201 {
        stream.after(RACE_INTERVAL / 50);
        races += usize::from(stream.append(10).0 == index);
        stream.commit(index);
        if index % 3 == 0 {
            assert_eq!(stream.concern(index), (index, index));
        }
    }
    assert_eq!(races, 4);
}

#[test]
fn much_is_not_held_back() {
    let mut stream = Stream::busy(false);
    assert_eq!(stream.append(MUCH_BYTES - 1), (1, 0));
    assert_eq!(stream.append(1), (3, 0));
}

#[test]
fn whatever_happens_a_member_gets_everything_in_order_and_in_time() {
    for seed in crate::seeds::chosen(0..200) {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut stream = Stream::busy(false);
        for _ in 0..300 {
            let (last, committed) = stream.leader;
            stream.urgency.quick ^= random.u8(..50) == 0;
            let member = match random.u8(..10) {
                0..4 => stream.append(random.usize(..20_000)),
                4..7 => stream.commit(random.u64(committed..=last)),
                7 => stream.concern(committed),
                _ => stream.after(Duration::from_micros(random.u64(..1500))),
            };
            assert!(
                member.0.min(member.1) >= stream.urgency.last_relevant,
                "{seed}"
            );
            assert!(stream.leader.0 - member.0 < MUCH_ENTRIES as u64, "{seed}");
            let max = if member.0.max(stream.leader.1) < stream.leader.0 {
                stream.pacing.hedge()
            } else {
                MAX_HOLD_TIME
            };
            match stream.pacing.deadline() {
                Some(at) => assert!(stream.now < at && at <= stream.now + max, "{seed}"),
                None => assert_eq!(member, stream.leader, "{seed}"),
            }
        }
    }
}
