//! One user, one domain or all guests take as much as they can, and the others are still served.

mod disk;
mod others;
mod storage;
mod tenants;

use super::rooms::{ROOM, ROOMS, raise, serve};
use super::*;
use xmpp_core::modules::{archive, pep, store, upload};

const OTHER: &str = "other.test";
const X: &str = "<x xmlns='http://jabber.org/protocol/muc'/>";

pub(super) fn set_budget(harness: &mut Harness, name: &str, bytes: u64) {
    let budgets = vec![(name.to_owned(), Some(bytes))];
    harness.propose(
        1,
        &Command::SetLimits(
            LimitChange {
                budgets,
                ..LimitChange::default()
            }
            .into(),
        ),
    );
}

/// A session and its stream.
type Client = (u128, u64);

struct Cluster(Harness);

impl Cluster {
    fn new(level: u16, limits: Limits) -> Self {
        let mut harness = Harness::with_limits(limits);
        harness.twins = None;
        raise(&mut harness, level);
        harness.propose(1, &serve(ROOMS));
        harness.start_store();
        let settings = Some(Domain { sealed: Vec::new() });
        harness.propose(
            1,
            &Command::PutDomain {
                ends_anonymous: false,
                name: OTHER,
                settings,
            },
        );
        Self(harness)
    }

    fn with_budget(name: &str, bytes: u64) -> Self {
        let mut cluster = Self::new(6, Limits::default());
        set_budget(&mut cluster.0, name, bytes);
        cluster
    }

    fn user(&mut self, name: &str) -> Client {
        self.0.propose(
            1,
            &Command::PutUser {
                name,
                expected: 0,
                sealed: b"sealed",
                max_users: 999,
            },
        );
        let session = u128::from(self.0.index);
        let bind = Command::BindResource {
            session: id(session),
            username: name,
            generation: 1,
            resource: "r",
            on_conflict: OnConflict::Replace,
            max: 9,
        };
        (session, self.0.propose(2, &bind))
    }

    fn guest(&mut self, origin: u64) -> Client {
        let session = u128::from(self.0.index);
        let claims = AnonymousClaims {
            origin,
            ..AnonymousClaims::default()
        };
        let bind = Command::BindTemporary {
            session: id(session),
            username: &format!("g{session}"),
            claims,
            max: 999,
            max_per_origin: 999,
        };
        (session, self.0.propose(2, &bind))
    }

    /// Sends a stanza, and returns its error.
    fn say(
        &mut self,
        (session, stream): Client,
        kind: &str,
        to: &str,
        rest: &str,
    ) -> Option<String> {
        let from = self.0.session(session).name.clone();
        self.0.send(
            2,
            session,
            stream,
            &[&format!(
                "<{kind} from='{from}' to='{to}' id='1' {rest}</{kind}>"
            )],
        );
        let error = self
            .0
            .queue(session)
            .into_iter()
            .find(|it| it.contains("<error"));
        self.0
            .acknowledge(2, session, stream, self.0.session(session).queue.end());
        error
    }

    fn write(&mut self, client: Client, to: &str) -> Option<String> {
        self.say(
            client,
            "message",
            to,
            &format!("type='chat'><body>{}</body>", "b".repeat(1000)),
        )
    }

    fn write_as_guest(&mut self, origin: u64, to: &str) -> Option<String> {
        let guest = self.guest(origin);
        let error = self.write(guest, to);
        self.0.detach(2, guest.0, guest.1, true);
        error
    }

    fn join(&mut self, client: Client, room: &str) -> Option<String> {
        self.say(
            client,
            "presence",
            &format!("{room}/n{}", client.0),
            &format!(">{X}"),
        )
    }

    fn create(&mut self, client: Client) -> Option<String> {
        self.join(client, &format!("r{}@{ROOMS}", self.0.index))
    }

    fn open_hall(&mut self, client: Client) {
        self.join(client, ROOM);
        let field = "<field var='muc#roomconfig_persistentroom'><value>1</value></field>";
        let form = format!(
            "type='set'><query xmlns='{}'><x xmlns='jabber:x:data' type='submit'>{field}</x></query>",
            ns::MUC_OWNER
        );
        assert_eq!(self.say(client, "iq", ROOM, &form), None);
    }

    fn ask_own(&mut self, client: Client, payload: &str) -> Option<String> {
        let own = self.0.session(client.0).name.bare();
        self.say(client, "iq", own.as_str(), &format!("type='set'>{payload}"))
    }

    fn archive(&mut self, daily_bytes: Option<u64>) {
        let settings = archive::Settings {
            is_on: true,
            days: None,
            daily_bytes,
        };
        self.0.propose(1, &archive::Command::Set(settings).into());
    }

    /// Repeats a step until it is refused, which must be with this text. Returns how often it
    /// succeeded.
    #[track_caller]
    fn exhaust(
        &mut self,
        text: &str,
        mut step: impl FnMut(&mut Self, usize) -> Option<String>,
    ) -> usize {
        let (count, error) = (0..500)
            .find_map(|it| Some((it, step(self, it)?)))
            .expect("a refusal");
        assert!(
            error.contains("<resource-constraint") && error.contains(text),
            "{error}"
        );
        assert!(restored(&snapshot(&self.0.router)).expect("whole") == self.0.router);
        count
    }

    fn top(&self, limit: &str) -> Option<String> {
        let mut all = BTreeMap::from_iter(self.0.router.top_users(1, 0));
        all.remove(limit)
            .expect("a limit")
            .pop()
            .map(|(name, _)| name)
    }
}

