//! Limits. A full queue causes an error and blocks nobody.

mod size;

use super::*;

fn limits(queue_stanzas: u32, queue_bytes: u64, state_bytes: u64) -> Limits {
    Limits {
        queue_stanzas,
        queue_bytes,
        state_bytes,
        bridges: 4,
    }
}

/// Bridges `a` and `b` with these limits; `a` sends `ids` to `b` one by one.
fn sent(limits: Limits, ids: &[&str]) -> Harness {
    let mut cluster = Harness::with_limits(limits);
    let a = cluster.bind(2, 1, "a", true);
    cluster.bind(2, 2, "b", true);
    for id in ids {
        cluster.send(2, 1, a, &[&message("a", "b", id)]);
    }
    cluster
}

#[test]
fn a_full_queue_is_answered_at_once_and_takes_again_when_there_is_room() {
    let mut cluster = sent(limits(2, 1 << 20, 1 << 20), &["1", "2", "3"]);
    assert_eq!(cluster.waiting(2), ["1", "2"]);
    assert_eq!(cluster.waiting(1), ["3!resource-constraint"]);
    assert_eq!(cluster.session(1).accepted, 3);
    cluster.acknowledge(2, 2, 2, 1);
    cluster.send(2, 1, 1, &[&message("a", "b", "4")]);
    assert_eq!(cluster.waiting(2), ["2", "4"]);
}

#[test]
fn bytes_of_a_queue_and_of_all_queues_are_bounded() {
    let cost = 96 + message("a", "b", "1").len() as u64;
    for limits in [limits(99, 2 * cost, 1 << 20), limits(99, 1 << 20, 2 * cost)] {
        let cluster = sent(limits, &["1", "2", "3"]);
        assert_eq!(cluster.waiting(2), ["1", "2"]);
        assert_eq!(cluster.waiting(1), ["3!resource-constraint"]);
        assert!(cluster.router.queued_bytes() > 2 * cost);
    }
}

#[test]
fn answers_have_as_much_room_again_and_are_dropped_beyond_it() {
    let mut cluster = sent(limits(2, 1 << 20, 1 << 20), &[]);
    for id in ["1", "2", "3", "4"] {
        cluster.send(2, 1, 1, &[&message("a", "a", id)]);
    }
    assert_eq!(
        cluster.waiting(1),
        ["1", "2", "3!resource-constraint", "4!resource-constraint"]
    );
    cluster.send(2, 1, 1, &[&message("a", "x", "5")]);
    assert_eq!(cluster.waiting(1).len(), 4);
    let ledger = cluster.router.ledger();
    assert_eq!(
        (ledger.bounced, ledger.replies, ledger.replies_dropped),
        (3, 3, 1)
    );
}

#[test]
fn the_largest_limits_do_not_overflow() {
    let cluster = sent(limits(u32::MAX, u64::MAX, u64::MAX), &["1", "2"]);
    assert_eq!(cluster.waiting(2), ["1", "2"]);
}

#[test]
fn a_queue_that_was_long_once_gives_its_room_back() {
    let mut cluster = Harness::new();
    let a = cluster.bind(2, 1, "a", true);
    let texts: Vec<String> = (0..2000)
        .map(|id| message("a", "a", &id.to_string()))
        .collect();
    cluster.send(
        2,
        1,
        a,
        &texts.iter().map(String::as_str).collect::<Vec<_>>(),
    );
    cluster.acknowledge(2, 1, a, 1990);
    let queue = &cluster.session(1).queue;
    assert_eq!(queue.len(), 10);
    assert!(
        testing::capacity(queue) <= 44,
        "{}",
        testing::capacity(queue)
    );
    cluster.acknowledge(2, 1, a, 2000);
    assert!(testing::capacity(&cluster.session(1).queue) <= 16);
}

