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

impl Place {
    /// Ann owns the room, and its service is open.
    fn open(limits: Limits) -> Self {
        let mut place = Self::with_limits(limits);
        place.harness.federate();
        place.set_open(true);
        place.enter("ann");
        place.configure("ann", &[]);
        place
    }

    /// The same with these remote clients, whose nicks are their localparts.
    fn with_remote(clients: &[&str]) -> Self {
        let mut place = Self::open(Limits::default());
        for client in clients {
            place.arrive(client);
            place.routed(domain(client));
        }
        place.routed(REMOTE);
        place.forget();
        place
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
    let mut place = Place::with_room(&["ann"]);
    place.harness.federate();
    let info = format!("<query xmlns='{}'/>", ns::DISCO_INFO);
    assert!(!place.admits(EVE));
    assert_eq!(place.ask_from(EVE, "get", ROOM, &info), "");
    let invitation = format!(
        "to='{ROOM}'><x xmlns='{}'><invite to='{EVE}'/></x>",
        ns::MUC_USER
    );
    place.say("ann", "message", &invitation);
    assert_eq!(place.heard("ann"), ["room!not-allowed"]);

    place.set_open(true);
    assert!(place.ask_from(EVE, "get", ROOM, &info).contains("muc_open"));
    place.say("ann", "message", &invitation);
    assert!(place.routed(REMOTE)[0].contains("invites you"));
    assert!(place.admits(EVE));
}

#[test]
fn a_remote_user_joins_reads_the_history_talks_and_leaves() {
    let mut place = Place::open(Limits::default());
    place.chat("ann", "one");
    place.chat("ann", "two");
    place.forget();
    place.arrive(EVE);
    place.receive(
        EVE,
        "message",
        &format!("to='{ROOM}' type='groupchat'><body>hi</body>"),
    );
    let own = format!("{ROOM}/eve");
    place.receive(EVE, "iq", &format!("to='{own}' type='get' id='p'>{PING}"));
    place.receive(EVE, "presence", &format!("to='{own}' type='unavailable'>"));
    place.receive(EVE, "iq", &format!("to='{own}' type='get' id='p'>{PING}"));
    place.harness.router = restored(&snapshot(&place.harness.router)).expect("whole");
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
        place.routed(REMOTE),
        expected.map(|it| format!("{EVE} {it}"))
    );
    assert_eq!(place.heard("ann")[1], "eve: hi");
}

#[test]
fn a_remote_user_creates_no_room_even_as_an_owner_of_all() {
    let mut place = Place::open(Limits::default());
    let service = Command::ServeRooms {
        domain: ROOMS,
        salt: 7,
        creators: Vec::new(),
        owners: vec!["max@remote.test"],
    };
    place.harness.propose(1, &service);
    for client in [EVE, MAX] {
        place.receive(client, "presence", &format!("to='new@{ROOMS}/n'>{X}"));
        assert_eq!(place.routed(REMOTE), [format!("{client} n!not-allowed")]);
    }
    assert!(place.harness.router.room("new").is_none());
}

#[test]
fn the_devices_of_a_remote_user_share_a_nick() {
    let mut place = Place::with_remote(&[EVE, LAPTOP]);
    assert_eq!(place.nicks(), ["ann", "eve"]);
    place.chat("ann", "all");
    place.say(
        "ann",
        "message",
        &format!("to='{ROOM}/eve' type='chat'><body>you</body>"),
    );
    let expected = [(LAPTOP, "all"), (EVE, "all"), (LAPTOP, "you"), (EVE, "you")];
    let expected = expected.map(|(to, body)| format!("{to} ann: {body}"));
    assert_eq!(place.routed(REMOTE), expected);

    place.receive(
        LAPTOP,
        "presence",
        &format!("to='{ROOM}/eve' type='unavailable'>"),
    );
    place.routed(REMOTE);
    place.chat("ann", "still");
    assert_eq!(place.routed(REMOTE), [format!("{EVE} ann: still")]);
}

#[test]
fn a_message_is_held_once_for_all_remote_occupants() {
    let mut place = Place::with_remote(&[EVE, LAPTOP, MAX, ZOE]);
    let (before, body) = (place.harness.router.queued_bytes(), "x".repeat(5000));
    place.say(
        "ann",
        "message",
        &format!("to='{ROOM}' type='groupchat'><body>{body}</body>"),
    );
    assert!(place.harness.router.queued_bytes() - before < 7000);
    let router = &place.harness.router;
    assert_eq!(restored(&snapshot(router)).expect("whole"), *router);
    let written = place.harness.take_routed(ROOMS, REMOTE);
    assert_eq!(written.len(), 3);
    for (text, to) in written.iter().zip([LAPTOP, EVE, MAX]) {
        assert!(text.contains(&format!("to='{to}'")) && text.contains(&body));
    }
}

