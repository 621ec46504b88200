//! Users of other servers in our rooms.

mod closing;
mod moderation;

use super::*;
use crate::remote::REMOTE;
use xmpp_core::modules::archive;
use xmpp_core::modules::federation::Change;
use xmpp_core::modules::store::{Completion, Deferred, Model};

const EVE: &str = "eve@remote.test/phone";
const LAPTOP: &str = "eve@remote.test/laptop";
const MAX: &str = "max@remote.test/r";
const ZOE: &str = "zoe@other.test/r";
const VCARD: &str = "<vCard xmlns='vcard-temp'/>";
const PING: &str = "<ping xmlns='urn:xmpp:ping'/>";

impl Fixture {
    /// Ann owns the room, and its service is open.
    fn open(limits: Limits) -> Self {
        let mut fixture = Self::with_limits(limits);
        fixture.harness.federate();
        fixture.set_open(true);
        fixture.enter("ann");
        fixture.configure("ann", &[]);
        fixture
    }

    /// An open room with these remote clients, whose nicks are their localparts.
    fn with_remote(clients: &[&str]) -> Self {
        let mut fixture = Self::open(Limits::default());
        for client in clients {
            fixture.arrive(client);
            fixture.routed(domain(client));
        }
        fixture.routed(REMOTE);
        fixture.forget();
        fixture
    }

    fn set_open(&mut self, is_open: bool) {
        let change = Change::Service(ROOMS.to_owned(), is_open);
        self.harness.change_federation(vec![change]);
    }

    /// A stanza from another server. `rest` is what follows `from` in it.
    fn receive(&mut self, from: &str, kind: &str, rest: &str) {
        let text = format!("<{kind} from='{from}' {rest}</{kind}>");
        self.harness.receive(&[&text]);
    }

    fn arrive(&mut self, client: &str) {
        let nick = client.split('@').next().expect("a localpart");
        self.receive(client, "presence", &format!("to='{ROOM}/{nick}'>{X}"));
    }

    /// Whether a client is in the room after it has asked to enter.
    fn admits(&mut self, client: &str) -> bool {
        self.arrive(client);
        self.routed(domain(client));
        let mut all = self.room().occupants.values().flat_map(Occupant::addresses);
        all.any(|it| it.as_str() == client)
    }

    /// The answer to a remote client's request, as text.
    fn ask_from(&mut self, client: &str, kind: &str, to: &str, payload: &str) -> String {
        let rest = format!("to='{to}' type='{kind}' id='r'>{payload}");
        self.receive(client, "iq", &rest);
        self.harness.take_routed(ROOMS, domain(client)).concat()
    }

    /// What the rooms have sent to a server since the last call, each in short form after its
    /// recipient.
    fn routed(&mut self, remote: &str) -> Vec<String> {
        let route = self.harness.route(ROOMS, remote).into_iter();
        let items = route.flat_map(|it| it.queue.after(0));
        let found = items
            .map(|it| format!("{} {}", it.to().expect("a recipient"), told(&it.stanza)))
            .collect();
        self.harness.take_routed(ROOMS, remote);
        found
    }

    fn nicks(&self) -> Vec<&str> {
        self.room().occupants.keys().map(String::as_str).collect()
    }

    fn texts(&self, user: &str) -> String {
        let queue = &self.harness.session(session(user)).queue;
        queue.after(0).map(text).collect()
    }
}

fn domain(client: &str) -> &str {
    client.split(['@', '/']).nth(1).expect("a domain")
}

fn error(condition: &str) -> String {
    let errors = ns::STANZA_ERRORS;
    format!("<error type='cancel' by='{REMOTE}'><{condition} xmlns='{errors}'/></error>")
}