#[test]
fn what_waits_is_copied_out_of_its_entry_and_no_longer_keeps_it_in_memory() {
    let mut cluster = sent(Limits::default(), &["1", "2"]);
    let pinned = |cluster: &Harness| -> Vec<bool> {
        let items = cluster.session(2).queue.after(0);
        items.map(|item| !item.stanza.bytes.is_unique()).collect()
    };
    let before = (cluster.queue(2), cluster.router.digest());
    // The log holds a second reference to the entry, which shows whether the queue still shares its
    // memory.
    let batch = {
        let mut batch = BatchBuilder::new(0, 64);
        let pieces = pack(id(1), 1, &[&message("a", "b", "3")]);
        batch.chunk(cluster.header(2, cluster.next_request(2), 1), &pieces);
        batch.finish()
    };
    cluster.entry(&batch);
    let index = cluster.index;
    cluster.router.unpin(id(2), index - 1);
    assert_eq!(pinned(&cluster), [false, false, true]);
    cluster.router.unpin(id(2), index);
    assert_eq!(pinned(&cluster), [false, false, false]);
    assert_eq!(cluster.queue(2)[..2], before.0);
    drop(batch);
}

#[test]
fn a_bridge_may_have_less_room_than_others_and_never_more() {
    let own = |queue_stanzas, queue_bytes| BridgeLimits {
        queue_stanzas,
        queue_bytes,
        ..BridgeLimits::default()
    };
    let cost = 96 + message("a", "b", "1").len() as u64;
    for (own, expected) in [
        (own(1, 0), 1),
        (own(9, 0), 2),
        (own(0, cost), 1),
        (own(0, 9 * cost), 2),
    ] {
        let mut cluster = sent(limits(2, 1 << 20, 1 << 20), &[]);
        let domain = format!("b.{DOMAIN}");
        let bound = Command::LimitBridge {
            domain: &domain,
            limits: own,
        };
        cluster.propose(1, &bound);
        for id in ["1", "2", "3"] {
            cluster.send(2, 1, 1, &[&message("a", "b", id)]);
        }
        assert_eq!(cluster.waiting(2).len(), expected, "{own:?}");
        // Everything that is derived from the state is restored.
        let router = &cluster.router;
        assert_eq!(&restored(&snapshot(router)).expect("whole"), router);
        // The next session of the name has the same limits.
        cluster.detach(2, 2, 2, true);
        cluster.bind(2, 3, "b", true);
        assert_eq!(cluster.session(3).limits, own);
    }
    let mut cluster = sent(limits(2, 1 << 20, 1 << 20), &[]);
    cluster.take_events();
    cluster.propose(
        1,
        &Command::LimitBridge {
            domain: "nobody.example.test",
            limits: BridgeLimits::default(),
        },
    );
    let events = cluster.take_events().pop();
    let Some(ApplyEvent::Configured { result, .. }) = events else {
        panic!("{events:?}");
    };
    assert_eq!(result, Err(ConfigureError::Unknown));
}

const STATE: u64 = 64 << 10;
const BRIDGE: u128 = 99;

#[test]
fn whoever_writes_most_to_a_user_who_is_away_leaves_room_for_others() {
    let user = format!("u@{DOMAIN}");
    let mut crowd = Crowd::new(&[("u", 0)]);
    crowd.send("one", &user, "x");
    let cost = crowd.cluster.router.queued_bytes();
    for limits in [limits(8, STATE, STATE), limits(999, 8 * cost, STATE)] {
        let mut crowd = Crowd::with_limits(limits, &[("u", 0)]);
        let mut stored = |sender: &str| {
            let mut count = 0;
            while crowd.send(sender, &user, "x").is_none() {
                count += 1;
            }
            count
        };
        // Half of the space, then half of what is left, and so on.
        assert_eq!([stored("one"), stored("two"), stored("six")], [4, 2, 1]);
        assert_eq!(stored("one"), 0);
    }
}

/// The bridges `a` and `b`, and users whose clients have the resources `r0`, `r1` and so on.
struct Crowd {
    cluster: Harness,
    bridge: u64,
}

impl Crowd {
    /// Creates users, each with this number of clients.
    fn new(users: &[(&str, usize)]) -> Self {
        Self::with_limits(limits(999, STATE, STATE), users)
    }