#[test]
fn the_vcard_of_a_remote_occupant_comes_from_its_account_but_not_its_keys() {
    let mut place = Place::with_remote(&[EVE]);
    let keys = "<pubsub xmlns='http://jabber.org/protocol/pubsub'><items node='keys'/></pubsub>";
    for payload in [VCARD, keys] {
        place.ask("ann", "get", &format!("{ROOM}/eve"), payload);
    }
    let expected = [
        "eve@remote.test ann get".to_owned(),
        format!("{EVE} ann get"),
    ];
    assert_eq!(place.routed(REMOTE), expected);
    let answer =
        |kind: &str, payload: &str| format!("to='{ROOM}/ann' type='{kind}' id='q'>{payload}");
    place.receive("eve@remote.test", "iq", &answer("result", VCARD));
    place.receive("max@remote.test", "iq", &answer("result", VCARD));
    place.receive(EVE, "iq", &answer("error", &error("forbidden")));
    assert!(!place.texts("ann").contains(REMOTE));
    assert_eq!(place.heard("ann"), ["eve result", "eve!forbidden"]);
}

#[test]
fn the_delay_of_a_late_message_does_not_reveal_its_server() {
    let mut place = Place::with_remote(&[EVE]);
    let delay = format!(
        "<delay xmlns='{}' from='{REMOTE}' stamp='2020-01-01T00:00:00Z'/>",
        ns::DELAY
    );
    place.receive(
        EVE,
        "message",
        &format!("to='{ROOM}' type='groupchat'>{delay}<body>hi</body>"),
    );
    assert_eq!(place.heard("ann"), ["eve: hi"]);
}

#[test]
fn the_error_of_a_restarted_server_removes_only_that_client() {
    let mut place = Place::with_remote(&[EVE, LAPTOP, MAX]);
    let bounce = |it| format!("to='{ROOM}/ann' type='error'>{}", error(it));
    place.receive(MAX, "message", &bounce("policy-violation"));
    place.receive(EVE, "message", &bounce("service-unavailable"));
    assert_eq!(place.nicks(), ["ann", "eve", "max"]);
    place.receive(LAPTOP, "message", &bounce("service-unavailable"));
    assert_eq!(place.nicks(), ["ann", "max"]);
}

#[test]
fn occupants_outlive_links_and_idle_routes() {
    let mut place = Place::with_remote(&[EVE]);
    place.chat("ann", "one");
    let route = SessionId::of_route(ROOMS, REMOTE);
    place.harness.fail_route(2, route, LinkFault::Lost, 0);
    assert_eq!(place.routed(REMOTE), [format!("{EVE} ann: one")]);
    place.harness.wait(2 * 86_400);
    assert!(place.harness.route(ROOMS, REMOTE).is_none());
    place.chat("ann", "two");
    assert_eq!(place.routed(REMOTE), [format!("{EVE} ann: two")]);
}

#[test]
fn occupants_leave_when_their_route_gives_up_or_the_policy_closes() {
    let causes: [fn(&mut Place); 2] = [
        |place| place.harness.give_up(ROOMS, REMOTE),
        |place| {
            let block = Change::Block(REMOTE.to_owned(), true);
            place.harness.change_federation(vec![block]);
        },
    ];
    for (cause, told) in causes.into_iter().zip([0, 2]) {
        let mut place = Place::with_remote(&[EVE, LAPTOP, ZOE]);
        place.ask("ann", "get", &format!("{ROOM}/eve"), PING);
        cause(&mut place);
        assert_eq!(place.nicks(), ["ann", "zoe"]);
        assert!(
            !place.texts("ann").contains("Cannot deliver"),
            "it names the server"
        );
        let heard = place.heard("ann");
        assert!(heard[0].starts_with("eve!"), "{heard:?}");
        assert_eq!(heard[1..], [format!("-eve none none {LAPTOP} 333")]);
        assert_eq!(place.routed(REMOTE).len(), told);
        place.set_open(false);
        assert_eq!(place.nicks(), ["ann"]);
    }
}