#[test]
fn a_service_is_closed_to_other_servers_until_it_is_opened() {
    let mut fixture = Fixture::with_room(&["ann"]);
    fixture.harness.federate();
    let info = format!("<query xmlns='{}'/>", ns::DISCO_INFO);
    assert!(!fixture.admits(EVE));
    assert_eq!(fixture.ask_from(EVE, "get", ROOM, &info), "");
    let invitation = format!(
        "to='{ROOM}'><x xmlns='{}'><invite to='{EVE}'/></x>",
        ns::MUC_USER
    );
    fixture.say("ann", "message", &invitation);
    assert_eq!(fixture.heard("ann"), ["room!not-allowed"]);

    fixture.set_open(true);
    assert!(
        fixture
            .ask_from(EVE, "get", ROOM, &info)
            .contains("muc_open")
    );
    fixture.say("ann", "message", &invitation);
    assert!(fixture.routed(REMOTE)[0].contains("invites you"));
    assert!(fixture.admits(EVE));
}

#[test]
fn a_remote_user_joins_reads_the_history_talks_and_leaves() {
    let mut fixture = Fixture::open(Limits::default());
    fixture.chat("ann", "one");
    fixture.chat("ann", "two");
    fixture.forget();
    fixture.arrive(EVE);
    fixture.receive(
        EVE,
        "message",
        &format!("to='{ROOM}' type='groupchat'><body>hi</body>"),
    );
    let own = format!("{ROOM}/eve");
    fixture.receive(EVE, "iq", &format!("to='{own}' type='get' id='p'>{PING}"));
    fixture.receive(EVE, "presence", &format!("to='{own}' type='unavailable'>"));
    fixture.receive(EVE, "iq", &format!("to='{own}' type='get' id='p'>{PING}"));
    fixture.harness.router = restored(&snapshot(&fixture.harness.router)).expect("whole");
    let expected = [
        "+ann owner moderator",
        &format!("+eve none participant {EVE} 110"),
        "ann: (late) one",
        "ann: (late) two",
        "room: ",
        "eve: hi",
        "eve result",
        &format!("-eve none none {EVE} 110"),
        "eve!not-acceptable",
    ];
    assert_eq!(
        fixture.routed(REMOTE),
        expected.map(|it| format!("{EVE} {it}"))
    );
    assert_eq!(fixture.heard("ann")[1], "eve: hi");
}

#[test]
fn a_remote_user_creates_no_room_even_as_an_owner_of_all() {
    let mut fixture = Fixture::open(Limits::default());
    let service = Command::ServeRooms {
        domain: ROOMS,
        salt: 7,
        creators: Vec::new(),
        owners: vec!["max@remote.test"],
    };
    fixture.harness.propose(1, &service);
    for client in [EVE, MAX] {
        fixture.receive(client, "presence", &format!("to='new@{ROOMS}/n'>{X}"));
        assert_eq!(fixture.routed(REMOTE), [format!("{client} n!not-allowed")]);
    }
    assert!(fixture.harness.router.room("new").is_none());
}

#[test]
fn the_devices_of_a_remote_user_share_a_nick() {
    let mut fixture = Fixture::with_remote(&[EVE, LAPTOP]);
    assert_eq!(fixture.nicks(), ["ann", "eve"]);
    fixture.chat("ann", "all");
    fixture.say(
        "ann",
        "message",
        &format!("to='{ROOM}/eve' type='chat'><body>you</body>"),
    );
    let expected = [(LAPTOP, "all"), (EVE, "all"), (LAPTOP, "you"), (EVE, "you")];
    let expected = expected.map(|(to, body)| format!("{to} ann: {body}"));
    assert_eq!(fixture.routed(REMOTE), expected);

    fixture.receive(
        LAPTOP,
        "presence",
        &format!("to='{ROOM}/eve' type='unavailable'>"),
    );
    fixture.routed(REMOTE);
    fixture.chat("ann", "still");
    assert_eq!(fixture.routed(REMOTE), [format!("{EVE} ann: still")]);
}