    fn with_limits(limits: Limits, users: &[(&str, usize)]) -> Self {
        let mut cluster = Harness::with_limits(limits);
        let bridge = cluster.bind(1, BRIDGE, "a", true);
        cluster.bind(1, BRIDGE + 1, "b", true);
        let mut sessions = 0..;
        for (user, resources) in users {
            let put = Command::PutUser {
                name: user,
                expected: 0,
                sealed: b"sealed",
                max_users: 999,
            };
            cluster.propose(1, &put);
            for (number, session) in (0..*resources).zip(&mut sessions) {
                let bind = Command::BindResource {
                    session: id(session),
                    username: user,
                    generation: 1,
                    resource: &format!("r{number}"),
                    on_conflict: OnConflict::Refuse,
                    max: 9,
                };
                cluster.propose(2, &bind);
            }
        }
        Self { cluster, bridge }
    }

    /// Sends messages to these addresses in turn until one is refused. Returns how many more bytes
    /// are queued then.
    fn fill(&mut self, to: &[&str], body: usize) -> u64 {
        let body = "x".repeat(body);
        let began = self.cluster.router.queued_bytes();
        for number in 0.. {
            let to = to[number % to.len()];
            let waited = self.cluster.router.queued_bytes();
            if let Some(answer) = self.send(&number.to_string(), to, &body) {
                assert_eq!(answer, format!("{number}!resource-constraint"));
                return waited - began;
            }
        }
        unreachable!()
    }

    /// Sends a message from an address at the bridge, which is also the `id`. Returns the answer,
    /// if there is one.
    fn send(&mut self, sender: &str, to: &str, body: &str) -> Option<String> {
        let text = format!(
            "<message from='{sender}@a.{DOMAIN}' to='{to}' id='{sender}'><body>{body}</body></message>"
        );
        self.cluster.send(1, BRIDGE, self.bridge, &[&text]);
        let answer = self.cluster.waiting(BRIDGE).pop();
        let end = self.cluster.session(BRIDGE).queue.end();
        self.cluster.acknowledge(1, BRIDGE, self.bridge, end);
        answer
    }
}

#[test]
fn a_user_with_many_resources_leaves_room_for_the_others() {
    let others = ["c", "d", "e", "f", "g", "h"].map(|name| (name, 0));
    let mut crowd = Crowd::new(&[&[("u", 3), ("v", 1)], &others[..]].concat());
    let user = [0, 1, 2].map(|number| format!("u@{DOMAIN}/r{number}"));
    let user = user.each_ref().map(String::as_str);
    // A quarter of the space that the user leaves.
    let came = crowd.fill(&user, 100);
    assert!((STATE / 5 - 400..=STATE / 5).contains(&came), "{came}");
    let away = crowd.fill(&[&format!("u@{DOMAIN}")], 10);
    assert_eq!(away, 0, "away or there, it is one user");
    let came = crowd.fill(&[&format!("v@{DOMAIN}/r0")], 100);
    let share = STATE * 4 / 25;
    assert!(share.abs_diff(came) < 400, "{came}");
    // Bridges have the same limits as before.
    crowd.fill(&[&format!("b.{DOMAIN}")], 100);
    let waits = crowd.cluster.router.queued_bytes();
    assert!((STATE - 400..=STATE).contains(&waits), "{waits}");
}

#[test]
fn whoever_writes_to_all_who_are_away_leaves_room_for_each_and_for_who_is_there() {
    let names: Vec<String> = (0..20).map(|number| format!("u{number}")).collect();
    let mut users: Vec<(&str, usize)> = names.iter().map(|name| (name.as_str(), 0)).collect();
    users.push(("there", 1));
    let mut crowd = Crowd::new(&users);
    for name in &names {
        let came = crowd.fill(&[&format!("{name}@{DOMAIN}")], 10);
        assert!(came > 0, "{name}");
    }
    let waits = crowd.cluster.router.queued_bytes();
    assert!(waits <= STATE * 3 / 4, "{waits}");
    let came = crowd.fill(&[&format!("there@{DOMAIN}/r0")], 100);
    assert!(came > STATE / 20, "{came}");
}
