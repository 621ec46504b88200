//! Chat rooms. The tests of each subject are in the files of this folder.

mod admin;
mod administration;
mod apps;
mod blocking;
mod clauses;
mod conformance;
mod crowds;
mod defaults;
mod deferred_leaves;
mod discovery;
mod elsewhere;
mod guards;
mod guests;
mod histories;
mod intent;
mod invitations;
mod members;
mod messages;
mod owners;
mod presence;
mod reactions;
mod read_only;
mod registration;
mod remote;
mod rights;
mod service;
mod sessions;
mod shared_nicks;
mod space;
pub(super) mod state;

use super::*;
use xmpp_core::jid::Jid;
use xmpp_core::stanza::RoutedStanza;

/// The domain of the rooms.
pub(super) const ROOMS: &str = "conference.example.test";
/// The address of the room in most tests.
pub(super) const ROOM: &str = "hall@conference.example.test";
/// The users; each has one client.
pub(super) const USERS: [&str; 4] = ["ann", "bob", "cat", "dan"];
const OWNER: &str = "focus@example.test";
const BRIDGE: u128 = 99;
pub(super) const X: &str = "<x xmlns='http://jabber.org/protocol/muc'/>";

/// Four users and the bridge `a`, at a cluster with rooms.
pub(super) struct Fixture {
    pub(super) harness: Harness,
    pub(super) streams: Vec<u64>,
    pub(super) bridge: u64,
    requests: u32,
}

pub(super) fn session(user: &str) -> u128 {
    let at = USERS.iter().position(|one| *one == user);
    at.expect("a user") as u128 + 1
}

pub(super) fn full(user: &str) -> String {
    format!("{user}@{DOMAIN}/r")
}

/// The command that switches rooms on.
pub(super) fn serve(domain: &str) -> Command<'_> {
    Command::ServeRooms {
        domain,
        salt: 7,
        creators: Vec::new(),
        owners: vec![OWNER],
    }
}

pub(super) fn raise(harness: &mut Harness, to: u16) {
    for level in 1..=to {
        harness.propose(1, &Command::Raise { to: Level(level) });
    }
}

