//! Offline messages in the store.

mod bounds;
mod gaps;

use std::ops::Range;

use super::rooms::{Fixture, client, full, session};
use super::*;
use xmpp_core::modules::abuse::{self, Object};
use xmpp_core::modules::store::{self, Model};
use xmpp_core::modules::transfer::{self, Part};
use xmpp_core::modules::{archive, offline, offload};

const DAN: &str = "dan@example.test";

/// Four users, of whom none is available, and a store.
struct Post(Fixture, Model);

impl Post {
    fn new() -> Self {
        Self::of(Fixture::new())
    }

    fn of(mut fixture: Fixture) -> Self {
        fixture.harness.start_store();
        Self(fixture, Model::default())
    }

    fn router(&self) -> &Router {
        &self.0.harness.router
    }

    /// Sends messages whose ids are the sender's name and a number.
    fn write(&mut self, from: &str, to: &str, numbers: Range<u32>) {
        for number in numbers {
            let rest = format!("to='{to}' type='chat' id='{from}{number}'><body>secret</body>");
            self.0.say(from, "message", &rest);
        }
    }

    /// Lets the store work, and continues with the state of a snapshot.
    fn serve(&mut self) {
        let copy = restored(&snapshot(self.router())).expect("whole");
        assert_eq!(&copy, self.router());
        self.0.harness.router = copy;
        self.0.harness.serve_store(&mut self.1);
    }

    fn wait(&mut self, seconds: u64) {
        self.0.harness.wait(seconds);
        self.serve();
    }

    /// The numbers of Dan's messages in memory and in the store.
    fn places(&self) -> (usize, u64) {
        let dan = self.router().user("dan").expect("there");
        assert_eq!(dan.offline_backlog().messages(), self.1.rows.len() as u64);
        (dan.offline.len(), dan.offline_backlog().messages())
    }

    /// Takes the ids of the messages in a user's queue.
    fn take(&mut self, user: &str) -> Vec<String> {
        let queue = self.0.harness.session(session(user)).queue.items();
        let ids = queue
            .filter(|it| it.stanza.kind == Kind::Message)
            .map(short)
            .collect();
        self.0.heard(user);
        ids
    }

    /// Takes messages until the store brings no more.
    fn read(&mut self, user: &str) -> Vec<String> {
        let mut all = Vec::new();
        loop {
            self.serve();
            match self.take(user) {
                more if more.is_empty() => return all,
                more => all.extend(more),
            }
        }
    }

    fn log_in(&mut self) {
        self.0.say("dan", "presence", ">");
    }

    fn delete(&mut self, object: Object) {
        let command = abuse::Command::Delete {
            owner: accounts::jid("dan"),
            object,
            expected: abuse::deletions(self.router()),
        };
        self.0.harness.propose(1, &command.into());
        self.serve();
    }
}

fn ids(from: &str, numbers: Range<u32>, suffix: &str) -> Vec<String> {
    numbers.map(|it| format!("{from}{it}{suffix}")).collect()
}

#[test]
fn messages_leave_memory_after_a_minute_and_arrive_once_in_order() {
    let mut post = Post::new();
    post.wait(0);
    post.write("ann", DAN, 0..300);
    post.wait(30);
    assert_eq!(post.places(), (300, 0));
    let sent: Vec<Item> = post
        .router()
        .user("dan")
        .expect("there")
        .offline
        .items()
        .cloned()
        .collect();
    post.wait(31);
    post.0.forget();
    assert_eq!(post.places(), (0, 300));
    assert_eq!(
        (post.router().queued(), post.router().queued_bytes()),
        (300, 0)
    );
    assert_eq!(post.router().user_totals().offline_stanzas, 300);

    post.log_in();
    post.serve();
    let queue = post.0.harness.session(session("dan")).queue.items();
    let got = queue.filter(|it| it.stanza.kind == Kind::Message);
    assert!(got.eq(&sent), "with their texts, ids and times");
    post.take("dan");
    assert_eq!((post.places(), post.router().queued()), ((0, 0), 0));
}

