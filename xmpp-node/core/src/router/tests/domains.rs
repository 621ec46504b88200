//! Several domains and room services. `second_domain` shows that a further domain behaves like the first.

use super::rooms::told;
use super::*;
use crate::modules::muc::{self, RoomService, ServicePolicy};
use crate::stanza::RoutedStanza;

/// Clients of any domain, each known by its localpart.
pub(super) struct Clients {
    pub(super) harness: Harness,
    /// The session and the stream of each.
    pub(super) all: BTreeMap<String, (u128, u64)>,
}

impl Clients {
    pub(super) fn new(domains: &[&str]) -> Self {
        let mut clients = Self {
            harness: Harness::new(),
            all: BTreeMap::new(),
        };
        clients.harness.raise();
        domains
            .iter()
            .for_each(|name| clients.put_domain(name).expect("new"));
        clients
    }

    pub(super) fn configure(&mut self, command: &Command<'_>) -> Result<(), ConfigureError> {
        self.harness.take_events();
        self.harness.propose(1, command);
        let decided = self
            .harness
            .take_events()
            .into_iter()
            .find_map(|it| match it {
                ApplyEvent::Configured { result, .. } => Some(result),
                _ => None,
            });
        decided.expect("a decision")
    }

    fn put_domain(&mut self, name: &str) -> Result<(), ConfigureError> {
        self.configure(&Command::PutDomain {
            ends_anonymous: false,
            name,
            settings: Some(Domain { sealed: vec![1] }),
        })
    }

    pub(super) fn serve(
        &mut self,
        domain: &str,
        owners: &[&str],
        policy: ServicePolicy,
    ) -> Result<(), ConfigureError> {
        self.configure(
            &muc::Command::PutService(RoomService::new(domain, 7, owners, owners).into(), policy)
                .into(),
        )
    }

    /// Binds a session of a new user, who is anonymous or has a password.
    pub(super) fn connect(&mut self, jid: &str, is_anonymous: bool) {
        let number = self.all.len() as u128 + 1;
        let (session, generation) = (id(number), self.harness.router.removed_generation + 1);
        let bind = if is_anonymous {
            Command::BindTemporary {
                session,
                username: jid,
                claims: AnonymousClaims::default(),
                most: 2000,
                most_of_origin: 2000,
            }
        } else {
            self.configure(&Command::PutUser {
                name: jid,
                expected: 0,
                sealed: b"sealed",
                most: 99,
            })
            .expect("new");
            Command::BindResource {
                session,
                username: jid,
                generation,
                resource: "r",
                on_conflict: OnConflict::Refuse,
                most: 1,
            }
        };
        let stream = self.harness.propose(2, &bind);
        self.all.insert(
            jid.split('@').next().expect("a name").to_owned(),
            (number, stream),
        );
    }

    pub(super) fn jid(&self, name: &str) -> String {
        self.harness.session(self.all[name].0).name.to_string()
    }

    /// Sends a stanza; `rest` is what follows `from` in it.
    pub(super) fn say(&mut self, name: &str, kind: &str, rest: &str) {
        let ((session, stream), from) = (self.all[name], self.jid(name));
        self.harness.send(
            2,
            session,
            stream,
            &[&format!("<{kind} from='{from}' {rest}</{kind}>")],
        );
    }

    pub(super) fn enter(&mut self, name: &str, room: &str, more: &str) {
        self.say(
            name,
            "presence",
            &format!("to='{room}/{name}'><x xmlns='{}'/>{more}", ns::MUC),
        );
    }

    /// Takes what a client has got since the last call.
    pub(super) fn take(&mut self, name: &str) -> Vec<RoutedStanza> {
        let (session, stream) = self.all[name];
        let queue = &self.harness.session(session).queue;
        let (found, end) = (
            queue.after(0).map(|it| it.stanza.clone()).collect(),
            queue.end(),
        );
        self.harness.acknowledge(2, session, stream, end);
        found
    }

    pub(super) fn heard(&mut self, name: &str) -> Vec<String> {
        self.take(name).iter().map(told).collect()
    }