pub(super) fn client(user: &str, session: u128, resource: &'static str) -> Command<'static> {
    Command::BindResource {
        session: id(session),
        username: USERS.into_iter().find(|one| *one == user).expect("a user"),
        generation: 1,
        resource,
        on_conflict: OnConflict::Replace,
        max: 9,
    }
}

impl Fixture {
    pub(super) fn new() -> Self {
        Self::with_limits(Limits::default())
    }

    pub(super) fn with_limits(limits: Limits) -> Self {
        let mut harness = Harness::with_limits(limits);
        raise(&mut harness, 2);
        // Further entries would move the places in the log, which the frozen snapshots contain.
        testing::set_level(&mut harness.router, Level::NEWEST);
        harness.propose(1, &serve(ROOMS));
        let bridge = harness.bind(1, BRIDGE, "a", true);
        let mut streams = Vec::new();
        for name in USERS {
            harness.propose(
                1,
                &Command::PutUser {
                    name,
                    expected: 0,
                    sealed: b"sealed",
                    max_users: 9,
                },
            );
            let stream = harness.propose(2, &client(name, session(name), "r"));
            harness.propose(
                2,
                &Command::Enable {
                    session: id(session(name)),
                    stream,
                    written: 0,
                },
            );
            streams.push(stream);
        }
        harness.take_events();
        Self {
            harness,
            streams,
            bridge,
            requests: 0,
        }
    }

    /// A configured room, in which these users are; the first one created it.
    pub(super) fn with_room(users: &[&str]) -> Self {
        Self::with_room_at(Level::NEWEST, users)
    }

    /// Like [`Self::with_room`], created under the rules of this level.
    pub(super) fn with_room_at(level: Level, users: &[&str]) -> Self {
        let mut fixture = Self::new().at_level(level);
        for (number, user) in users.iter().enumerate() {
            fixture.enter(user);
            if number == 0 {
                fixture.configure(user, &[]);
            }
        }
        fixture.forget();
        fixture
    }

    /// This fixture under the rules of an earlier level.
    pub(super) fn at_level(mut self, level: Level) -> Self {
        testing::set_level(&mut self.harness.router, level);
        self
    }

    pub(super) fn send(&mut self, user: &str, text: &str) {
        let number = session(user);
        let stream = self.streams[number as usize - 1];
        self.harness.send(2, number, stream, &[text]);
    }

    /// A stanza of a user. `rest` is what follows `from` in it.
    pub(super) fn say(&mut self, user: &str, kind: &str, rest: &str) {
        let from = full(user);
        self.send(user, &format!("<{kind} from='{from}' {rest}</{kind}>"));
    }

    /// Sends a presence to an address; `rest` is its content.
    pub(super) fn presence(&mut self, user: &str, to: &str, rest: &str) {
        self.say(user, "presence", &format!("to='{to}'>{rest}"));
    }

    pub(super) fn enter(&mut self, user: &str) {
        self.presence(user, &format!("{ROOM}/{user}"), X);
    }

    pub(super) fn leave(&mut self, user: &str) {
        self.say(
            user,
            "presence",
            &format!("to='{ROOM}/{user}' type='unavailable'>"),
        );
    }

    pub(super) fn chat(&mut self, user: &str, body: &str) {
        let rest = format!("to='{ROOM}' type='groupchat' id='{body}'><body>{body}</body>");
        self.say(user, "message", &rest);
    }

    /// Sends a request to an address and returns its `id`.
    pub(super) fn ask(&mut self, user: &str, kind: &str, to: &str, payload: &str) -> String {
        self.requests += 1;
        let id = format!("q{}", self.requests);
        self.say(
            user,
            "iq",
            &format!("to='{to}' id='{id}' type='{kind}'>{payload}"),
        );
        id
    }

    /// The answer to a request: its content, or the condition of its error. Other stanzas for the
    /// user are forgotten.
    pub(super) fn answer(&mut self, user: &str, kind: &str, to: &str, payload: &str) -> String {
        let id = self.ask(user, kind, to, payload);
        let queue = &self.harness.session(session(user)).queue;
        let found = queue
            .after(0)
            .find(|item| item.stanza.id().as_deref() == Some(&id));
        let answer = found
            .map(|item| (text(item), short(item)))
            .expect("an answer");
        self.heard(user);
        match answer.1.split_once('!') {
            Some((_, condition)) => condition.to_owned(),
            None => {
                let start = answer.0.find('>').expect("a tag") + 1;
                answer.0[start..].trim_end_matches("</iq>").to_owned()
            }
        }
    }

    /// Submits the form of the owners with these fields.
    pub(super) fn configure(&mut self, user: &str, fields: &[(&str, &str)]) -> String {
        let fields: String = fields
            .iter()
            .map(|(name, value)| {
                format!("<field var='muc#roomconfig_{name}'><value>{value}</value></field>")
            })
            .collect();
        let form = format!(
            "<query xmlns='{}'><x xmlns='jabber:x:data' type='submit'>{fields}</x></query>",
            ns::MUC_OWNER
        );
        self.answer(user, "set", ROOM, &form)
    }

    /// Changes lists by these items.
    pub(super) fn administrate(&mut self, user: &str, items: &str) -> String {
        let query = format!("<query xmlns='{}'>{items}</query>", ns::MUC_ADMIN);
        self.answer(user, "set", ROOM, &query)
    }

    /// Returns, in short form, what a user received since the last call, and confirms it.
    pub(super) fn heard(&mut self, user: &str) -> Vec<String> {
        let number = session(user);
        let queue = &self.harness.session(number).queue;
        let found = queue.after(0).map(|item| told(&item.stanza)).collect();
        let end = queue.end();
        let stream = self.streams[number as usize - 1];
        self.harness.acknowledge(2, number, stream, end);
        found
    }

    /// Forgets what everybody received so far.
    pub(super) fn forget(&mut self) {
        for user in USERS {
            if self.harness.router.session(id(session(user))).is_some() {
                self.heard(user);
            }
        }
    }

    pub(super) fn room(&self) -> &Room {
        self.harness.router.room("hall").expect("the room is there")
    }
}

/// Who it comes from, and what it says: `+nick` or `-nick` for presences, with affiliation, role,
/// real address, new nick, reason and codes; `nick: text` for messages.
pub(super) fn told(stanza: &RoutedStanza) -> String {
    // Roster pushes have no sender.
    let from =
        Jid::from_normalized(&stanza.from().unwrap_or_else(|| DOMAIN.into())).expect("an address");
    let nick = from.resource().unwrap_or("room");
    let kind = stanza.stanza_type().unwrap_or_default().into_owned();
    let child = |name: &str| stanza.children().find(|child| child.name == name);
    if let Some(error) = child("error") {
        return format!(
            "{nick}!{}",
            error.children().next().expect("a condition").name
        );
    }
    let x = stanza.children().find(|child| child.is("x", ns::MUC_USER));
    let mut codes = String::new();
    for status in x
        .iter()
        .flat_map(|x| x.children())
        .filter(|it| it.name == "status")
    {
        codes += &format!(" {}", status.value("code").expect("a code"));
    }
    match stanza.kind {
        Kind::Presence => {
            let sign = if kind == "unavailable" { '-' } else { '+' };
            let mut text = format!("{sign}{nick}");
            if let Some(item) = x.and_then(|x| x.child("item")) {
                for name in ["affiliation", "role", "jid", "nick"] {
                    text += &item
                        .value(name)
                        .map_or_else(String::new, |it| format!(" {it}"));
                }
                text += &item
                    .text_of("reason")
                    .map_or_else(String::new, |it| format!(" '{it}'"));
            }
            text + &codes
        }
        Kind::Message => {
            let said = child("body").or_else(|| child("subject"));
            let late = if child("delay").is_some() {
                " (late)"
            } else {
                ""
            };
            format!(
                "{nick}:{late} {}{codes}",
                said.map_or_else(String::new, |said| said.text())
            )
        }
        Kind::Iq => format!("{nick} {kind}"),
    }
}