#[test]
fn a_stalled_server_slows_nobody_and_loses_its_occupants() {
    let mut place = Place::open(Limits {
        queue_bytes: 6000,
        ..Limits::default()
    });
    assert!(place.admits(EVE) && place.admits(ZOE));
    for number in 0..60 {
        place.chat("ann", &format!("m{number}"));
        assert!(place.harness.router.backlog(ROOM, id(session("ann"))) < f64::EPSILON);
        assert_eq!(
            place.routed("other.test")[0],
            format!("{ZOE} ann: m{number}")
        );
        place.forget();
    }
    assert_eq!(place.nicks(), ["ann", "zoe"]);
    let last = place.routed(REMOTE).pop().expect("a stanza");
    assert!(last.contains("-eve") && last.ends_with("110 333"), "{last}");
}

#[test]
fn a_wave_of_joins_from_one_server_is_refused_before_it_displaces_occupants() {
    let mut place = Place::open(Limits {
        queue_stanzas: 50,
        queue_bytes: 176 << 10,
        ..Limits::default()
    });
    for number in 0..30 {
        place.arrive(&format!("u{number}@{REMOTE}/r"));
        place.forget();
    }
    let admitted = place.nicks().len() - 1;
    assert!((9..30).contains(&admitted), "{admitted}");
    let sent = place.harness.routed(ROOMS, REMOTE);
    let refused = sent.iter().filter(|it| it.contains("Try again later"));
    assert_eq!(refused.count(), 30 - admitted);
    assert!(!place.routed(REMOTE).iter().any(|it| it.ends_with(" 333")));
    assert!(place.admits("u29@remote.test/r"));
}

#[test]
fn room_traffic_leaves_space_for_last_presences_and_direct_messages() {
    let mut place = Place::open(Limits {
        state_bytes: 4 << 20,
        ..Limits::default()
    });
    for number in 0..8 {
        assert!(place.admits(&format!("u{number}@{REMOTE}/r")));
    }
    for _ in 0..100 {
        place.chat("ann", &"x".repeat(300));
        place.forget();
    }
    assert_eq!(place.nicks(), ["ann"]);
    let direct = format!("to='{EVE}' type='chat'><body>{}</body>", "y".repeat(2000));
    place.say("ann", "message", &direct);
    assert_eq!(place.harness.routed(DOMAIN, REMOTE).len(), 1);
    let sent = place.routed(REMOTE);
    assert_eq!(sent.iter().filter(|it| it.ends_with("110 333")).count(), 8);
}

#[test]
fn a_busy_room_removes_no_occupants_of_other_rooms_and_does_not_delay_them() {
    let mut limits = [Limits::default(); 2];
    (limits[0].state_bytes, limits[1].queue_bytes) = (4 << 20, 256 << 10);
    for limits in limits {
        let (mut place, den) = (Place::open(limits), format!("den@{ROOMS}"));
        place.presence("bob", &format!("{den}/bob"), X);
        let (owner, form) = (ns::MUC_OWNER, "<x xmlns='jabber:x:data' type='submit'/>");
        place.answer(
            "bob",
            "set",
            &den,
            &format!("<query xmlns='{owner}'>{form}</query>"),
        );
        place.receive(EVE, "presence", &format!("to='{den}/eve'>{X}"));
        assert!(place.admits(EVE));
        place.enter("cat");
        for (number, user) in ["ann", "cat"].into_iter().cycle().enumerate() {
            if !place.nicks().contains(&"eve") {
                break;
            }
            place.chat(user, &format!("{number}{}", "x".repeat(2000)));
            place.forget();
        }
        place.arrive(MAX);
        assert_eq!(place.nicks(), ["ann", "cat"], "the room is still busy");

        let body = format!("<body>{}</body>", "y".repeat(5000));
        place.say(
            "bob",
            "message",
            &format!("to='{den}' type='groupchat'>{body}"),
        );
        place.receive(MAX, "presence", &format!("to='{den}/max'>{X}"));
        let room = place.harness.router.room("den").expect("a room");
        assert_eq!(room.occupants.len(), 3);

        let split = |place: &Place| -> (Vec<String>, Vec<String>) {
            let all = place.harness.routed(ROOMS, REMOTE).into_iter();
            all.partition(|it| it.contains(&den))
        };
        let (before, route) = (split(&place), SessionId::of_route(ROOMS, REMOTE));
        let stream = place.harness.claim_route(1, route);
        let turns = RouteStep::Turns { stream, written: 0 };
        place.harness.step_route(1, route, turns);
        assert_eq!(split(&place), before, "each room keeps its order");
        let sorted = place.harness.routed(ROOMS, REMOTE);
        assert!(sorted[..4].iter().any(|it| it.contains(&body)));
    }
}