#[test]
fn a_user_the_guests_and_a_domain_leave_rooms_for_others() {
    let mut cluster = Cluster::with_budget("muc", 80_000);
    let [ann, eve, small] = ["ann", "eve", "zoe@other.test"].map(|it| cluster.user(it));
    cluster.open_hall(ann);
    let made = cluster.exhaust("one user in the budget `muc`", |it, _| it.create(eve));
    assert_eq!(
        cluster.0.router.rooms_created_by("eve@example.test").len(),
        made
    );
    assert_eq!(cluster.top("muc").as_deref(), Some("eve@example.test"));
    assert_eq!(cluster.join(eve, ROOM), None);
    let made = cluster.exhaust("all anonymous users", |it, _| {
        let guest = it.guest(1);
        it.create(guest)
    });
    assert_eq!(cluster.0.router.rooms_created_by(GUESTS).len(), made);
    assert_eq!(cluster.top("rooms").as_deref(), Some(GUESTS));
    cluster.exhaust("one domain", |it, number| {
        let user = it.user(&format!("u{number}"));
        it.create(user)
    });
    let bob = cluster.user("bob");
    assert_eq!(
        (cluster.join(bob, ROOM), cluster.create(small)),
        (None, None)
    );
}

#[test]
fn the_focus_may_use_most_of_the_rooms() {
    let mut cluster = Cluster::with_budget("muc", 60_000);
    let [ann, focus] = ["ann", "focus"].map(|it| cluster.user(it));
    cluster.exhaust("one bridge or service", |it, _| it.create(focus));
    assert!(testing::module_summary(&cluster.0.router, "muc").used > 52_000);
    assert_eq!(cluster.create(ann), None);
}

#[test]
fn the_number_of_rooms_has_shares() {
    let mut cluster = Cluster::new(6, Limits::default());
    let [ann, eve] = ["ann", "eve"].map(|it| cluster.user(it));
    let router = &mut cluster.0.router;
    testing::charge_room_count(router, id(eve.0), 2500);
    assert_eq!(
        cluster.exhaust("one user in the budget `rooms`", |it, _| it.create(eve)),
        1
    );
    assert_eq!(cluster.create(ann), None);
}

#[test]
fn rooms_from_before_level_6_stay_and_belong_to_their_owner() {
    let mut cluster = Cluster::new(5, Limits::default());
    set_budget(&mut cluster.0, "muc", 30_000);
    let eve = cluster.user("eve");
    cluster.open_hall(eve);
    assert_eq!((0..19).find_map(|_| cluster.create(eve)), None);
    let rooms = |it: &Cluster| it.0.router.rooms_created_by("eve@example.test").len();
    assert_eq!(rooms(&cluster), 20);
    cluster.0.raise();
    assert_eq!(
        (
            cluster.exhaust("one user", |it, _| it.create(eve)),
            rooms(&cluster)
        ),
        (0, 20)
    );
    cluster.0.propose(1, &Command::RemoveUser { name: "eve" });
    assert_eq!(rooms(&cluster), 1);
}

#[test]
fn guests_are_one_sender_in_a_queue() {
    // Without presence, a message to the bare JID waits offline.
    for to in ["bob@example.test", "bob@example.test/r"] {
        let mut cluster = Cluster::new(
            6,
            Limits {
                queue_stanzas: 32,
                ..Limits::default()
            },
        );
        let [ann, bob, eve] = ["ann", "bob", "eve"].map(|it| cluster.user(it));
        let sent = cluster.exhaust("all anonymous users", |it, _| it.write_as_guest(1, to));
        assert!((16..20).contains(&sent), "{sent}");
        cluster.exhaust("one sender", |it, _| it.write(eve, to));
        assert_eq!(cluster.write(ann, to), None);
        cluster
            .0
            .send(2, bob.0, bob.1, &["<presence from='bob@example.test/r'/>"]);
        cluster.write(bob, "ann@example.test");
        assert_eq!(cluster.top("queues_sent"), None);
    }
}

#[test]
fn one_sender_cannot_fill_the_queues_of_all() {
    let mut cluster = Cluster::new(
        6,
        Limits {
            state_bytes: 200_000,
            ..Limits::default()
        },
    );
    let [ann, eve] = ["ann", "eve"].map(|it| cluster.user(it));
    cluster.exhaust("one user in the budget `queues`", |it, number| {
        it.user(&format!("u{number}"));
        it.write(eve, &format!("u{number}@{DOMAIN}"))
    });
    assert_eq!(
        (
            cluster.write(ann, "u0@example.test"),
            cluster.write(eve, "ann@example.test/r")
        ),
        (None, None)
    );
}

#[test]
fn guests_who_do_not_read_cannot_fill_the_queues() {
    let mut cluster = Cluster::new(
        6,
        Limits {
            state_bytes: 200_000,
            ..Limits::default()
        },
    );
    for _ in 0..20 {
        let (session, stream) = cluster.guest(1);
        let from = &cluster.0.session(session).name;
        let ask = format!(
            "<iq from='{from}' to='{DOMAIN}' id='1' type='get'><query xmlns='{}'/></iq>",
            ns::DISCO_INFO
        );
        cluster.0.send(2, session, stream, &[ask.as_str(); 40]);
    }
    assert!(cluster.0.router.queued_bytes() < 80_000);
}