#[test]
fn a_message_is_held_once_for_all_remote_occupants() {
    let mut fixture = Fixture::with_remote(&[EVE, LAPTOP, MAX, ZOE]);
    let (before, body) = (fixture.harness.router.queued_bytes(), "x".repeat(5000));
    fixture.say(
        "ann",
        "message",
        &format!("to='{ROOM}' type='groupchat'><body>{body}</body>"),
    );
    assert!(fixture.harness.router.queued_bytes() - before < 7000);
    let router = &fixture.harness.router;
    assert_eq!(restored(&snapshot(router)).expect("whole"), *router);
    let written = fixture.harness.take_routed(ROOMS, REMOTE);
    assert_eq!(written.len(), 3);
    for (text, to) in written.iter().zip([LAPTOP, EVE, MAX]) {
        assert!(text.contains(&format!("to='{to}'")) && text.contains(&body));
    }
}

#[test]
fn the_vcard_of_a_remote_occupant_comes_from_its_account_but_not_its_keys() {
    let mut fixture = Fixture::with_remote(&[EVE]);
    let keys = "<pubsub xmlns='http://jabber.org/protocol/pubsub'><items node='keys'/></pubsub>";
    for payload in [VCARD, keys] {
        fixture.ask("ann", "get", &format!("{ROOM}/eve"), payload);
    }
    let expected = [
        "eve@remote.test ann get".to_owned(),
        format!("{EVE} ann get"),
    ];
    assert_eq!(fixture.routed(REMOTE), expected);
    let answer =
        |kind: &str, payload: &str| format!("to='{ROOM}/ann' type='{kind}' id='q'>{payload}");
    fixture.receive("eve@remote.test", "iq", &answer("result", VCARD));
    fixture.receive("max@remote.test", "iq", &answer("result", VCARD));
    fixture.receive(EVE, "iq", &answer("error", &error("forbidden")));
    assert!(!fixture.texts("ann").contains(REMOTE));
    assert_eq!(fixture.heard("ann"), ["eve result", "eve!forbidden"]);
}

#[test]
fn the_delay_of_a_late_message_does_not_reveal_its_server() {
    let mut fixture = Fixture::with_remote(&[EVE]);
    let delay = format!(
        "<delay xmlns='{}' from='{REMOTE}' stamp='2020-01-01T00:00:00Z'/>",
        ns::DELAY
    );
    fixture.receive(
        EVE,
        "message",
        &format!("to='{ROOM}' type='groupchat'>{delay}<body>hi</body>"),
    );
    assert_eq!(fixture.heard("ann"), ["eve: hi"]);
}

#[test]
fn the_error_of_a_restarted_server_removes_only_that_client() {
    let mut fixture = Fixture::with_remote(&[EVE, LAPTOP, MAX]);
    let bounce = |it| format!("to='{ROOM}/ann' type='error'>{}", error(it));
    fixture.receive(MAX, "message", &bounce("policy-violation"));
    fixture.receive(EVE, "message", &bounce("service-unavailable"));
    assert_eq!(fixture.nicks(), ["ann", "eve", "max"]);
    fixture.receive(LAPTOP, "message", &bounce("service-unavailable"));
    assert_eq!(fixture.nicks(), ["ann", "max"]);
}

#[test]
fn occupants_outlive_links_and_idle_routes() {
    let mut fixture = Fixture::with_remote(&[EVE]);
    fixture.chat("ann", "one");
    let route = SessionId::of_route(ROOMS, REMOTE);
    fixture
        .harness
        .fail_route(2, route, LinkFailureKind::Lost, 0);
    assert_eq!(fixture.routed(REMOTE), [format!("{EVE} ann: one")]);
    fixture.harness.wait(2 * 86_400);
    assert!(fixture.harness.route(ROOMS, REMOTE).is_none());
    fixture.chat("ann", "two");
    assert_eq!(fixture.routed(REMOTE), [format!("{EVE} ann: two")]);
}

