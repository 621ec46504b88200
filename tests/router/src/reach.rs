//! Closed domains. Eve and Fay are at [`SHOP`], Ann is at the first domain, and Sam at a domain
//! below the shop's, which belongs to another customer.

use xmpp_core::modules::muc::{self, ServicePolicy};
use xmpp_core::modules::reach::{self, Rule};
use xmpp_core::modules::{pep, roster};

use super::any_domain::Clients;
use super::*;

const SHOP: &str = "shop.test";
const ANN: &str = "ann@example.test";
const EVE: &str = "eve@shop.test";
const FAY: &str = "fay@shop.test";
const SAM: &str = "sam@sub.shop.test";
const NAMES: [&str; 4] = ["ann", "eve", "fay", "sam"];
const HALL: &str = "hall@rooms.example.test";
const STORE: &str = "store@rooms.shop.test";
const REFUSED: &str = "policy-violation";

/// A closed domain lists Ann.
pub(super) fn use_reach(harness: &mut Harness) {
    let put = Command::PutDomain {
        ends_anonymous: false,
        name: SHOP,
        settings: Some(Domain { sealed: vec![1] }),
    };
    harness.propose(1, &put);
    harness.propose(1, &closing(SHOP, false, &[ANN]));
}

pub(super) fn closing(domain: &str, contacts_only: bool, also: &[&str]) -> Command<'static> {
    let also = also.iter().map(|it| (*it).to_owned()).collect();
    reach::Command::Set(
        domain.to_owned(),
        Some(Rule {
            contacts_only,
            also,
        }),
    )
    .into()
}

pub(super) fn opening(domain: &str) -> Command<'static> {
    reach::Command::Set(domain.to_owned(), None).into()
}

fn jid(text: &str) -> Jid {
    Jid::parse(text).expect("a JID")
}

fn befriending(user: &str, contact: &str) -> Command<'static> {
    Command::from(roster::Command::Put {
        user: jid(user),
        contact: jid(contact),
        name: None,
        groups: None,
        is_mutual: true,
    })
}

fn customers() -> Clients {
    let mut clients = Clients::new(&[SHOP, "sub.shop.test"]);
    clients.harness.twins = None;
    for service in [
        "rooms.example.test",
        "rooms.shop.test",
        "rooms.sub.shop.test",
    ] {
        let policy = ServicePolicy {
            unlocked: true,
            ..ServicePolicy::default()
        };
        clients.serve(service, &[], policy).expect("new");
    }

    for (name, user) in NAMES.into_iter().zip(["ann", EVE, FAY, SAM]) {
        clients.connect(user, false);
        clients.say(name, "presence", ">");
        clients.take(name);
    }
    clients
}

#[test]
fn both_domains_must_allow_a_pair() {
    for (contacts_only, also, one, other, is_allowed) in [
        (false, "x.test", EVE, FAY, true),
        (false, "x.test", EVE, "store@rooms.shop.test/a@b/c", true),
        (false, "x.test", EVE, "far@x.test/r", true),
        (false, "x.test", EVE, "far@rooms.x.test", false),
        (false, "x.test", EVE, "far@remote.shop.test", false),
        (false, "x.test", EVE, "y.test/fay@shop.test", false),
        (false, "x.test", EVE, "r@rooms.sub.shop.test", false),
        (false, "x.test", EVE, "x@a.example.test", false),
        (false, "x.test", ANN, STORE, false),
        (false, "x.test", ANN, "far@y.test", true),
        (false, ANN, ANN, STORE, true),
        (false, ANN, EVE, "bob@example.test", false),
        (false, DOMAIN, EVE, HALL, false),
        (false, HALL, EVE, HALL, true),
        (false, SAM, EVE, SAM, false),
        (false, SAM, FAY, SAM, true),
        (true, ANN, EVE, FAY, false),
        (true, ANN, EVE, ANN, true),
        (true, ANN, EVE, "eve@shop.test/other", true),
        (true, ANN, EVE, STORE, true),
        (true, FAY, EVE, FAY, true),
        (true, FAY, ANN, FAY, false),
    ] {
        let mut clients = customers();
        clients
            .configure(&closing(SHOP, contacts_only, &[also]))
            .expect("a domain");
        clients
            .configure(&closing("sub.shop.test", false, &[FAY]))
            .expect("a domain");

        for (from, to) in [(one, other), (other, one)] {
            let is_apart = reach::separates(&clients.harness.router, from, to);
            assert_eq!(!is_apart, is_allowed, "{from} to {to} with {also}");
        }
    }
}

