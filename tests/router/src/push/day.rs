//! A generated day of three phones, at app servers that are as strict as the real ones.
//!
//! 1. Whatever an app must act on wakes it, unless it has acknowledged that by itself.
//! 2. Nothing that it has acknowledged alerts it.
//! 3. A phone that has lost access gets nothing.

mod app_server;

use proptest::prelude::*;
use proptest::strategy::ValueTree as _;
use proptest::test_runner::TestRunner;
use xmpp_core::modules::sleep;

use self::app_server::{AppServer, Software};
use super::*;

const MINUTE: u64 = 60_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum App {
    /// This app and the next one register at each login, and leave their session to sleep.
    Conversations,
    Monal,
    /// This app registers only if the feature for calls comes or goes, and ends its session.
    Siskin,
}

#[derive(Debug, Clone, Copy)]
enum Step {
    Message(usize),
    Call(usize),
    GroupMessage,
    /// The user becomes a member of the group, and enters it on a desktop.
    AddToGroup(usize),
    Open(usize),
    Close(usize),
    /// The phone stays connected, and acknowledges nothing.
    Tunnel(usize),
    /// The user has a new password, and keeps the phone or buys another of the same name.
    LockOut(usize, bool),
    RestartAppServer {
        minutes: u64,
    },
    AppleFails {
        minutes: u64,
    },
    KillLeader,
    Wait {
        seconds: u64,
    },
    /// The first rule is checked after so long a rest that all retries are due.
    Rest,
}

