//! HTTP File Upload (XEP-0363): the service, slots and quotas, with a store in memory.

mod bridges;
mod deletion;
mod lifetime;
mod retention;

use super::any_domain::Clients;
use super::rooms::{Fixture, session};
use super::*;
use xmpp_core::modules::store::{Data, Model};
use xmpp_core::modules::upload::{
    self, Deletion, FileId, Keys, PART_BYTES, Settings, Uploads, uploads,
};

const NS: &str = "urn:xmpp:http:upload:0";
const SERVICE: &str = "upload.example.test";
const PART: u64 = PART_BYTES as u64;
/// Each entry of a test takes a second.
const DAY: u64 = 86_400;

pub(super) fn settings() -> Settings {
    Settings {
        url: "https://chat.test".to_owned(),
        file_bytes: 3 * PART,
        daily_bytes: 4 * PART,
        total_bytes: 6 * PART,
        days: 2,
        has_bucket: false,
        sealed: b"sealed".to_vec(),
    }
}

fn request(name: &str, size: impl std::fmt::Display) -> String {
    format!("<request xmlns='{NS}' filename='{name}' size='{size}' content-type='image/png'/>")
}

fn query(namespace: &str) -> String {
    format!("<query xmlns='{namespace}'/>")
}

/// Switches upload on, and gives Ann and the bridge a slot.
pub(super) fn use_upload(fixture: &mut Fixture) {
    fixture.harness.start_store();
    fixture
        .harness
        .propose(1, &upload::Command::Set(settings(), Keys(5)).into());
    fixture.ask("ann", "get", SERVICE, &request("a.png", 1));
    bridges::ask(fixture, 1);
}

struct Files {
    fixture: Fixture,
    model: Model,
}

impl Files {
    fn new(settings: Settings) -> Self {
        let mut files = Self {
            fixture: Fixture::new(),
            model: Model::default(),
        };
        files.fixture.harness.start_store();
        files
            .run(upload::Command::Set(settings, Keys(5)))
            .expect("has a store");
        files
    }

    fn state(&self) -> &Uploads {
        uploads(&self.fixture.harness.router)
    }

    fn run(&mut self, command: upload::Command) -> Result<(), ConfigureError> {
        self.fixture.harness.take_events();
        self.fixture.harness.propose(1, &command.into());
        let decided =
            self.fixture
                .harness
                .take_events()
                .into_iter()
                .find_map(|event| match event {
                    ApplyEvent::Configured { result, .. } => Some(result),
                    _ => None,
                });
        decided.expect("a decision")
    }

    fn ask(&mut self, user: &str, name: &str, size: impl std::fmt::Display) -> String {
        self.fixture
            .answer(user, "get", SERVICE, &request(name, size))
    }

    /// The whole of the last stanza for a user.
    fn last(&mut self, user: &str) -> String {
        let queue = &self.fixture.harness.session(session(user)).queue;
        queue.after(0).last().map(text).unwrap_or_default()
    }

    fn file_in(&self, answer: &str) -> FileId {
        let segment = answer
            .split("/upload/")
            .nth(1)
            .and_then(|it| it.split('/').next());
        Keys(5).file(segment.expect(answer)).expect("an id")
    }

    fn slot(&mut self, user: &str, size: u64) -> FileId {
        let answer = self.ask(user, "a.png", size);
        self.file_in(&answer)
    }

    fn part(
        &mut self,
        file: FileId,
        attempt: u8,
        index: u16,
        bytes: u64,
    ) -> Result<(), ConfigureError> {
        let data = Data(vec![attempt; bytes as usize].into());
        self.run(upload::Command::Part(file, attempt, index, data))
    }

    fn upload(&mut self, user: &str, parts: u16) -> FileId {
        let file = self.slot(user, u64::from(parts) * PART);
        self.run(upload::Command::Begin(file, 1)).expect("a slot");
        (0..parts).for_each(|index| self.part(file, 1, index, PART).expect("the next"));
        file
    }

    /// A slot in the bucket, as the leader signs it.
    fn signed(&mut self, user: &str) -> FileId {
        self.fixture
            .ask(user, "get", SERVICE, &request("a.png", PART));
        let file = *self.state().slots().keys().next().expect("it waits");
        self.run(upload::Command::Sign(
            file,
            "https://s3.test/?a&b".to_owned(),
        ))
        .expect("it waits");
        file
    }

    /// The number of the rows that hold files.
    fn rows(&mut self) -> usize {
        self.fixture.harness.serve_store(&mut self.model);
        let all = self.model.rows.keys();
        all.filter(|(of, ..)| of.content == xmpp_core::modules::store::Content::Files)
            .count()
    }

    fn head(&mut self, file: FileId) -> Option<upload::Head> {
        self.rows();
        file.head(self.model.query(&file.head_query()).ok()?.rows.first()?)
    }

    /// Lets time pass, and ticks if the leader would.
    fn wait(&mut self, seconds: u64) {
        let harness = &mut self.fixture.harness;
        harness.index += seconds;
        if harness
            .router
            .deadline()
            .is_some_and(|it| it <= harness.index * 1000)
        {
            harness.propose(1, &Command::Tick);
        }
        assert!(
            harness
                .router
                .deadline()
                .is_none_or(|it| it >= harness.index * 1000),
            "the leader would tick for ever"
        );
    }
}