#[test]
fn no_stanza_crosses_and_the_error_does_not_reveal_who_exists() {
    let mut clients = customers();
    clients
        .configure(&closing(SHOP, false, &[]))
        .expect("a domain");

    for (name, to) in [
        ("eve", ANN),
        ("eve", "ann@example.test/r"),
        ("eve", "nobody@example.test"),
        ("eve", "hall@rooms.example.test/eve"),
        ("eve", DOMAIN),
        ("ann", EVE),
        ("ann", "rooms.shop.test"),
        ("sam", EVE),
    ] {
        for (kind, rest) in [
            ("message", "type='chat'><body>b</body>"),
            ("presence", "type='subscribe'>"),
            ("presence", ">"),
            ("iq", "type='get' id='q'><vCard xmlns='vcard-temp'/>"),
        ] {
            clients.say(name, kind, &format!("to='{to}' {rest}"));
            assert!(clients.read(name).contains(REFUSED), "{name} {to} {rest}");
            assert_eq!(NAMES.map(|it| clients.read(it)).concat(), "");
        }
    }
}

#[test]
fn closing_removes_occupants_and_a_shared_room_passes_nothing_private() {
    let mut clients = customers();
    for name in ["ann", "eve"] {
        clients.enter(name, HALL, "");
        clients.enter(name, STORE, "");
    }
    clients
        .configure(&closing(SHOP, false, &[HALL]))
        .expect("a domain");
    assert!(clients.read("ann").contains("code='307'"));

    let invite = format!("<x xmlns='{}'><invite to='{ANN}'/></x>", ns::MUC_USER);
    for (rest, is_refused, is_heard) in [
        (
            format!("to='{HALL}' type='groupchat'><body>b</body>"),
            false,
            true,
        ),
        (
            format!("to='{STORE}' type='groupchat'><body>b</body>"),
            false,
            false,
        ),
        (
            format!("to='{HALL}/ann' type='chat'><body>b</body>"),
            true,
            false,
        ),
        (format!("to='{HALL}'>{invite}"), true, false),
        (format!("to='{STORE}'>{invite}"), true, false),
    ] {
        clients.say("eve", "message", &rest);
        assert_eq!(clients.read("eve").contains(REFUSED), is_refused, "{rest}");
        assert_eq!(!clients.read("ann").is_empty(), is_heard, "{rest}");
    }
}

#[test]
fn fellow_members_get_keys_and_nothing_else() {
    const PUBSUB: &str = "xmlns='http://jabber.org/protocol/pubsub'";
    const KEYS: &str = "eu.siacs.conversations.axolotl.devicelist";

    for (members_only, affiliation, also, gets_keys) in [
        (true, Affiliation::Member, HALL, true),
        (false, Affiliation::Member, HALL, false),
        (true, Affiliation::Outcast, HALL, false),
        (true, Affiliation::Member, "x.test", false),
    ] {
        let mut clients = customers();
        clients.harness.start_store();
        let change = RoomChange {
            expected: None,
            settings: RoomSettings {
                persistent: true,
                members_only,
                ..RoomSettings::default()
            },
            affiliations: vec![
                (ANN.to_owned(), Affiliation::Owner),
                (EVE.to_owned(), affiliation),
            ],
        };
        let room = HALL.to_owned();
        for command in [
            pep::Command::Enable(true).into(),
            muc::Command::Put { room, change }.into(),
            closing(SHOP, false, &[also]),
        ] {
            clients.configure(&command).expect("valid");
        }

        let open = "<configure><x xmlns='jabber:x:data' type='submit'>\
                    <field var='pubsub#access_model'><value>open</value></field></x></configure>";
        for (name, own) in [("ann", ANN), ("eve", EVE)] {
            for node in [KEYS, "diary"] {
                let create = format!("<pubsub {PUBSUB}><create node='{node}'/>{open}</pubsub>");
                assert!(
                    clients
                        .ask(name, "set", own, &create)
                        .contains("type='result'")
                );
            }
        }

        let items = |node| format!("<pubsub {PUBSUB}><items node='{node}'/></pubsub>");
        for (name, to, payload, is_answered) in [
            ("ann", EVE, items(KEYS), gets_keys),
            ("eve", ANN, items(KEYS), gets_keys),
            ("fay", ANN, items(KEYS), false),
            ("ann", "eve@shop.test/r", items(KEYS), false),
            ("ann", EVE, items("diary"), false),
            ("ann", EVE, "<vCard xmlns='vcard-temp'/>".to_owned(), false),
        ] {
            let answer = clients.ask(name, "get", to, &payload);
            let expected = if is_answered {
                "type='result'"
            } else {
                REFUSED
            };
            assert!(answer.contains(expected), "{name} {to} {payload}: {answer}");
        }
    }
}

