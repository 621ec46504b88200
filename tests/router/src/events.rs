//! The events of applications. The tests of each subject are in the files of this folder.

mod causes;
mod changes;
mod gaps;
mod webhooks;

use super::rooms::{Fixture, ROOM, client, full, session};
use super::*;
use xmpp_core::jid::Jid;
use xmpp_core::modules::applications::{self, Application};
use xmpp_core::modules::archive;
use xmpp_core::modules::events::{Batch, Entry, Feed, Reader, Settings, Subject, Webhook, feeds};
use xmpp_core::modules::store::{self, Model, RowId};

const NOTHING: [&str; 0] = [];

/// Gives an application a webhook for these types, in these domains.
pub(super) fn subscribe(harness: &mut Harness, name: &str, types: &str, domains: &[&str]) {
    harness.start_store();

    let application = Application {
        name: name.to_owned(),
        version: applications::get(&harness.router, name).map_or(0, |it| it.version),
        domains: domains.iter().map(|it| (*it).to_owned()).collect(),
        ..Application::default()
    };
    let put = applications::Command::Put {
        application: Box::new(application),
        events: Some(Settings {
            types: types.split(' ').map(str::to_owned).collect(),
            webhook: Some(Webhook::default()),
        }),
        adopts_user: false,
        max_users: 9,
    };
    harness.propose(1, &put.into());
}

/// The application `shop`, which reads its events.
pub(super) struct Shop {
    model: Model,
    after: RowId,
}

impl Shop {
    pub(super) fn new(harness: &mut Harness, types: &str) -> Self {
        subscribe(harness, "shop", types, &[]);

        Self {
            model: Model::default(),
            after: feed(harness).last,
        }
    }

    pub(super) fn batch(&mut self, harness: &mut Harness, limit: u32) -> Batch {
        harness.serve_store(&mut self.model);
        assert!(restored(&snapshot(&harness.router)).expect("whole") == harness.router);

        let mut reader = Reader::new("shop", feed(harness), Some(self.after), limit);
        loop {
            let answer = self.model.query(reader.query());
            if let Some(batch) = reader.read(&harness.router, answer).expect("a store") {
                assert!(batch.next.to_string() >= self.after.to_string());
                self.after = batch.next;
                return batch;
            }
        }
    }

    /// All new events and gaps, in short form.
    pub(super) fn news(&mut self, harness: &mut Harness) -> Vec<String> {
        let mut news = Vec::new();
        while self.after < feed(harness).last {
            let batch = self.batch(harness, 3);
            news.extend(batch.gap.then(|| "gap".to_owned()));
            news.extend(batch.events.iter().map(|(_, it)| self.short(it)));
        }
        news
    }

    fn short(&self, entry: &Entry) -> String {
        let local = |jid: &Jid| jid.local().unwrap_or_default().to_owned();
        let words: Vec<String> = match &entry.subject {
            Subject::Message(message, users) => {
                let mut rows = self.model.rows.iter();
                let text = message.archived.and_then(|at| {
                    let (_, row) =
                        rows.find(|(key, row)| (key.0, row.id) == (at.collection, at.id))?;
                    Some(format!("'{}'", row.searched_text()))
                });
                let parties = format!("{}>{}", local(&message.from), local(&message.to));
                [parties]
                    .into_iter()
                    .chain(text)
                    .chain(users.iter().map(local))
                    .collect()
            }
            Subject::User(user, other) => [user].into_iter().chain(other).map(local).collect(),
            Subject::Room(room) => vec![local(&room.jid)],
            Subject::Occupant(_, client) => vec![client.nick.clone(), client.occupants.to_string()],
            Subject::Removal { owner, removal, .. } => {
                let id = removal.origin_id.clone().unwrap_or_default();
                vec![local(owner), id, format!("{:?}", removal.by)]
            }
            Subject::Member { new, .. } => vec![new.as_str().to_owned()],
            Subject::Conversation(user, with, id) => {
                vec![local(user), local(with), id.clone().unwrap_or_default()]
            }
            Subject::Blocklist(user, entries) => vec![local(user), entries.join(" ")],
        };

        format!("{} {}", entry.kind.name(), words.join(" "))
    }
}

fn feed(harness: &Harness) -> &Feed {
    &feeds(&harness.router)["shop"]
}

/// Four users with archives, of whom Ann and Bob are available. The clock stands still.
fn chat(types: &str) -> (Fixture, Shop) {
    let mut fixture = Fixture::new();
    let shop = Shop::new(&mut fixture.harness, types);

    let settings = archive::Settings {
        is_on: true,
        ..archive::Settings::default()
    };
    fixture
        .harness
        .propose(1, &archive::Command::Set(settings).into());
    for user in ["ann", "bob"] {
        fixture.say(user, "presence", ">");
    }

    fixture.harness.wait(1);
    (fixture, shop)
}

/// Ann writes to an address, or to the user of this name.
fn write(fixture: &mut Fixture, to: &str, body: &str) {
    let domain = if to.contains('@') {
        ""
    } else {
        "@example.test"
    };
    let rest = format!("to='{to}{domain}' type='chat' id='{body}'><body>{body}</body>");
    fixture.say("ann", "message", &rest);
}

/// The stream of a user's first client is closed or lost.
fn disconnect(fixture: &mut Fixture, user: &str, is_closed: bool) {
    let stream = fixture.harness.session(session(user)).stream;
    fixture.harness.detach(2, session(user), stream, is_closed);
}

#[test]
fn a_cluster_without_applications_has_no_state_timer_or_record_for_events() {
    let mut fixture = Fixture::with_room(&["ann"]);
    fixture.harness.start_store();

    fixture.enter("bob");
    write(&mut fixture, &full("bob"), "hi");
    disconnect(&mut fixture, "bob", true);

    let router = &fixture.harness.router;
    let state = testing::module_summary(router, "events");
    assert_eq!((state.checksum, store::journal(router).last()), (0, 0));
    assert_eq!(state.deadline, None);
}

#[test]
fn the_level_limits_the_applications_that_have_events() {
    for (level, max) in [(Level(8), 8), (Level::NEWEST, 64)] {
        let mut harness = Fixture::new().at_level(level).harness;
        for number in 0..=max {
            subscribe(&mut harness, &number.to_string(), "*", &[]);
        }
        assert_eq!(applications::all(&harness.router).len(), max);

        harness.propose(1, &applications::Command::Remove("0".to_owned()).into());
        subscribe(&mut harness, "shop", "*", &[]);
        assert!(feed(&harness).settings.is_some());
    }
}

#[test]
fn events_outlive_a_jump_of_the_clock_and_then_have_the_right_time() {
    let (mut fixture, mut shop) = chat("message.missed");
    disconnect(&mut fixture, "bob", false);
    for hours in [1, 9000, 2] {
        fixture.harness.set_clocks(hours, true);
        write(&mut fixture, "bob", "hi");
    }

    let batch = shop.batch(&mut fixture.harness, 9);
    let hours = batch
        .events
        .iter()
        .map(|(id, _)| store::time_of_day(id.time) / 3_600_000);
    assert_eq!(
        (batch.gap, Vec::from_iter(hours)),
        (false, vec![1, 9000, 2])
    );
}