#[test]
fn xep_0363_3_the_service_is_found_only_while_it_is_on_and_its_name_is_free() {
    let found = |fixture: &mut Fixture| {
        let items = fixture.answer("ann", "get", DOMAIN, &query(ns::DISCO_ITEMS));
        (
            items.contains(SERVICE),
            fixture.answer("ann", "get", SERVICE, &query(ns::DISCO_INFO)),
        )
    };
    let absent = (false, "remote-server-not-found".to_owned());
    assert_eq!(found(&mut Fixture::new()), absent);
    let mut files = Files::new(settings());
    let (is_listed, info) = found(&mut files.fixture);
    for expected in [
        "category='store' type='file'",
        &format!("var='{NS}'"),
        "<value>98304</value>",
    ] {
        assert!(is_listed && info.contains(expected), "{info}");
    }
    files.run(upload::Command::Stop).expect("always");
    assert_eq!(found(&mut files.fixture), absent);
    files
        .run(upload::Command::Set(settings(), Keys(6)))
        .expect("has a store");
    assert_eq!(files.state().keys(), Some(Keys(5)), "old URLs stay valid");
    files.fixture.harness.propose(
        1,
        &Command::PutBridge {
            domain: SERVICE,
            sealed: b"s",
        },
    );
    assert_eq!(
        found(&mut files.fixture),
        (false, "remote-server-timeout".to_owned())
    );
}

#[test]
fn registered_users_of_each_domain_get_slots_and_guests_do_not() {
    let mut clients = Clients::new(&["other.test"]);
    clients.harness.start_store();
    clients
        .harness
        .propose(1, &upload::Command::Set(settings(), Keys(5)).into());
    for (user, is_anonymous, expected) in [
        ("bob@other.test", false, "q"),
        ("guest@other.test", true, "q!forbidden"),
    ] {
        clients.connect(user, is_anonymous);
        let name = user.split('@').next().expect("a name");
        clients.say(
            name,
            "iq",
            &format!(
                "to='upload.other.test' id='q' type='get'>{}",
                request("a", 1)
            ),
        );
        let heard = clients.heard(name).concat();
        assert_eq!(
            heard.split_once('!').map(|it| it.1),
            expected.split_once('!').map(|it| it.1),
            "{heard}"
        );
    }
    assert_eq!(uploads(&clients.harness.router).slots().len(), 1);
}

#[test]
fn xep_0363_5_errors_say_what_is_wrong_and_when_to_try_again() {
    let mut files = Files::new(settings());
    for (name, size) in [("", "1"), ("a", "0"), ("a", "-1"), ("a", "many"), ("a", "")] {
        assert_eq!(files.ask("ann", name, size), "bad-request", "{name} {size}");
    }
    files.fixture.ask(
        "ann",
        "get",
        SERVICE,
        &request("a", u128::from(u64::MAX) + 2),
    );
    let limit = format!(
        "<file-too-large xmlns='{NS}'><max-file-size>98304</max-file-size></file-too-large>"
    );
    assert!(files.last("ann").contains(&limit) && files.last("ann").contains("not-acceptable"));
    files.upload("ann", 3);
    files.slot("ann", PART);
    files.fixture.ask("ann", "get", SERVICE, &request("a", 1));
    assert!(files.last("ann").contains(&format!(
        "<retry xmlns='{NS}' stamp='1970-01-02T00:00:00Z'/>"
    )));
    assert_eq!(
        files.ask("bob", "a", 2 * PART + 1),
        "resource-constraint",
        "the quota of all"
    );
    files.slot("bob", 2 * PART);
    files.wait(DAY);
    files.slot("ann", 3 * PART);
}

#[test]
fn urls_tell_nothing_and_any_name_becomes_one_segment() {
    let mut files = Files::new(settings());
    let long = format!("{}.png", "ä".repeat(200));
    for (name, encoded) in [
        ("../a b?#%.png", ".._a%20b%3F%23%25.png".to_owned()),
        ("..", "_..".to_owned()),
        ("a\u{202e}gnp.exe&#10;", "a_gnp.exe_".to_owned()),
        (&long, format!("{}.png", "%C3%A4".repeat(125))),
    ] {
        let answer = files.ask("ann", name, 1);
        assert!(
            answer.ends_with(&format!("/{encoded}'/></slot>")),
            "{answer}"
        );
    }
    let [first, second] = [(); 2].map(|()| files.ask("ann", "a", 1));
    let segment = |answer: &str| answer.split('/').nth(4).expect("a segment").to_owned();
    let alike = segment(&first)
        .bytes()
        .zip(segment(&second).bytes())
        .filter(|(a, b)| a == b)
        .count();
    assert!(alike < 6, "{first} {second}");
    assert_eq!(Keys(6).file(&segment(&first)), None);
    let key = first.split(['?', '\'']).nth(4).expect("a query");
    assert!(
        Keys(5).allows_put(files.file_in(&first), key)
            && !Keys(5).allows_put(files.file_in(&second), key)
    );
}

#[test]
fn limits_are_updated_only_from_level_7_and_for_the_same_settings() {
    let mut files = Files::new(settings());
    let new = upload::Limits {
        file_bytes: 100 * PART,
        daily_bytes: 1000 * PART,
        total_bytes: upload::DEFAULT_QUOTA,
    };
    for (level, sealed, expected) in [
        (6, "sealed", Err(ConfigureError::LevelTooLow)),
        (7, "former", Err(ConfigureError::Changed)),
        (7, "sealed", Ok(())),
    ] {
        files.fixture.harness.twins = None;
        testing::set_level(&mut files.fixture.harness.router, Level(level));
        let update = upload::Command::UpdateLimits(sealed.into(), new);
        assert_eq!(files.run(update), expected);

        let limits = files.state().settings().map(Settings::limits);
        assert_eq!(limits == Some(new), expected.is_ok());
        let answer = files.ask("ann", "a.png", 50 * PART);
        assert_eq!(answer.contains("<slot"), expected.is_ok(), "{answer}");
    }
}