#[derive(Debug, PartialEq, Eq)]
enum Violation {
    NotWoken(&'static str),
    AlertedAgain(&'static str),
    LostAccess(String),
}

#[derive(Debug)]
struct Phone {
    app: App,
    user: &'static str,
    session: u128,
    stream: Option<u64>,
    is_in_tunnel: bool,
    is_member: bool,
    has_entered: bool,
    /// The token at the app server, and whether calls were offered at the registration.
    registration: Option<(String, bool)>,
    /// Whether the cluster can be expected to reach it.
    has_access: bool,
    has_unread: bool,
    /// Whether something has arrived since its last push or acknowledgement.
    needs_push: bool,
}

struct Day {
    fixture: Fixture,
    now: u64,
    phones: Vec<Phone>,
    server: AppServer,
    /// The session of the app server; `Err` has the end of its outage.
    bridge: Result<u128, u64>,
    last_id: u128,
    revoked: Vec<String>,
    violations: Vec<Violation>,
}

impl Day {
    fn new(level: Level, software: Software) -> Self {
        let mut fixture = Fixture::with_room_at(level, &["ann"]);
        let enable = push::Command::Enable(true).into();
        fixture.harness.propose(1, &enable);
        fixture.configure("ann", &[("membersonly", "1"), ("persistentroom", "1")]);

        let apps = [App::Conversations, App::Monal, App::Siskin];
        let phones = apps.into_iter().zip(["bob", "cat", "dan"]);
        let phones = phones.map(|(app, user)| Phone {
            app,
            user,
            session: 0,
            stream: None,
            is_in_tunnel: false,
            is_member: false,
            has_entered: false,
            registration: None,
            has_access: false,
            has_unread: false,
            needs_push: false,
        });
        let mut day = Self {
            now: fixture.harness.index * 1000,
            fixture,
            phones: phones.collect(),
            server: AppServer::new(software),
            bridge: Ok(BRIDGE),
            last_id: 1000,
            revoked: Vec::new(),
            violations: Vec::new(),
        };
        for step in (0..3).flat_map(|it| [Step::Open(it), Step::Close(it)]) {
            day.take(step);
        }
        day
    }

    fn take(&mut self, step: Step) {
        self.wait(100);
        match step {
            Step::Message(at) => self.write(at, "<body>b</body>"),
            Step::Call(at) => self.write(at, PROPOSE),
            Step::GroupMessage => {
                self.fixture.chat("ann", "b");
                for phone in self.phones.iter_mut().filter(|it| it.is_member) {
                    (phone.has_unread, phone.needs_push) = (true, phone.has_access);
                }
            }
            Step::AddToGroup(at) => self.add_to_group(at),
            Step::Open(at) => self.open(at),
            Step::Close(at) => self.close(at),
            Step::Tunnel(at) => self.phones[at].is_in_tunnel = self.phones[at].stream.is_some(),
            Step::LockOut(at, is_stolen) => self.lock_out(at, is_stolen),
            Step::RestartAppServer { minutes } => {
                if let Ok(session) = self.bridge {
                    let stream = self.fixture.bridge;
                    self.fixture.harness.detach(1, session, stream, true);
                }
                self.server.restart();
                self.bridge = Err(self.now + minutes * MINUTE);
            }
            Step::AppleFails { minutes } => self.server.fail_until(self.now + minutes * MINUTE),
            Step::KillLeader => self.kill_leader(),
            Step::Wait { seconds } => self.wait(seconds * 1000),
            Step::Rest => {
                self.wait(180 * MINUTE);
                let missed = self.phones.iter().filter(|it| it.needs_push);
                let missed = missed.map(|it| Violation::NotWoken(it.user));
                self.violations.extend(missed);
            }
        }

        self.serve(false);
        self.wait(100);
        self.fixture.heard("ann");
        (0..3).for_each(|at| self.acknowledge(at));
    }

    /// Lets time pass, with the ticks of the leader and the timers of the app server.
    fn wait(&mut self, time: u64) {
        let end = self.now + time;
        while self.now < end {
            let tick = self.fixture.harness.router.deadline();
            let timers = [tick, self.server.deadline(), self.bridge.err()];
            let next = timers.into_iter().flatten().fold(end, u64::min);
            self.now = next.max(self.now + 1);
            self.fixture.harness.stopped = Some(self.now);

            if self.bridge.is_err_and(|until| until <= self.now) {
                let session = self.new_id();
                self.fixture.bridge = self.fixture.harness.bind(1, session, "a", true);
                self.bridge = Ok(session);
                self.serve(true);
            }
            if tick.is_some_and(|it| it <= self.now) {
                self.fixture.harness.propose(1, &Command::Tick);
            }
            self.serve(false);
        }
    }

    /// Exchanges stanzas with the app server, and checks each request when it is made. Only a call
    /// may have waited for its return, and is not withdrawn.
    fn serve(&mut self, has_returned: bool) {
        let Ok(bridge) = self.bridge else { return };
        let (harness, stream) = (&mut self.fixture.harness, self.fixture.bridge);
        loop {
            let requests = harness.queue(bridge);
            if !requests.is_empty() {
                let end = harness.session(bridge).queue.end();
                harness.acknowledge(1, bridge, stream, end);
            }
            for request in &requests {
                let token = attribute(request, "node");
                let alerts = request.contains("New message") || request.contains(">high<");
                let phone = self.phones.iter().find(|it| it.has_token(token));
                if has_returned && attribute(request, "id").ends_with("-call") {
                    // The call's notification was right when it was queued.
                } else if self.revoked.iter().any(|it| it == token) {
                    self.violations.push(Violation::LostAccess(token.into()));
                } else if let Some(phone) = phone.filter(|it| alerts && !it.has_unread) {
                    self.violations.push(Violation::AlertedAgain(phone.user));
                }
                self.server.take(self.now, attribute(request, "id"), token);
            }

            let (answers, pushed) = self.server.advance(self.now);
            for phone in &mut self.phones {
                phone.needs_push &= !pushed.iter().any(|it| phone.has_token(it));
            }
            if answers.is_empty() {
                return;
            }
            for answer in answers {
                harness.send(1, bridge, stream, &[&answer]);
            }
        }
    }

    fn write(&mut self, at: usize, content: &str) {
        let phone = &mut self.phones[at];
        phone.has_unread = true;
        // A late VoIP push would ring for a call that has ended, so it is never repeated.
        phone.needs_push |= phone.has_access && (phone.app, content) != (App::Siskin, PROPOSE);
        let rest = format!("to='{}@{DOMAIN}' type='chat'>{content}", phone.user);
        self.fixture.say("ann", "message", &rest);
    }

    fn add_to_group(&mut self, at: usize) {
        let user = self.phones[at].user;
        let item = format!("<item jid='{user}@{DOMAIN}' affiliation='member'/>");
        assert_eq!(self.fixture.administrate("ann", &item), "");
        self.phones[at].is_member = true;

        let (session, stream) = self.bind(user, "desktop");
        let join = join(user, "desktop");
        self.fixture.harness.send(2, session, stream, &[&join]);

        // A connected app follows its bookmarks, so its stream must not be dead.
        if self.phones[at].is_in_tunnel {
            self.close(at);
        } else if self.phones[at].stream.is_some() {
            self.open(at);
        }
    }

    fn open(&mut self, at: usize) {
        if self.phones[at].is_in_tunnel {
            self.close(at);
        }
        let Phone { user, session, .. } = self.phones[at];
        match self.fixture.harness.router.session(id(session)) {
            Some(found) if found.attached.is_some() => {}
            Some(_) => {
                self.phones[at].stream = Some(self.resume(session, &format!("{user}@{DOMAIN}")))
            }
            None => self.log_in(at),
        }
        if self.phones[at].is_member {
            self.phones[at].has_entered = true;
            self.send(at, &join(user, "iPhone"));
        }
    }

    fn log_in(&mut self, at: usize) {
        let Phone { user, app, .. } = self.phones[at];
        let (session, stream) = self.bind(user, "iPhone");
        let seconds = sleep::DEFAULT_DETACH_SECONDS;
        let (harness, written) = (&mut self.fixture.harness, 0);
        harness.propose(
            2,
            &Command::Enable {
                session: id(session),
                stream,
                written,
            },
        );
        harness.propose(
            2,
            &Command::DetachTimeout {
                session: id(session),
                stream,
                seconds,
            },
        );
        (self.phones[at].session, self.phones[at].stream) = (session, Some(stream));
        self.phones[at].has_access = true;
        self.send(at, &format!("<presence from='{user}@{DOMAIN}/iPhone'/>"));

        self.ask(at, "get", &format!("<query xmlns='{}'/>", ns::DISCO_INFO));
        let features = self.fixture.harness.queue(session).concat();
        let has_calls = features.contains("tigase:push:jingle:0");
        match (app, self.phones[at].registration.clone()) {
            (App::Siskin, Some((_, had_calls))) if had_calls == has_calls => return,
            (App::Siskin, Some((token, _))) => {
                let disable = format!(
                    "<disable xmlns='{}' jid='{SERVER}' node='{token}'/>",
                    ns::PUSH
                );
                self.ask(at, "set", &disable);
                self.phones[at].registration = None;
            }
            _ => {}
        }

        let new = (format!("token-{}", self.new_id()), has_calls);
        let (token, _) = self.phones[at].registration.get_or_insert(new).clone();
        self.revoked.retain(|it| *it != token);
        let options = self.phones[at].options(has_calls);
        let enable = format!(
            "<enable xmlns='{}' jid='{SERVER}' node='{token}'>{options}</enable>",
            ns::PUSH
        );
        self.ask(at, "set", &enable);
    }

    fn close(&mut self, at: usize) {
        let phone = &mut self.phones[at];
        let is_closed = phone.app == App::Siskin && !phone.is_in_tunnel;
        phone.is_in_tunnel = false;
        if let Some(stream) = phone.stream.take() {
            self.fixture
                .harness
                .detach(2, phone.session, stream, is_closed);
        }
    }

    fn lock_out(&mut self, at: usize, is_stolen: bool) {
        let phone = &mut self.phones[at];
        self.revoked
            .extend(phone.registration.clone().map(|it| it.0));
        (phone.stream, phone.is_in_tunnel) = (None, false);
        (phone.has_access, phone.needs_push) = (false, false);
        if is_stolen {
            (phone.registration, phone.has_entered) = (None, false);
        }

        let user = crate::accounts::jid(phone.user);
        let command = abuse::Command::LockOut(user, Some(vec![1]));
        self.fixture.harness.propose(1, &command.into());
    }

    /// Another member goes on from its snapshot, and all streams must be resumed.
    fn kill_leader(&mut self) {
        let harness = &mut self.fixture.harness;
        harness.router = restored(&snapshot(&harness.router)).expect("whole");

        for at in 0..3 {
            let phone = &mut self.phones[at];
            phone.is_in_tunnel = phone.stream.is_some();
            self.close(at);
        }
        if let Ok(session) = self.bridge {
            let harness = &mut self.fixture.harness;
            harness.detach(1, session, self.fixture.bridge, false);
            let h = harness.session(session).queue.confirmed() as u32;
            self.fixture.bridge = harness.resume(1, session, "a", h);
        }
    }

    fn acknowledge(&mut self, at: usize) {
        let phone = &mut self.phones[at];
        if let Some(stream) = phone.stream.filter(|_| !phone.is_in_tunnel) {
            let end = self.fixture.harness.session(phone.session).queue.end();
            self.fixture
                .harness
                .acknowledge(2, phone.session, stream, end);
            (phone.has_unread, phone.needs_push) = (false, false);
        }
    }

    fn bind(&mut self, user: &'static str, resource: &'static str) -> (u128, u64) {
        let session = self.new_id();
        let bind = Command::BindResource {
            session: id(session),
            username: user,
            generation: self.generation(user),
            resource,
            on_conflict: OnConflict::Replace,
            max: 9,
        };
        (session, self.fixture.harness.propose(2, &bind))
    }

    fn resume(&mut self, session: u128, name: &str) -> u64 {
        let resume = Command::Resume {
            session: id(session),
            name,
            generation: self.generation(name),
            h: self.fixture.harness.session(session).queue.confirmed() as u32,
        };
        self.fixture.harness.propose(2, &resume)
    }

    fn generation(&self, user: &str) -> u32 {
        let user = self.fixture.harness.router.user(user);
        user.expect("a user").generation()
    }

    fn ask(&mut self, at: usize, kind: &str, payload: &str) {
        let user = format!("{}@{DOMAIN}", self.phones[at].user);
        self.send(
            at,
            &format!("<iq from='{user}/iPhone' to='{user}' id='1' type='{kind}'>{payload}</iq>"),
        );
    }

    fn send(&mut self, at: usize, stanza: &str) {
        let Phone {
            session, stream, ..
        } = self.phones[at];
        self.fixture
            .harness
            .send(2, session, stream.expect("connected"), &[stanza]);
    }

    const fn new_id(&mut self) -> u128 {
        self.last_id += 1;
        self.last_id
    }
}

impl Phone {
    fn has_token(&self, token: &str) -> bool {
        self.registration.as_ref().is_some_and(|it| it.0 == token)
    }

    fn options(&self, has_calls: bool) -> String {
        let form = |field| {
            format!(
                "<x xmlns='jabber:x:data' type='submit'><field var='{field}'><value>v</value></field></x>"
            )
        };
        match self.app {
            App::Conversations => form("secret"),
            App::Monal => form("pushModule"),
            App::Siskin => {
                let room = self
                    .has_entered
                    .then(|| format!("<room jid='{ROOM}' allow='always'/>"));
                let calls = has_calls.then_some("<jingle xmlns='tigase:push:jingle:0'/>");
                format!(
                    "<groupchat xmlns='tigase:push:filter:groupchat:0'>{}</groupchat>{}\
                     <priority xmlns='tigase:push:priority:0'/>\
                     <encrypt xmlns='tigase:push:encrypt:0' alg='aes-128-gcm'>MDEyMzQ1Njc4OWFiY2RlZg==</encrypt>",
                    room.unwrap_or_default(),
                    calls.unwrap_or_default(),
                )
            }
        }
    }
}

fn join(user: &str, resource: &str) -> String {
    let x = rooms::X;
    format!("<presence from='{user}@{DOMAIN}/{resource}' to='{ROOM}/{user}'>{x}</presence>")
}

fn attribute<'a>(xml: &'a str, name: &str) -> &'a str {
    let (_, rest) = xml.split_once(&format!(" {name}='")).expect(xml);
    rest.split('\'').next().expect("a value")
}