    /// The same as one text.
    pub(super) fn read(&mut self, name: &str) -> String {
        self.take(name)
            .iter()
            .map(|it| String::from_utf8_lossy(&it.bytes).into_owned())
            .collect()
    }

    pub(super) fn ask(&mut self, name: &str, kind: &str, to: &str, payload: &str) -> String {
        self.take(name);
        self.say(
            name,
            "iq",
            &format!("to='{to}' type='{kind}' id='q'>{payload}"),
        );
        self.read(name)
    }
}

fn tenants(wildcard: &str) -> ServicePolicy {
    ServicePolicy {
        wildcard: Some(wildcard.to_owned()),
        unlocked: true,
        ..ServicePolicy::default()
    }
}

#[test]
fn users_of_two_domains_write_to_each_other_until_one_domain_is_removed() {
    let mut clients = Clients::new(&["other.test"]);
    clients.connect("ann", false);
    clients.connect("bob@other.test", false);
    clients.connect("guest@other.test", true);
    clients.say(
        "ann",
        "message",
        "to='bob@other.test/r' type='chat'><body>hello</body>",
    );
    assert_eq!(clients.heard("bob"), ["r: hello"]);
    assert_eq!(
        restored(&snapshot(&clients.harness.router)).expect("whole"),
        clients.harness.router
    );

    let remove = Command::PutDomain {
        ends_anonymous: false,
        name: "other.test",
        settings: None,
    };
    assert_eq!(clients.configure(&remove), Err(ConfigureError::InUse));
    assert_eq!(
        clients.configure(&Command::RemoveUser {
            name: "bob@other.test"
        }),
        Ok(())
    );
    assert_eq!(clients.configure(&remove), Ok(()));
    assert_eq!(
        clients
            .harness
            .router
            .users()
            .map(|(name, _)| name)
            .collect::<Vec<_>>(),
        ["ann"]
    );
    clients.say(
        "ann",
        "message",
        "to='bob@other.test' type='chat'><body>gone</body>",
    );
    assert_eq!(clients.heard("ann"), ["room!remote-server-not-found"]);
    let put = Command::PutUser {
        name: "bob@other.test",
        expected: 0,
        sealed: b"sealed",
        most: 9,
    };
    assert_eq!(clients.configure(&put), Err(ConfigureError::Unknown));
}

#[test]
fn a_domain_has_one_purpose() {
    let mut clients = Clients::new(&["other.test", "rooms.x.taken.test"]);
    assert_eq!(
        clients.serve("rooms.test", &[], tenants("rooms.*.example.test")),
        Ok(())
    );
    for name in ["a.example.test", "rooms.test", "rooms.tenant.example.test"] {
        assert_eq!(
            clients.put_domain(name),
            Err(ConfigureError::Exists),
            "{name}"
        );
    }
    for name in [
        DOMAIN,
        "other.test",
        "a.example.test",
        "rooms.tenant.example.test",
    ] {
        assert_eq!(
            clients.serve(name, &[], ServicePolicy::default()),
            Err(ConfigureError::Exists),
            "{name}"
        );
    }
    for wildcard in ["rooms.*.taken.test", "a.*.test", "rooms.tenant.*.test"] {
        assert_eq!(
            clients.serve("more.test", &[], tenants(wildcard)),
            Err(ConfigureError::Exists),
            "{wildcard}"
        );
    }
    assert_eq!(
        clients.configure(&Command::PutBridge {
            domain: "other.test",
            sealed: b"sealed"
        }),
        Err(ConfigureError::NameOfService)
    );
}

#[test]
fn below_level_5_there_is_one_domain() {
    let mut clients = Clients {
        harness: Harness::new(),
        all: BTreeMap::new(),
    };
    assert_eq!(
        clients.put_domain("other.test"),
        Err(ConfigureError::LevelTooLow)
    );
    assert_eq!(
        clients.serve("rooms.test", &[], ServicePolicy::default()),
        Err(ConfigureError::LevelTooLow)
    );
}