#[test]
fn a_held_message_and_its_carbon_reach_different_clients_after_the_best_resource_has_changed() {
    let mut post = Post::new();
    post.wait(0);
    post.write("ann", DAN, 0..1);
    post.wait(61);
    post.log_in();
    let carbons = "<enable xmlns='urn:xmpp:carbons:2'/>";
    let stream = post.0.harness.propose(2, &client("dan", 50, "two"));
    let enable = format!("<iq from='{DAN}/two' to='{DAN}' type='set' id='c'>{carbons}</iq>");
    post.0.harness.send(2, 50, stream, &[&enable]);
    post.write("ann", DAN, 1..2);
    let better = format!("<presence from='{DAN}/two'><priority>5</priority></presence>");
    post.0.harness.send(2, 50, stream, &[&better]);
    assert_eq!(post.read("dan"), ["ann1"]);
    let other = post.0.harness.queue(50).concat();
    assert_eq!(other.matches("id='ann1'").count(), 1, "{other}");
    assert_eq!(other.matches("id='ann0'").count(), 1, "{other}");
}

#[test]
fn without_a_store_or_below_level_6_messages_stay_in_memory() {
    let below = Post::of(Fixture::new().at_level(Level(5)));
    for mut post in [below, Post(Fixture::new(), Model::default())] {
        post.write("ann", DAN, 0..3);
        assert_eq!(post.router().deadline(), None);
        post.0.harness.propose(1, &Command::Tick);
        assert_eq!(post.places(), (3, 0));

        post.0.harness.wait(0);
        post.0.harness.start_store();
        post.0.harness.raise();
        post.wait(0);
        assert_eq!(post.places(), (0, 3), "they migrate");
        post.log_in();
        assert_eq!(post.read("dan"), ids("ann", 0..3, ""));
    }
}

#[test]
fn a_migration_continues_from_a_snapshot() {
    let mut post = Post::of(Fixture::new().at_level(Level(5)));
    post.0.harness.wait(0);
    for number in 0..300 {
        let put = Command::PutUser {
            name: &format!("u{number}"),
            expected: 0,
            sealed: b"sealed",
            max_users: 999,
        };
        post.0.harness.propose(1, &put);
        post.write("ann", &format!("u{number}@{DOMAIN}"), 0..1);
    }
    post.0.harness.raise();
    post.serve();
    assert!((1..300).contains(&post.1.rows.len()), "one step is bounded");
    assert_eq!(offload::pending(post.router()), 304 - 256);
    post.wait(0);
    assert_eq!(offload::pending(post.router()), 0);
    assert_eq!((post.1.rows.len(), post.router().queued()), (300, 300));
    assert_eq!(post.router().deadline(), None);
}

#[test]
fn a_later_message_does_not_overtake_stored_ones_of_its_sender() {
    let mut post = Post::new();
    post.write("ann", DAN, 0..2);
    post.wait(61);
    post.log_in();
    post.write("ann", DAN, 2..3);
    post.write("ann", &full("dan"), 3..4);
    post.write("bob", DAN, 0..1);
    assert_eq!(post.take("dan"), ["bob0"]);
    assert_eq!(post.read("dan"), ids("ann", 0..4, ""));
}

#[test]
fn messages_outlast_a_store_that_does_not_answer() {
    let mut post = Post::new();
    post.write("ann", DAN, 0..2);
    post.wait(61);
    post.log_in();
    post.0.harness.fail_lookup();
    post.write("ann", DAN, 2..3);
    post.write("bob", DAN, 0..1);
    assert_eq!(post.take("dan"), ["bob0"]);
    assert_eq!(store::journal(post.router()).lookups().len(), 0);
    post.wait(3);
    assert_eq!(post.read("dan"), ids("ann", 0..3, ""));
}

#[test]
fn unconfirmed_messages_return_to_the_store_in_front_of_the_others() {
    let mut post = Post::of(Fixture::with_limits(Limits {
        queue_stanzas: 700,
        ..Limits::default()
    }));
    post.write("ann", DAN, 0..340);
    post.write("bob", DAN, 0..170);
    post.wait(61);
    post.log_in();
    post.serve();
    assert_eq!(
        post.places(),
        (0, 10),
        "a client with enough to read gets no more"
    );
    let stream = post.0.streams[3];
    post.0.harness.detach(2, session("dan"), stream, true);
    post.wait(61);
    assert_eq!(post.places(), (0, 510));

    post.0.streams[3] = post
        .0
        .harness
        .propose(2, &client("dan", session("dan"), "r"));
    post.log_in();
    assert_eq!(
        post.read("dan"),
        [ids("ann", 0..340, ""), ids("bob", 0..170, "")].concat()
    );
}

