//! Users who chat and read their archives through any node, while stores stall, fill up, fail and
//! lose what they have not synced.
//!
//! What must hold: an archive has each message that was confirmed or delivered before it was asked,
//! once, with the right time, and under the id with which it was delivered. In the end, each node's
//! own store has all of them, and the journal is empty.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use tokio::sync::oneshot;
use xmpp_core::modules::archive;
use xmpp_core::modules::store::{Collection, Query, budget, journal};
use xmpp_core::ns;
use xmpp_core::router::{Command, LimitChange};
use xmpp_node::admin::Control as _;
use xmpp_node_api::admin::{self, Request};
use xmpp_node_api::status::StoreState;
use xmpp_node_api::time::Timestamp;

use super::client::add_user;
use super::host::{DOMAIN, Host, Setup};
use super::store::StoreFaults;
use super::visitor::Visitor;
use super::world::World;
use super::{EPOCH, NOW, seeds};

/// Each writes to the next one.
const USERS: [&str; 3] = ["ann", "bob", "cat"];
/// The messages of one user. Two users' messages fit into one page.
const MESSAGES: usize = 100;
/// The milliseconds by which a clock may be wrong and still count.
const TOLERANCE: u64 = 60_000;
const QUERY: &str = "<iq type='set' id='mam'><query xmlns='urn:xmpp:mam:2'><set xmlns='http://jabber.org/protocol/rsm'><max>250</max></set></query></iq>";

/// See the module documentation.
pub(super) struct Chat {
    random: fastrand::Rng,
    users: [User; USERS.len()],
    /// The machine to which all must connect.
    only: Option<usize>,
    has_store_faults: bool,
    pages: usize,
}

#[derive(Default)]
struct User {
    stream: Option<Stream>,
    sent: usize,
    /// The bodies that its archive must have, with their ids if they were delivered to it.
    owed: BTreeMap<String, Option<String>>,
    /// The ids that its archive has shown.
    seen: BTreeMap<String, String>,
    /// Whether a query has been answered since this was cleared.
    has_page: bool,
}

struct Stream {
    visitor: Visitor,
    /// For each stanza that was sent, the body that it had.
    stanzas: Vec<Option<String>>,
    /// The query under way: what it must find, and what it has found.
    query: Option<(Vec<String>, BTreeSet<String>)>,
}

#[test]
fn the_only_store_answers_with_its_rows_during_a_long_write() {
    let mut world = World::of(1, Some(1), Setup::default());
    let node = Arc::clone(world.hosts[0].node().expect("it runs"));
    let store = Arc::clone(&node.streams.store);
    world.hosts[0].run(async move {
        let set = node.call(Request::SetChat(Box::default())).await;
        set.expect("the level has a store");
    });
    add_user(&mut world, 0, "ann");
    let mut visitor = Visitor::new(&world.hosts, 0, "ann", 1);
    for _ in 0..2000 {
        world.step(false);
        assert_eq!(visitor.step(), None);
    }
    // The call that writes this message takes a minute. Later calls are quick.
    world.hosts[0].store.stalls = world.now + 60_000;
    visitor.client.send(&format!(
        "<message type='chat' to='ann@{DOMAIN}'><body>hello</body></message>"
    ));
    (0..7000).for_each(|_| world.step(false));
    world.hosts[0].store.stalls = 0;
    let (sender, answer) = oneshot::channel();
    world.hosts[0].run(async move {
        let state = store.status().map(|it| it.state);
        let page = store.query(0, Query::of(Collection::default())).await;
        let _ = sender.send((state, page.is_ok()));
    });
    world.until("it answers", 15_000, |_| !answer.is_empty());
    assert_eq!(answer.blocking_recv(), Ok((Some(StoreState::Slow), true)));
}

/// Beyond a quarter of the journal, busy senders are throttled, and wait for rounds of 20 ms.
#[test]
fn heavy_traffic_leaves_the_journal_nearly_empty_while_the_stores_keep_up() {
    const BUDGET: u64 = 1 << 20;
    let mut world = World::of(1, Some(3), Setup::default());
    Chat::begin(&mut world, 1, false);
    world.chat = None;
    for host in &mut world.hosts {
        host.has_slow_syncs = false;
    }
    let node = Arc::clone(world.hosts[0].node().expect("it runs"));
    let limits = Command::SetLimits(Box::new(LimitChange {
        budgets: vec![("store".to_owned(), Some(BUDGET))],
        ..LimitChange::default()
    }));
    node.streams.proposals.propose(&limits);
    let mut visitor = Visitor::new(&world.hosts, 0, "ann", 1);
    for _ in 0..2000 {
        world.step(false);
        assert_eq!(visitor.step(), None);
    }
    assert_eq!(budget(&node.streams.applied.router()).limit, BUDGET);

    // Each second brings about 45 % of the budget.
    let text = "x".repeat(2000);
    let message = format!("<message type='chat' to='bob@{DOMAIN}'><body>{text}</body></message>");
    let mut peak = 0;
    for millisecond in 0..3000 {
        if millisecond % 10 == 0 {
            visitor.client.send(&message);
        }
        world.step(false);
        assert_eq!(visitor.step(), None);
        if millisecond >= 1500 {
            peak = peak.max(budget(&node.streams.applied.router()).used);
        }
    }
    assert!((BUDGET / 16..BUDGET / 4).contains(&peak), "{peak}");
}

