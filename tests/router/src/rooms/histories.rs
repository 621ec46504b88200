//! Generated histories of rooms. Whatever happens, each occupant sees the same as all others, in
//! the same order, and nodes that began with a snapshot have the same state.

use proptest::prelude::*;

use super::*;

#[derive(Debug, Clone)]
enum Event {
    Enter(usize),
    Leave(usize),
    Say(usize),
    Kick(usize, usize),
    Lose(usize),
    Return(usize),
    Expire(usize),
    Read(usize),
    Restart,
}

fn event() -> impl Strategy<Value = Event> {
    let user = || 0..USERS.len();
    prop_oneof![
        4 => user().prop_map(Event::Enter),
        1 => user().prop_map(Event::Leave),
        9 => user().prop_map(Event::Say),
        1 => (user(), user()).prop_map(|(who, whom)| Event::Kick(who, whom)),
        2 => user().prop_map(Event::Lose),
        3 => user().prop_map(Event::Return),
        1 => user().prop_map(Event::Expire),
        4 => user().prop_map(Event::Read),
        1 => Just(Event::Restart),
    ]
}

/// What each user has read, and what was said in the room while the user was there.
struct Story {
    fixture: Fixture,
    read: Vec<Vec<String>>,
    said: Vec<Vec<String>>,
    number: u32,
}

impl Story {
    fn new(narrow: bool) -> Self {
        let limits = Limits {
            queue_stanzas: if narrow { 12 } else { 10_000 },
            ..Limits::default()
        };
        let mut fixture = Fixture::with_limits(limits);
        fixture.enter("ann");
        fixture.configure("ann", &[("persistentroom", "1")]);
        fixture.forget();
        Self {
            fixture,
            read: vec![Vec::new(); USERS.len()],
            said: vec![Vec::new(); USERS.len()],
            number: 0,
        }
    }

    fn alive(&self, user: usize) -> bool {
        self.fixture
            .harness
            .router
            .session(id(session(USERS[user])))
            .is_some()
    }

    fn attached(&self, user: usize) -> bool {
        let session = self
            .fixture
            .harness
            .router
            .session(id(session(USERS[user])));
        session.is_some_and(|session| session.attached.is_some())
    }

    fn inside(&self, user: usize) -> bool {
        self.fixture.room().occupants.contains_key(USERS[user])
    }

    fn waits(&self, user: usize, body: &str) -> bool {
        let queue = &self.fixture.harness.session(session(USERS[user])).queue;
        queue
            .after(0)
            .any(|item| item.stanza.id().as_deref() == Some(body))
    }

    fn happen(&mut self, event: &Event) {
        let name = |user: usize| USERS[user];
        match *event {
            Event::Enter(user) if self.attached(user) && !self.inside(user) => {
                let no_history = format!("<x xmlns='{}'><history maxstanzas='0'/></x>", ns::MUC);
                self.fixture
                    .presence(name(user), &format!("{ROOM}/{}", name(user)), &no_history);
            }
            Event::Leave(user) if self.attached(user) => self.fixture.leave(name(user)),
            Event::Say(user) if self.attached(user) && self.inside(user) => {
                self.number += 1;
                let body = format!("m{}", self.number);
                let there: Vec<bool> = (0..USERS.len()).map(|one| self.inside(one)).collect();
                self.fixture.chat(name(user), &body);
                for (one, there) in there.into_iter().enumerate() {
                    // Whoever has no space leaves instead, either for the message or for what
                    // follows from it.
                    if there && (self.inside(one) || self.waits(one, &body)) {
                        self.said[one].push(body.clone());
                    }
                }
            }
            Event::Kick(who, whom) if self.attached(who) && who != whom => {
                let item = format!("<item nick='{}' role='none'/>", name(whom));
                let query = format!("<query xmlns='{}'>{item}</query>", ns::MUC_ADMIN);
                self.fixture.ask(name(who), "set", ROOM, &query);
            }
            Event::Lose(user) if self.attached(user) => {
                let stream = self.fixture.streams[user];
                self.fixture
                    .harness
                    .detach(2, session(name(user)), stream, false);
            }
            Event::Return(user) if !self.attached(user) => self.come_back(user),
            Event::Expire(user) if self.alive(user) && !self.attached(user) => {
                let epoch = self.fixture.harness.session(session(name(user))).epoch;
                self.fixture.harness.expire(session(name(user)), epoch);
                self.said[user].truncate(self.read[user].len());
            }
            Event::Read(user) if self.attached(user) => self.read(user),
            Event::Restart => {
                let router = &self.fixture.harness.router;
                let again = restored(&snapshot(router)).expect("whole");
                assert_eq!(again, *router);
                assert_eq!(again.digest(), router.digest());
                self.fixture.harness.router = again;
            }
            _ => {}
        }
    }

    fn come_back(&mut self, user: usize) {
        let number = session(USERS[user]);
        self.fixture.streams[user] = match self.alive(user) {
            true => {
                let h = self.fixture.harness.session(number).queue.confirmed() as u32;
                let name = format!("{}@{DOMAIN}", USERS[user]);
                let resume = Command::Resume {
                    session: id(number),
                    name: &name,
                    generation: 1,
                    h,
                };
                self.fixture.harness.propose(2, &resume)
            }
            false => {
                let stream = self
                    .fixture
                    .harness
                    .propose(2, &client(USERS[user], number, "r"));
                let enable = Command::Enable {
                    session: id(number),
                    stream,
                    written: 0,
                };
                self.fixture.harness.propose(2, &enable);
                stream
            }
        };
    }

    fn read(&mut self, user: usize) {
        let heard = self.fixture.heard(USERS[user]);
        let said = heard.iter().filter_map(|told| told.split_once(": m"));
        self.read[user].extend(said.map(|(_, number)| format!("m{number}")));
    }
}

proptest! {
    #[test]
    fn every_occupant_reads_what_was_said_while_it_was_there(
        narrow in any::<bool>(),
        events in proptest::collection::vec(event(), 1..80),
    ) {
        let mut story = Story::new(narrow);
        for event in &events {
            story.happen(event);
        }
        for (user, name) in USERS.iter().enumerate() {
            if story.alive(user) {
                if !story.attached(user) {
                    story.come_back(user);
                }
                story.read(user);
            }
            prop_assert_eq!(&story.read[user], &story.said[user], "{}", name);
        }
    }
}