#[test]
fn a_client_that_only_binds_gets_the_messages_for_its_address() {
    let mut post = Post::new();
    let stream = post.0.streams[3];
    post.0.harness.detach(2, session("dan"), stream, true);
    post.write("ann", DAN, 0..1);
    post.write("bob", &full("dan"), 0..1);
    post.wait(61);
    post.0.streams[3] = post
        .0
        .harness
        .propose(2, &client("dan", session("dan"), "r"));
    assert_eq!(post.read("dan"), ["bob0"]);
    post.wait(61);
    assert_eq!(post.places(), (0, 1));
}

#[test]
fn stored_messages_count_for_the_limits_of_their_queue_only() {
    let mut post = Post::of(Fixture::with_limits(Limits {
        queue_stanzas: 8,
        ..Limits::default()
    }));
    post.write("ann", DAN, 0..4);
    post.wait(61);
    post.write("ann", DAN, 4..5);
    post.write("bob", DAN, 0..1);
    assert_eq!(post.take("ann"), ["ann4!resource-constraint"]);
    assert_eq!(post.places(), (1, 4));
}

#[test]
fn messages_count_for_the_daily_quota_without_an_archive() {
    let mut post = Post::new();
    let settings = archive::Settings {
        daily_bytes: Some(250),
        ..archive::Settings::default()
    };
    post.0
        .harness
        .propose(1, &archive::Command::Set(settings).into());
    post.write("ann", DAN, 0..3);
    assert_eq!(post.take("ann"), ["ann2!resource-constraint"]);
}

#[test]
fn the_stored_messages_of_a_removed_user_are_returned_and_erased() {
    let mut post = Post::new();
    post.write("ann", DAN, 0..260);
    post.wait(61);
    post.0
        .harness
        .propose(1, &Command::RemoveUser { name: "dan" });
    assert_eq!(post.router().queued(), 260);
    let query = offline::next_return(post.router()).expect("a query");
    let page = post.1.query(&query).expect("a page");
    let head = offline::Backlog::head(&page.rows[0]);
    assert!(!String::from_utf8_lossy(&head.data.0).contains("secret"));

    post.serve();
    post.0
        .harness
        .propose(1, &offline::Command::Return(query, page).into());
    assert_eq!(post.take("ann"), ids("ann", 0..260, "!service-unavailable"));
    assert_eq!((post.1.rows.len(), post.router().queued()), (0, 0));
    assert_eq!(post.router().ledger().expired, 260);
}

#[test]
fn an_administrator_deletes_the_stored_messages_of_one_sender() {
    let mut post = Post::new();
    post.write("ann", DAN, 0..2);
    post.write("bob", DAN, 0..2);
    post.wait(61);
    let rows: Vec<_> = post.1.rows.values().cloned().collect();
    let of_ann = Object::OfflineMessages(Some(accounts::jid("ann")));
    let stored = of_ann.among(post.1.cursor, &rows).expect("some");
    post.delete(stored.clone());
    post.delete(stored);
    assert_eq!(post.take("ann"), ids("ann", 0..2, "!service-unavailable"));
    post.log_in();
    assert_eq!(post.read("dan"), ids("bob", 0..2, ""));
}

#[test]
fn an_export_has_the_messages_in_the_store_and_in_memory() {
    let mut post = Post::new();
    post.write("ann", DAN, 0..2);
    post.wait(61);
    post.write("ann", DAN, 2..3);
    let dan = BareJid::of(DAN).expect("bare");
    let rows = post.0.harness.stored_rows(dan, &post.1);
    let Some(Part::Waiting(mut all)) = transfer::export(post.router(), dan, &rows)
        .expect("a user")
        .pop()
    else {
        panic!("no messages");
    };
    let exported = all
        .iter()
        .filter_map(|it| it.stanza().id().map(String::from));
    assert_eq!(exported.collect::<Vec<_>>(), ids("ann", 0..3, ""));

    transfer::drop_waiting(
        &mut all,
        &rows.0.into_values().flatten().collect::<Vec<_>>(),
    );
    let part = Part::Waiting(all);
    assert!(matches!(
        part.cost(post.router(), dan),
        ("state_bytes", 0, 1..)
    ));
    let import = transfer::Command::Add(dan.to_jid(), part);
    post.0.harness.propose(1, &import.into());
    post.serve();
    assert_eq!(post.places(), (0, 3), "importing it adds nothing");
}