#[test]
fn a_ban_covers_subdomains_and_a_remote_domain_can_be_a_member() {
    const BELOW: &str = "sam@sub.remote.test/r";
    let mut place = Place::with_remote(&[EVE, BELOW, MAX, ZOE]);
    let item = |jid: &str, it: &str| format!("<item jid='{jid}' affiliation='{it}'/>");
    place.administrate("ann", &item("max@remote.test", "member"));
    place.administrate("ann", &item(REMOTE, "outcast"));
    assert_eq!(place.nicks(), ["ann", "max", "zoe"]);
    assert!(!place.admits(EVE) && !place.admits(BELOW));

    place.administrate("ann", &item(REMOTE, "member"));
    place.configure("ann", &[("membersonly", "1")]);
    assert!(place.admits(EVE) && !place.admits(BELOW) && !place.admits(ZOE));
    place.administrate("ann", &item(REMOTE, "none"));
    assert_eq!(place.nicks(), ["ann", "max"]);
}

#[test]
fn other_servers_have_shares_of_the_places() {
    let mut place = Place::open(Limits::default());
    place.configure("ann", &[("maxusers", "8")]);
    let mut admitted = |pattern: &str| {
        let clients = (0..6).map(|it| pattern.replace('#', &it.to_string()));
        clients.filter(|it| place.admits(it)).count()
    };
    assert_eq!(admitted("a#@s#.remote.test/r"), 4);
    assert_eq!(admitted("zoe@other.test/#"), 2);
    place.enter("bob");
    assert!(place.nicks().contains(&"bob"));
    place.administrate("ann", "<item jid='eve@remote.test' affiliation='admin'/>");
    assert!(place.admits(EVE));
}

#[test]
fn visitors_from_other_servers_take_no_place_of_a_member() {
    let mut place = Place::open(Limits::default());
    place.configure("ann", &[("maxusers", "8")]);
    place.administrate("ann", "<item jid='eve@remote.test' affiliation='member'/>");
    for number in 0..6 {
        assert!(place.admits(&format!(
            "a{number}@{}/r",
            [REMOTE, "other.test"][number / 4]
        )));
    }
    assert!(!place.admits(MAX));
    assert!(place.admits(EVE));
}

#[test]
fn one_server_registers_a_quarter_of_the_members_at_level_6() {
    let mut place = Place::open(Limits::default()).at_level(Level(6));
    let long = "n".repeat(1000);
    let mut registers = |number: usize, domain: &str| {
        let query = format!(
            "<query xmlns='{}'><username>{number}</username></query>",
            ns::REGISTER
        );
        let answer = place.ask_from(&format!("{long}{number}@{domain}/r"), "set", ROOM, &query);
        answer.contains("type='result'")
    };
    assert_eq!((0..35).filter(|it| registers(*it, REMOTE)).count(), 30);
    assert!(registers(99, "other.test"));
}

#[test]
fn a_remote_occupant_invites_only_where_the_policy_allows() {
    let mut place = Place::with_remote(&[EVE]);
    for to in [full("bob").as_str(), "x@a.example.test"] {
        let rest = format!(
            "to='{ROOM}'><x xmlns='{}'><invite to='{to}'/></x>",
            ns::MUC_USER
        );
        place.receive(EVE, "message", &rest);
    }
    assert!(place.heard("bob")[0].contains("invites you"));
    assert_eq!(place.routed(REMOTE), [format!("{EVE} room!not-allowed")]);
}

#[test]
fn a_remote_user_reads_the_archive_whose_rows_stay_out_of_the_log() {
    let (mut place, mut model) = (Place::with_remote(&[]), Model::default());
    place.harness.start_store();
    let settings = archive::Settings {
        is_on: true,
        ..archive::Settings::default()
    };
    place
        .harness
        .propose(1, &archive::Command::Set(settings).into());
    place.chat("ann", "archived");
    place.harness.serve_store(&mut model);
    let query = "<query xmlns='urn:xmpp:mam:2'/>";
    assert_eq!(place.ask_from(EVE, "set", ROOM, query), "");
    assert!(place.harness.defer(&model));
    let router = &place.harness.router;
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
    let queue = &place.harness.route(ROOMS, REMOTE).expect("a route").queue;
    let reply: Vec<String> = queue.after(0).map(complete).collect();
    assert!(
        reply[0].contains("archived") && reply[1].contains("<fin"),
        "{reply:?}"
    );

    place.harness.take_routed(ROOMS, REMOTE);
    place.configure("ann", &[("membersonly", "1")]);
    assert!(
        place
            .ask_from(EVE, "set", ROOM, query)
            .contains("forbidden")
    );
}