fn days() -> impl Strategy<Value = (Software, Vec<Step>)> {
    let phone = || 0..3_usize;
    let step = prop_oneof![
        12 => phone().prop_map(Step::Message),
        2 => phone().prop_map(Step::Call),
        4 => Just(Step::GroupMessage),
        2 => phone().prop_map(Step::AddToGroup),
        5 => phone().prop_map(Step::Open),
        6 => phone().prop_map(Step::Close),
        1 => phone().prop_map(Step::Tunnel),
        1 => (phone(), any::<bool>()).prop_map(|(at, is_stolen)| Step::LockOut(at, is_stolen)),
        1 => prop_oneof![Just(0), 1..70_u64].prop_map(|minutes| Step::RestartAppServer { minutes }),
        1 => (1..70_u64).prop_map(|minutes| Step::AppleFails { minutes }),
        1 => Just(Step::KillLeader),
        10 => prop_oneof![1..6_u64, 1..200_u64].prop_map(|seconds| Step::Wait { seconds }),
        1 => Just(Step::Rest),
    ];
    let software = prop_oneof![Just(Software::Fpush), Just(Software::ModPushAppserver)];
    (software, prop::collection::vec(step, 1..80))
}

fn violations(level: Level, (software, steps): (Software, Vec<Step>)) -> Vec<Violation> {
    let mut day = Day::new(level, software);
    for step in steps.into_iter().chain([Step::Rest]) {
        day.take(step);
    }
    day.violations
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]

    #[test]
    fn a_phone_is_woken_when_it_must_act_and_never_alerted_in_vain(day in days()) {
        prop_assert_eq!(violations(Level::NEWEST, day), []);
    }
}