#[test]
fn occupants_leave_when_their_route_gives_up_or_the_policy_closes() {
    let causes: [fn(&mut Fixture); 2] = [
        |fixture| fixture.harness.give_up(ROOMS, REMOTE),
        |fixture| {
            let block = Change::Block(REMOTE.to_owned(), true);
            fixture.harness.change_federation(vec![block]);
        },
    ];
    for (cause, told) in causes.into_iter().zip([0, 2]) {
        let mut fixture = Fixture::with_remote(&[EVE, LAPTOP, ZOE]);
        fixture.ask("ann", "get", &format!("{ROOM}/eve"), PING);
        cause(&mut fixture);
        assert_eq!(fixture.nicks(), ["ann", "zoe"]);
        assert!(
            !fixture.texts("ann").contains("Cannot deliver"),
            "it names the server"
        );
        let heard = fixture.heard("ann");
        assert!(heard[0].starts_with("eve!"), "{heard:?}");
        assert_eq!(heard[1..], [format!("-eve none none {LAPTOP} 333")]);
        assert_eq!(fixture.routed(REMOTE).len(), told);
        fixture.set_open(false);
        assert_eq!(fixture.nicks(), ["ann"]);
    }
}

#[test]
fn a_stalled_server_slows_nobody_and_loses_its_occupants() {
    let mut fixture = Fixture::open(Limits {
        queue_bytes: 6000,
        ..Limits::default()
    });
    assert!(fixture.admits(EVE) && fixture.admits(ZOE));
    for number in 0..60 {
        fixture.chat("ann", &format!("m{number}"));
        assert!(fixture.harness.router.backlog(ROOM, id(session("ann"))) < f64::EPSILON);
        assert_eq!(
            fixture.routed("other.test")[0],
            format!("{ZOE} ann: m{number}")
        );
        fixture.forget();
    }
    assert_eq!(fixture.nicks(), ["ann", "zoe"]);
    let last = fixture.routed(REMOTE).pop().expect("a stanza");
    assert!(last.contains("-eve") && last.ends_with("110 333"), "{last}");
}

#[test]
fn a_wave_of_joins_from_one_server_is_refused_before_it_displaces_occupants() {
    let mut fixture = Fixture::open(Limits {
        queue_stanzas: 50,
        queue_bytes: 176 << 10,
        ..Limits::default()
    });
    for number in 0..30 {
        fixture.arrive(&format!("u{number}@{REMOTE}/r"));
        fixture.forget();
    }
    let admitted = fixture.nicks().len() - 1;
    assert!((9..30).contains(&admitted), "{admitted}");
    let sent = fixture.harness.routed(ROOMS, REMOTE);
    let refused = sent.iter().filter(|it| it.contains("Try again later"));
    assert_eq!(refused.count(), 30 - admitted);
    assert!(!fixture.routed(REMOTE).iter().any(|it| it.ends_with(" 333")));
    assert!(fixture.admits("u29@remote.test/r"));
}

#[test]
fn room_traffic_leaves_space_for_last_presences_and_direct_messages() {
    let mut fixture = Fixture::open(Limits {
        state_bytes: 4 << 20,
        ..Limits::default()
    });
    for number in 0..8 {
        assert!(fixture.admits(&format!("u{number}@{REMOTE}/r")));
    }
    for _ in 0..100 {
        fixture.chat("ann", &"x".repeat(300));
        fixture.forget();
    }
    assert_eq!(fixture.nicks(), ["ann"]);
    let direct = format!("to='{EVE}' type='chat'><body>{}</body>", "y".repeat(2000));
    fixture.say("ann", "message", &direct);
    assert_eq!(fixture.harness.routed(DOMAIN, REMOTE).len(), 1);
    let sent = fixture.routed(REMOTE);
    assert_eq!(sent.iter().filter(|it| it.ends_with("110 333")).count(), 8);
}