#[test]
fn each_accepted_message_is_archived_once() {
    seeds(1, |seed| {
        let mut world = World::of(seed, Some(3 + seed as usize % 2), Setup::default());
        Chat::begin(&mut world, seed, true);
        world.run()
    });
}

impl Chat {
    /// Adds the users, and turns the archive on with a retention that no simulation reaches.
    pub(super) fn begin(world: &mut World, seed: u64, has_store_faults: bool) {
        let node = Arc::clone(world.hosts[0].node().expect("it runs"));
        world.hosts[0].run(async move {
            let chat = admin::Chat {
                archive_days: Some(1),
                ..Default::default()
            };
            node.call(Request::SetChat(Box::new(chat)))
                .await
                .expect("the level has a store");
        });
        let is_on = |host: &Host| {
            host.node()
                .is_some_and(|it| archive::settings(&it.streams.applied.router()).is_on)
        };
        world.until("the archive is on", 10_000, |world| {
            world.hosts.iter().all(is_on)
        });
        USERS.iter().for_each(|user| add_user(world, 0, user));
        world.chat = Some(Self {
            has_store_faults,
            random: fastrand::Rng::with_seed(seed),
            users: Default::default(),
            only: None,
            pages: 0,
        });
    }

    /// Does what happens in the next millisecond. Messages and faults come only while the cluster
    /// `talks`.
    pub(super) fn step(&mut self, now: u64, hosts: &mut [Host], talks: bool) {
        if talks && self.has_store_faults && self.random.u64(..1200) == 0 {
            let faults = &mut hosts[self.random.usize(..hosts.len())].store;
            let until = [&mut faults.stalls, &mut faults.is_full, &mut faults.fails];
            *self.random.choice(until).expect("there are some") = now + self.random.u64(50..7000);
        }
        for at in (0..USERS.len()).filter(|_| now.is_multiple_of(4)) {
            let Some(mut stream) = self.users[at].stream.take() else {
                let host = self
                    .only
                    .unwrap_or_else(|| self.random.usize(..hosts.len()));
                self.users[at].stream = hosts[host].is_ready().then(|| Stream {
                    visitor: Visitor::new(hosts, host, USERS[at], u16::MAX),
                    stanzas: Vec::new(),
                    query: None,
                });
                continue;
            };
            if stream.visitor.is_in() {
                self.read(at, &mut stream);
                self.write(at, &mut stream, talks);
            }
            // A damaged index can hide rows until its store is checked.
            if let Some((wanted, _)) = &mut stream.query
                && hosts.iter().any(|host| host.has_bad_disk)
            {
                wanted.clear();
            }
            let stays = self.only.is_none_or(|it| it == stream.visitor.host)
                && hosts[stream.visitor.host].is_up();
            self.users[at].stream = (stream.visitor.goes_on() && stays).then_some(stream);
        }
    }

    fn write(&mut self, at: usize, stream: &mut Stream, talks: bool) {
        let user = &mut self.users[at];
        let is_new = stream.stanzas.is_empty();
        let mut send = |text: &str, body| {
            stream.visitor.client.send(text);
            stream.stanzas.push(body);
        };
        let is_first = !user.has_page && self.only.is_some();
        if is_new {
            send("<presence/>", None);
        } else if talks && user.sent < MESSAGES && self.random.u8(..20) == 0 {
            user.sent += 1;
            let to = USERS[(at + 1) % USERS.len()];
            let body = format!("{at}-{}", user.sent);
            send(
                &format!(
                    "<message type='chat' to='{to}@{DOMAIN}'><body>{body}</body></message><r xmlns='{}'/>",
                    ns::SM
                ),
                Some(body),
            );
        } else if stream.query.is_none() && (is_first || (talks && self.random.u8(..) == 0)) {
            send(QUERY, None);
            stream.query = Some((user.owed.keys().cloned().collect(), BTreeSet::new()));
        }
    }