#[test]
fn clients_see_exactly_the_available_contacts_that_they_reach() {
    let users = [ANN, EVE, FAY, SAM];
    for seed in seeds::chosen(0..6) {
        let mut state = seed;
        let mut roll = |sides: usize| {
            state = state
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1_442_695_040_888_963_407);
            (state >> 33) as usize % sides
        };
        let mut clients = customers();
        let mut available = [true; 4];
        let mut seen = [const { BTreeSet::<String>::new() }; 4];

        for step in 0..80 {
            let one = roll(4);
            let other = users[(one + 1 + roll(3)) % 4];
            let user = jid(users[one]);
            let command = match roll(9) {
                0 => closing(user.domain(), roll(2) == 0, &[other][..roll(2)]),
                1 | 2 => opening(user.domain()),
                3..=5 => befriending(users[one], other),
                6 => roster::Command::Remove {
                    user,
                    contact: jid(other),
                }
                .into(),
                7 => {
                    clients.say(
                        NAMES[one],
                        "presence",
                        &format!("to='{other}' type='unsubscribed'>"),
                    );
                    Command::Tick
                }
                _ => {
                    available[one] ^= true;
                    seen[one].clear();
                    let rest = if available[one] {
                        ">"
                    } else {
                        "type='unavailable'>"
                    };
                    clients.say(NAMES[one], "presence", rest);
                    Command::Tick
                }
            };
            clients.harness.propose(1, &command);

            for (at, view) in seen.iter_mut().enumerate() {
                follow_presence(&mut clients, NAMES[at], view);
                view.remove(users[at]);

                let router = &clients.harness.router;
                let is_available =
                    |jid: &str| users.into_iter().zip(available).any(|it| it == (jid, true));
                let expected: BTreeSet<String> = roster::listed(router, &jid(users[at]))
                    .into_iter()
                    .filter(|(jid, it)| available[at] && it.to && is_available(jid))
                    .map(|(jid, _)| jid)
                    .filter(|it| !reach::separates(router, users[at], it))
                    .collect();
                assert_eq!(*view, expected, "seed {seed}, step {step}, {}", NAMES[at]);
            }
        }
    }
}

fn follow_presence(clients: &mut Clients, name: &str, view: &mut BTreeSet<String>) {
    for stanza in clients.take(name) {
        let from = jid(&stanza.from().expect("a sender")).bare_str().to_owned();
        match stanza.stanza_type().as_deref() {
            None => view.insert(from),
            Some("unavailable") => view.remove(&from),
            Some(_) => false,
        };
    }
}

#[test]
fn a_long_sweep_continues_from_a_snapshot_and_misses_no_client_that_leaves() {
    let mut clients = customers();
    for contact in [EVE, FAY] {
        clients
            .configure(&befriending(ANN, contact))
            .expect("users");
    }

    // One entry, because the harness checks the whole state after each.
    let crowd = (0..11_000).map(|number| {
        let put = Command::PutUser {
            name: &format!("u{number}"),
            expected: 0,
            sealed: b"sealed",
            max_users: u32::MAX,
        };
        put.encode()
    });
    let header = clients.harness.header(3, 1, 11_000);
    clients.harness.chunk(header, &Vec::from_iter(crowd));

    let mut view = BTreeSet::new();
    clients
        .configure(&closing(SHOP, false, &[]))
        .expect("a domain");
    clients.say("eve", "presence", "type='unavailable'>");
    follow_presence(&mut clients, "ann", &mut view);
    assert_eq!(Vec::from_iter(&view), [FAY]);

    clients.harness.router = restored(&snapshot(&clients.harness.router)).expect("whole");
    clients.harness.propose(1, &Command::Tick);
    follow_presence(&mut clients, "ann", &mut view);
    assert!(view.is_empty());
}

/// In all other tests, an assertion in the module shows that an open cluster examines no address.
#[test]
fn an_open_cluster_stores_and_schedules_nothing() {
    let mut clients = customers();
    let cost = |clients: &Clients| {
        let router = &clients.harness.router;
        (snapshot(router).len(), router.deadline())
    };
    let before = cost(&clients);

    clients
        .configure(&closing(SHOP, true, &[ANN]))
        .expect("a domain");
    assert_ne!(cost(&clients), before);

    clients.configure(&opening(SHOP)).expect("a domain");
    assert_eq!(cost(&clients), before);
}
