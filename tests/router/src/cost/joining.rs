//! Budgets for presences in a room. Their work grows with the occupants, so it is counted for each.

use super::*;

/// The work for one occupant is the difference between a room of so many and one of twice as many.
const OCCUPANTS: u64 = 16;

/// The work of each member, to apply a presence and the acknowledgements of all that it causes.
#[derive(Debug)]
struct Work {
    allocations: u64,
    /// Look-ups of sessions and of users.
    lookups: (u64, u64),
}

/// Each occupant gets a copy of the newcomer's presence, and the newcomer gets that of each
/// occupant.
#[test]
fn a_join_stays_within_its_budget_for_each_occupant() {
    let budget = Work {
        allocations: 4,
        lookups: (6, 0),
    };
    for_each_occupant(Crowd::join).assert_within(&budget);
}

/// The copies of a presence are the first of the two parts of a join.
#[test]
fn a_change_of_presence_stays_within_its_budget_for_each_occupant() {
    let budget = Work {
        allocations: 1,
        lookups: (5, 0),
    };
    for_each_occupant(Crowd::change_presence).assert_within(&budget);
}

#[test]
fn a_join_of_a_small_room_stays_within_its_budget() {
    let budget = Work {
        allocations: 52,
        lookups: (17, 8),
    };
    Crowd::new(1).join().assert_within(&budget);
}

impl Work {
    fn assert_within(&self, budget: &Self) {
        println!("{self:?}");
        assert!(
            self.allocations <= budget.allocations
                && self.lookups.0 <= budget.lookups.0
                && self.lookups.1 <= budget.lookups.1,
            "a presence takes {self:?}, and its budget is {budget:?}"
        );
    }
}

/// Rounds down, which leaves out containers that grow now and then.
fn for_each_occupant(step: fn(Crowd) -> Work) -> Work {
    let [few, many] = [OCCUPANTS, 2 * OCCUPANTS].map(|it| step(Crowd::new(it)));
    let each = |few: u64, many: u64| many.saturating_sub(few) / OCCUPANTS;
    Work {
        allocations: each(few.allocations, many.allocations),
        lookups: (
            each(few.lookups.0, many.lookups.0),
            each(few.lookups.1, many.lookups.1),
        ),
    }
}

/// A room whose occupants have confirmed everything, and one more client outside.
struct Crowd {
    harness: Harness,
    /// The last one is the newcomer.
    clients: Vec<Client>,
}

struct Client {
    name: String,
    session: u128,
    stream: u64,
}

impl Crowd {
    fn new(occupants: u64) -> Self {
        let mut fixture = with_archives(Fixture::with_room(&["ann"]));
        fixture.configure("ann", &[("persistentroom", "1")]);
        fixture.leave("ann");

        let mut harness = fixture.harness;
        let clients = (0..=occupants).map(|it| Client::bind(&mut harness, it));
        let clients: Vec<_> = clients.collect();
        let mut crowd = Self { harness, clients };
        for number in 0..crowd.clients.len() - 1 {
            crowd.send(number, X);
        }
        crowd
    }

    fn join(mut self) -> Work {
        let newcomer = self.clients.len() - 1;
        let (work, received) = self.send(newcomer, X);
        // The newcomer also gets its own presence and the subject.
        assert_eq!(received, 2 * newcomer + 2);
        work
    }

    fn change_presence(mut self) -> Work {
        self.clients.pop();
        let (work, received) = self.send(0, "<show>away</show>");
        assert_eq!(received, self.clients.len());
        work
    }

    /// Sends a client's presence to the room, and lets all confirm what they get. Returns the work
    /// and the number of these stanzas.
    fn send(&mut self, sender: usize, content: &str) -> (Work, usize) {
        let (harness, sender) = (&mut self.harness, &self.clients[sender]);
        let (from, nick) = (full(&sender.name), &sender.name);
        let presence = format!("<presence from='{from}' to='{ROOM}/{nick}'>{content}</presence>");
        let command = pack(id(sender.session), sender.stream, &[&presence]);

        let mut total = Cost::default();
        apply_counting_lookups(harness, &command, &mut total);
        let mut received = 0;
        for client in &self.clients {
            let queue = &harness.session(client.session).queue;
            received += queue.len();
            let acknowledge = Command::Acknowledge {
                session: id(client.session),
                stream: client.stream,
                upto: queue.end(),
            };
            apply_counting_lookups(harness, &[acknowledge.encode()], &mut total);
        }
        check(&harness.router);

        let work = Work {
            allocations: total.applying,
            lookups: total.lookups,
        };
        (work, received)
    }
}

impl Client {
    fn bind(harness: &mut Harness, number: u64) -> Self {
        let (name, session) = (format!("user{number:02}"), 100 + u128::from(number));
        let user = Command::PutUser {
            name: &name,
            expected: 0,
            sealed: b"sealed",
            max_users: 100,
        };
        harness.propose(1, &user);
        let bind = Command::BindResource {
            session: id(session),
            username: &name,
            generation: 1,
            resource: "r",
            on_conflict: OnConflict::Replace,
            max: 1,
        };
        let stream = harness.propose(2, &bind);
        Self {
            name,
            session,
            stream,
        }
    }
}