    fn read(&mut self, at: usize, stream: &mut Stream) {
        stream.visitor.client.read();
        for element in std::mem::take(&mut stream.visitor.client.came) {
            let text = String::from_utf8_lossy(element.bytes()).into_owned();
            let body = between(&text, "<body>", "<");
            let id_of = |tag| between(&text, tag, ">").and_then(|it| between(&it, " id='", "'"));
            match (element.name(), body, id_of("<result")) {
                ("a", ..) => {
                    let handled = element
                        .attribute("h")
                        .and_then(|it| it.parse().ok())
                        .expect("a count");
                    for body in stream.stanzas[..handled]
                        .iter_mut()
                        .filter_map(Option::take)
                    {
                        for owner in [at, (at + 1) % USERS.len()] {
                            self.users[owner].owed.entry(body.clone()).or_default();
                        }
                    }
                }
                ("message", Some(body), Some(id)) => {
                    let Some((_, found)) = &mut stream.query else {
                        continue;
                    };
                    check_time(&text);
                    assert!(found.insert(body.clone()), "{} has {body} twice", USERS[at]);
                    assert_eq!(
                        *self.users[at]
                            .seen
                            .entry(body)
                            .or_insert_with(|| id.clone()),
                        id
                    );
                }
                ("message", Some(body), None) => {
                    assert_ne!(
                        element.attribute("type").as_deref(),
                        Some("error"),
                        "{text}"
                    );
                    let id = id_of("<stanza-id").expect("an id");
                    let known = self.users[at].owed.entry(body.clone()).or_default();
                    assert_eq!(
                        *known.get_or_insert_with(|| id.clone()),
                        id,
                        "{body} is delivered under two ids"
                    );
                    self.users[(at + USERS.len() - 1) % USERS.len()]
                        .owed
                        .entry(body)
                        .or_default();
                }
                ("iq", ..) if element.attribute("id").as_deref() == Some("mam") => {
                    let Some((wanted, found)) = stream.query.take() else {
                        continue;
                    };
                    if text.contains("resource-constraint") {
                        continue;
                    }
                    assert!(text.contains("complete='true'"), "{text}");
                    let lost: Vec<&String> =
                        wanted.iter().filter(|it| !found.contains(*it)).collect();
                    assert!(
                        lost.is_empty(),
                        "the archive of {} lacks {lost:?}",
                        USERS[at]
                    );
                    self.users[at].has_page = true;
                    self.pages += 1;
                }
                _ => {}
            }
        }
    }

    /// Waits until each store has all records, and the journal is empty.
    pub(super) fn await_stores(world: &mut World) {
        let is_complete = |host: &Host| {
            let (Some(node), Some(store)) = (host.node(), host.store_status()) else {
                return false;
            };
            let trimmed = journal(&node.streams.applied.router()).trimmed();
            store.state == StoreState::Complete && (store.cursor, store.last) == (trimmed, trimmed)
        };
        world.until("all stores have all records", 30_000, |world| {
            world.hosts.iter().all(is_complete)
        });
    }

    /// Ends the faults, and reads all archives through each node. Returns a summary.
    pub(super) fn end(world: &mut World) -> String {
        world
            .hosts
            .iter_mut()
            .for_each(|host| host.store = StoreFaults::default());
        Self::await_stores(world);

        for host in 0..world.hosts.len() {
            let chat = world.chat.as_mut().expect("it chats");
            chat.only = Some(host);
            for user in &mut chat.users {
                user.stream = None;
                user.has_page = false;
            }
            world.until("each archive is read", 30_000, |world| {
                world
                    .chat
                    .iter()
                    .flat_map(|it| &it.users)
                    .all(|it| it.has_page)
            });
        }
        let chat = world.chat.as_ref().expect("it chats");
        let mut delivered = 0;
        for user in &chat.users {
            for (body, id) in user.owed.iter().filter(|(_, id)| id.is_some()) {
                assert_eq!(
                    user.seen.get(body),
                    id.as_ref(),
                    "{body} is archived under another id"
                );
                delivered += 1;
            }
        }
        assert!(delivered > 0, "nothing was delivered");
        format!("{delivered} messages archived, {} pages read", chat.pages)
    }
}

/// Checks that an archived message has a time within the simulation.
fn check_time(message: &str) {
    let stamp = between(message, " stamp='", "'").expect("a delay");
    let time: Timestamp = stamp.parse().expect("a time");
    let possible = EPOCH - TOLERANCE..=EPOCH + NOW.get() + TOLERANCE;
    assert!(possible.contains(&time.unix_ms()), "wrong time: {message}");
}

fn between(text: &str, start: &str, end: &str) -> Option<String> {
    Some(text.split_once(start)?.1.split_once(end)?.0.to_owned())
}