#[test]
fn a_busy_room_removes_no_occupants_of_other_rooms_and_does_not_delay_them() {
    let mut limits = [Limits::default(); 2];
    (limits[0].state_bytes, limits[1].queue_bytes) = (4 << 20, 256 << 10);
    for limits in limits {
        let (mut fixture, den) = (Fixture::open(limits), format!("den@{ROOMS}"));
        fixture.presence("bob", &format!("{den}/bob"), X);
        let (owner, form) = (ns::MUC_OWNER, "<x xmlns='jabber:x:data' type='submit'/>");
        fixture.answer(
            "bob",
            "set",
            &den,
            &format!("<query xmlns='{owner}'>{form}</query>"),
        );
        fixture.receive(EVE, "presence", &format!("to='{den}/eve'>{X}"));
        assert!(fixture.admits(EVE));
        fixture.enter("cat");
        for (number, user) in ["ann", "cat"].into_iter().cycle().enumerate() {
            if !fixture.nicks().contains(&"eve") {
                break;
            }
            fixture.chat(user, &format!("{number}{}", "x".repeat(2000)));
            fixture.forget();
        }
        fixture.arrive(MAX);
        assert_eq!(fixture.nicks(), ["ann", "cat"], "the room is still busy");

        let body = format!("<body>{}</body>", "y".repeat(5000));
        fixture.say(
            "bob",
            "message",
            &format!("to='{den}' type='groupchat'>{body}"),
        );
        fixture.receive(MAX, "presence", &format!("to='{den}/max'>{X}"));
        let room = fixture.harness.router.room("den").expect("a room");
        assert_eq!(room.occupants.len(), 3);

        let split = |fixture: &Fixture| -> (Vec<String>, Vec<String>) {
            let all = fixture.harness.routed(ROOMS, REMOTE).into_iter();
            all.partition(|it| it.contains(&den))
        };
        let (before, route) = (split(&fixture), SessionId::of_route(ROOMS, REMOTE));
        let stream = fixture.harness.claim_route(1, route);
        let turns = RouteStep::Turns { stream, written: 0 };
        fixture.harness.step_route(1, route, turns);
        assert_eq!(split(&fixture), before, "each room keeps its order");
        let sorted = fixture.harness.routed(ROOMS, REMOTE);
        assert!(sorted[..4].iter().any(|it| it.contains(&body)));
    }
}

#[test]
fn a_ban_covers_subdomains_and_a_remote_domain_can_be_a_member() {
    const BELOW: &str = "sam@sub.remote.test/r";
    let mut fixture = Fixture::with_remote(&[EVE, BELOW, MAX, ZOE]);
    let item = |jid: &str, it: &str| format!("<item jid='{jid}' affiliation='{it}'/>");
    fixture.administrate("ann", &item("max@remote.test", "member"));
    fixture.administrate("ann", &item(REMOTE, "outcast"));
    assert_eq!(fixture.nicks(), ["ann", "max", "zoe"]);
    assert!(!fixture.admits(EVE) && !fixture.admits(BELOW));

    fixture.administrate("ann", &item(REMOTE, "member"));
    fixture.configure("ann", &[("membersonly", "1")]);
    assert!(fixture.admits(EVE) && !fixture.admits(BELOW) && !fixture.admits(ZOE));
    fixture.administrate("ann", &item(REMOTE, "none"));
    assert_eq!(fixture.nicks(), ["ann", "max"]);
}

#[test]
fn other_servers_have_shares_of_the_places() {
    let mut fixture = Fixture::open(Limits::default());
    fixture.configure("ann", &[("maxusers", "8")]);
    let mut admitted = |pattern: &str| {
        let clients = (0..6).map(|it| pattern.replace('#', &it.to_string()));
        clients.filter(|it| fixture.admits(it)).count()
    };
    assert_eq!(admitted("a#@s#.remote.test/r"), 4);
    assert_eq!(admitted("zoe@other.test/#"), 2);
    fixture.enter("bob");
    assert!(fixture.nicks().contains(&"bob"));
    fixture.administrate("ann", "<item jid='eve@remote.test' affiliation='admin'/>");
    assert!(fixture.admits(EVE));
}