#[test]
fn rooms_of_one_name_are_apart_in_each_service_and_tenant_and_end_with_them() {
    let mut clients = Clients::new(&[]);
    clients.configure(&rooms::serve(rooms::ROOMS)).expect("new");
    clients
        .serve("rooms.test", &[], tenants("rooms.*.test"))
        .expect("new");
    let people = [
        ("ann", rooms::ROOM),
        ("bob", "hall@rooms.test"),
        ("cat", "hall@rooms.one.test"),
        ("dan", "hall@rooms.two.test"),
    ];
    for (name, room) in people {
        clients.connect(name, false);
        clients.enter(name, room, "");
        clients.say(
            name,
            "message",
            &format!("to='{room}' type='groupchat'><body>here</body>"),
        );
    }
    for (name, _) in people {
        assert_eq!(
            clients.heard(name)[1..],
            ["room: ".to_owned(), format!("{name}: here")]
        );
    }
    let listed = clients.ask(
        "bob",
        "get",
        "rooms.one.test",
        &format!("<query xmlns='{}'/>", ns::DISCO_ITEMS),
    );
    assert!(
        listed.contains("hall@rooms.one.test") && listed.matches("<item").count() == 1,
        "{listed}"
    );
    assert_eq!(
        restored(&snapshot(&clients.harness.router)).expect("whole"),
        clients.harness.router
    );

    let names = |clients: &Clients| {
        clients
            .harness
            .router
            .rooms()
            .map(|(name, _)| name.to_owned())
            .collect::<Vec<_>>()
    };
    clients
        .serve("rooms.test", &[], ServicePolicy::default())
        .expect("changed");
    assert_eq!(names(&clients), ["hall", "hall@rooms.test"]);
    assert_eq!(clients.heard("cat"), ["-cat none none 110 332"]);
    clients
        .configure(&muc::Command::RemoveService("rooms.test".to_owned()).into())
        .expect("there");
    assert_eq!(names(&clients), ["hall"]);
}

#[test]
fn a_service_has_its_own_senders_creators_defaults_and_fixed_settings() {
    let mut clients = Clients::new(&["other.test", "third.test"]);
    let policy = ServicePolicy {
        defaults: RoomSettings {
            shows_addresses: true,
            ..RoomSettings::default()
        },
        fixed: vec!["whois".to_owned()],
        senders: vec![DOMAIN.to_owned(), "other.test".to_owned()],
        ..tenants("rooms.*.test")
    };
    clients
        .configure(
            &muc::Command::PutService(
                RoomService::new("rooms.test", 7, &["other.test"], &[]).into(),
                policy,
            )
            .into(),
        )
        .expect("new");
    for (jid, answer) in [
        ("ann", "ann!not-allowed"),
        (
            "bob@other.test",
            "+bob owner moderator bob@other.test/r 110 100 201",
        ),
        ("cat@third.test", "cat!forbidden"),
    ] {
        clients.connect(jid, false);
        clients.enter(&jid[..3], "hall@rooms.test", "");
        assert_eq!(clients.heard(&jid[..3])[0], answer);
    }
    let field =
        |name, value| format!("<field var='muc#roomconfig_{name}'><value>{value}</value></field>");
    let form = format!(
        "<query xmlns='{}'><x xmlns='jabber:x:data' type='submit'>{}{}</x></query>",
        ns::MUC_OWNER,
        field("whois", "moderators"),
        field("roomname", "Hall")
    );
    clients.ask("bob", "set", "hall@rooms.test", &form);
    let settings = &clients
        .harness
        .router
        .room("hall@rooms.test")
        .expect("there")
        .settings;
    assert_eq!((settings.shows_addresses, &*settings.name), (true, "Hall"));
}

#[test]
fn a_sender_cannot_forge_the_stanza_id_of_another_domain() {
    let id = |by| format!("<stanza-id xmlns='{}' id='x' by='{by}'/>", ns::STANZA_ID);
    let mut message = stanza(&format!(
        "<message to='bob@other.test'>{}<body/>{}</message>",
        id("bob@OTHER.test"),
        id("far.test")
    ));
    message.remove_stanza_ids(|domain| domain == "other.test");
    assert!(
        String::from_utf8_lossy(&message.to_routed().bytes)
            .ends_with(&format!("><body/>{}</message>", id("far.test")))
    );
}