/// Level 10 loses the notification of a user in this day, and later levels do not.
#[track_caller]
fn assert_mended(software: Software, user: &'static str, steps: &[Step]) {
    let at = |level| violations(level, (software, steps.to_vec()));
    assert_eq!(at(Level(10)), [Violation::NotWoken(user)]);
    assert_eq!(at(Level::NEWEST), []);
}

#[test]
fn a_failed_notification_outlasts_the_retry_of_an_acknowledged_message() {
    let steps = [
        Step::AppleFails { minutes: 1 },
        Step::Message(1),
        Step::Open(1),
        Step::Close(1),
        Step::Call(1),
    ];
    assert_mended(Software::Fpush, "cat", &steps);
    assert_mended(Software::ModPushAppserver, "cat", &steps);
}

#[test]
fn a_message_is_repeated_if_the_app_server_has_merged_it_into_a_call_that_fails() {
    let steps = [
        Step::Call(2),
        Step::Call(2),
        Step::AppleFails { minutes: 1 },
        Step::Message(2),
        Step::AppleFails { minutes: 1 },
    ];
    assert_mended(Software::Fpush, "dan", &steps);
}

#[test]
fn a_message_that_waits_with_a_call_is_notified_if_the_call_fails() {
    let start = [
        Step::Open(2),
        Step::Tunnel(2),
        Step::AppleFails { minutes: 1 },
    ];
    for end in [
        [Step::Message(2), Step::Call(2)],
        [Step::Call(2), Step::Message(2)],
    ] {
        assert_mended(
            Software::ModPushAppserver,
            "dan",
            &[&start[..], &end].concat(),
        );
    }
}

#[test]
fn the_rules_of_level_9_break_the_first_two() {
    let mut runner = TestRunner::deterministic();
    let mut found = Vec::new();
    let has_both = (0..100).any(|_| {
        let day = days().new_tree(&mut runner).expect("a day").current();
        found.extend(violations(Level(9), day));
        found.iter().any(|it| matches!(it, Violation::NotWoken(_)))
            && found
                .iter()
                .any(|it| matches!(it, Violation::AlertedAgain(_)))
    });
    assert!(has_both, "{found:?}");
}