#[test]
fn visitors_from_other_servers_take_no_place_of_a_member() {
    let mut fixture = Fixture::open(Limits::default());
    fixture.configure("ann", &[("maxusers", "8")]);
    fixture.administrate("ann", "<item jid='eve@remote.test' affiliation='member'/>");
    for number in 0..6 {
        assert!(fixture.admits(&format!(
            "a{number}@{}/r",
            [REMOTE, "other.test"][number / 4]
        )));
    }
    assert!(!fixture.admits(MAX));
    assert!(fixture.admits(EVE));
}

#[test]
fn one_server_registers_a_quarter_of_the_members_at_level_6() {
    let mut fixture = Fixture::open(Limits::default()).at_level(Level(6));
    let long = "n".repeat(1000);
    let mut registers = |number: usize, domain: &str| {
        let query = format!(
            "<query xmlns='{}'><username>{number}</username></query>",
            ns::REGISTER
        );
        let answer = fixture.ask_from(&format!("{long}{number}@{domain}/r"), "set", ROOM, &query);
        answer.contains("type='result'")
    };
    assert_eq!((0..35).filter(|it| registers(*it, REMOTE)).count(), 30);
    assert!(registers(99, "other.test"));
}

#[test]
fn a_remote_occupant_invites_only_where_the_policy_allows() {
    let mut fixture = Fixture::with_remote(&[EVE]);
    for to in [full("bob").as_str(), "x@a.example.test"] {
        let rest = format!(
            "to='{ROOM}'><x xmlns='{}'><invite to='{to}'/></x>",
            ns::MUC_USER
        );
        fixture.receive(EVE, "message", &rest);
    }
    assert!(fixture.heard("bob")[0].contains("invites you"));
    assert_eq!(fixture.routed(REMOTE), [format!("{EVE} room!not-allowed")]);
}

#[test]
fn a_remote_user_reads_the_archive_whose_rows_stay_out_of_the_log() {
    let (mut fixture, mut model) = (Fixture::with_remote(&[]), Model::default());
    fixture.harness.start_store();
    let settings = archive::Settings {
        is_on: true,
        ..archive::Settings::default()
    };
    fixture
        .harness
        .propose(1, &archive::Command::Set(settings).into());
    fixture.chat("ann", "archived");
    fixture.harness.serve_store(&mut model);
    let query = "<query xmlns='urn:xmpp:mam:2'/>";
    assert_eq!(fixture.ask_from(EVE, "set", ROOM, query), "");
    assert!(fixture.harness.defer(&model));
    let router = &fixture.harness.router;
    let complete = |item: &Item| {
        assert!(!text(item).contains("archived"));
        let item = Deferred::of(&item.stanza).expect("deferred");
        let mut completion = item.complete(router, None);
        if let Completion::Needs(query) = completion.clone() {
            completion = item.complete(router, Some((&query, &model.query(&query))));
        }
        let Completion::Ready(stanza) = completion else {
            panic!("{completion:?}");
        };
        let (from, to) = stanza.parties().expect("addresses");
        assert_eq!((from.as_str(), to.as_str()), (ROOM, EVE));
        String::from_utf8_lossy(&stanza.bytes).into_owned()
    };
    let queue = &fixture.harness.route(ROOMS, REMOTE).expect("a route").queue;
    let reply: Vec<String> = queue.after(0).map(complete).collect();
    assert!(
        reply[0].contains("archived") && reply[1].contains("<fin"),
        "{reply:?}"
    );

    fixture.harness.take_routed(ROOMS, REMOTE);
    fixture.configure("ann", &[("membersonly", "1")]);
    assert!(
        fixture
            .ask_from(EVE, "set", ROOM, query)
            .contains("forbidden")
    );
}
