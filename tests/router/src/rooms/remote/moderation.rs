//! Moderation by and of remote occupants.

use super::*;

const RESULT: &str = "type='result'";
const ERROR: &str = "type='error'";

impl Fixture {
    fn administrate_from(&mut self, client: &str, item: &str) -> String {
        let query = format!("<query xmlns='{}'>{item}</query>", ns::MUC_ADMIN);
        self.ask_from(client, "set", ROOM, &query)
    }

    fn chat_from(&mut self, client: &str, body: &str) {
        let rest = format!("to='{ROOM}' type='groupchat'><body>{body}</body>");
        self.receive(client, "message", &rest);
    }
}

fn role(nick: &str, role: &str) -> String {
    format!("<item nick='{nick}' role='{role}'/>")
}

fn affiliation(jid: &str, affiliation: &str) -> String {
    format!("<item jid='{jid}' affiliation='{affiliation}'/>")
}

#[test]
fn a_remote_occupant_loses_its_voice_is_kicked_and_is_banned_with_all_its_clients() {
    let mut fixture = Fixture::with_remote(&[EVE, LAPTOP]);
    assert_eq!(fixture.administrate("ann", &role("eve", "visitor")), "");
    fixture.routed(REMOTE);
    fixture.chat_from(EVE, "muted");
    assert_eq!(fixture.routed(REMOTE), [format!("{EVE} room!forbidden")]);
    assert!(fixture.heard("ann").is_empty());

    for (item, code, may_return) in [
        (role("eve", "none"), "110 307", true),
        (affiliation("eve@remote.test", "outcast"), "110 301", false),
    ] {
        assert_eq!(fixture.administrate("ann", &item), "");
        let sent = fixture.routed(REMOTE);
        for client in [EVE, LAPTOP] {
            let start = format!("{client} -eve");
            let is_told = |it: &String| it.starts_with(&start) && it.ends_with(code);
            assert!(sent.iter().any(is_told), "{sent:?}");
        }
        assert_eq!(fixture.nicks(), ["ann"]);
        assert_eq!([EVE, LAPTOP].map(|it| fixture.admits(it)), [may_return; 2]);
    }
    assert!(
        fixture.admits("eve@other.test/r"),
        "the ban names one server"
    );
}

#[test]
fn a_remote_occupant_moderates_only_as_far_as_its_own_role_and_affiliation_allow() {
    let mut fixture = Fixture::with_remote(&[EVE, ZOE]);
    fixture.enter("bob");
    let (kick, ban) = (
        role("bob", "none"),
        affiliation("bob@example.test", "outcast"),
    );
    assert!(fixture.administrate_from(EVE, &kick).contains(ERROR));
    assert_eq!(fixture.administrate("ann", &role("eve", "moderator")), "");
    for (client, item) in [
        ("eve@other.test/phone", &kick),
        (LAPTOP, &kick),
        (EVE, &role("ann", "none")),
        (EVE, &ban),
    ] {
        let answer = fixture.administrate_from(client, item);
        assert!(answer.contains(ERROR), "{client} {item}: {answer}");
    }
    assert_eq!(fixture.nicks(), ["ann", "bob", "eve", "zoe"]);

    fixture.forget();
    for item in [kick, role("zoe", "none")] {
        assert!(fixture.administrate_from(EVE, &item).contains(RESULT));
    }
    assert!(fixture.texts("bob").contains("<actor nick='eve'/>"));
    assert!(fixture.heard("bob")[0].ends_with("110 307"));
    let last = fixture.routed("other.test").pop().expect("a stanza");
    assert!(last.ends_with("110 307"), "{last}");

    fixture.administrate("ann", &affiliation("eve@remote.test", "admin"));
    assert!(fixture.administrate_from(EVE, &ban).contains(RESULT));
    fixture.enter("bob");
    assert_eq!(fixture.nicks(), ["ann", "eve"]);
}

#[test]
fn xep_0425_messages_are_retracted_by_and_of_remote_occupants() {
    let (mut fixture, mut model) = (Fixture::with_remote(&[EVE, ZOE]), Model::default());
    fixture.harness.start_store();
    let settings = archive::Settings {
        is_on: true,
        ..archive::Settings::default()
    };
    let set = archive::Command::Set(settings);
    fixture.harness.propose(1, &set.into());
    let mut request_for = |body: &str| {
        fixture.chat_from(ZOE, body);
        let text = fixture.texts("ann");
        fixture.forget();
        let start = format!("<stanza-id xmlns='{}' id='", ns::STANZA_ID);
        let (_, rest) = text.split_once(&start).expect("an id");
        let (id, _) = rest.split_once('\'').expect("a quote");
        let (moderate, retract) = (ns::MODERATE[1], ns::RETRACT[1]);
        format!("<moderate xmlns='{moderate}' id='{id}'><retract xmlns='{retract}'/></moderate>")
    };
    let [first, second] = ["spam-1", "spam-2"].map(&mut request_for);
    request_for("harmless");
    let refused = fixture.ask_from(EVE, "set", ROOM, &first);
    assert!(refused.contains("<forbidden"), "{refused}");

    fixture.administrate("ann", &role("eve", "moderator"));
    fixture.ask_from(EVE, "set", ROOM, &first);
    fixture.ask("ann", "set", ROOM, &second);
    fixture.harness.serve_store(&mut model);
    assert!(
        fixture
            .harness
            .routed(ROOMS, REMOTE)
            .concat()
            .contains(RESULT)
    );
    let author = fixture.harness.routed(ROOMS, "other.test").concat();
    for told in [author, fixture.texts("ann")] {
        for nick in ["eve", "ann"] {
            let by = format!("<moderated xmlns='{}' by='{ROOM}/{nick}'", ns::MODERATE[1]);
            assert!(told.contains(&by), "{told}");
        }
    }
    fixture.enter("bob");
    fixture.harness.serve_store(&mut model);
    let history = fixture.texts("bob");
    assert!(history.contains("harmless") && !history.contains("spam-"));
}

#[test]
fn a_ban_covers_the_other_spellings_of_a_remote_user_and_a_right_does_not() {
    let (sharp, plain) = ("weiß@remote.test", "weiss@remote.test");
    for (listed, other) in [(sharp, plain), (plain, sharp)] {
        let client = format!("{other}/r");
        let mut fixture = Fixture::with_remote(&[&client, ZOE]);
        assert_eq!(
            fixture.administrate("ann", &affiliation(listed, "admin")),
            ""
        );
        let answer = fixture.administrate_from(&client, &role("zoe", "none"));
        assert!(answer.contains(ERROR), "{answer}");

        assert_eq!(
            fixture.administrate("ann", &affiliation(listed, "outcast")),
            ""
        );
        assert_eq!(fixture.nicks(), ["ann", "zoe"]);
        assert!(!fixture.admits(&client));
        assert!(fixture.admits(&client.replace("remote", "other")));
    }
}

#[test]
fn an_open_room_has_only_nicks_that_other_servers_read_unchanged() {
    for (wanted, given) in [
        ("Bob 🐎", Ok("Bob")),
        ("Ｂob Ⅳ", Ok("Bob IV")),
        ("Jörg ❤", Ok("Jörg ❤")),
        ("محمد 🌹", Ok("محمد")),
        ("ａnn", Err("conflict")),
        ("🐎", Err("Other servers cannot read")),
        ("Bob محمد", Err("Other servers cannot read")),
    ] {
        let mut fixture = Fixture::open(Limits::default());
        fixture.presence("bob", &format!("{ROOM}/{wanted}"), X);
        let answer = fixture.texts("bob");
        let Ok(given) = given else {
            assert!(given.is_err_and(|it| answer.contains(it)), "{answer}");
            assert_eq!(fixture.nicks(), ["ann"]);
            continue;
        };
        assert_eq!(answer.contains("code='210'"), given != wanted, "{answer}");

        // An app may go on using the nick that it has asked for.
        fixture.presence("bob", &format!("{ROOM}/{wanted}"), "<show>away</show>");
        assert!(fixture.nicks().contains(&given) && !fixture.texts("bob").contains(ERROR));
    }
}

#[test]
fn nicks_stay_as_they_are_in_a_closed_service_and_at_level_6() {
    for (is_open, level) in [(false, Level::NEWEST), (true, Level::FEDERATION)] {
        let mut fixture = Fixture::open(Limits::default());
        fixture.set_open(is_open);
        testing::set_level(&mut fixture.harness.router, level);
        fixture.presence("bob", &format!("{ROOM}/🐎"), X);
        assert_eq!(fixture.nicks(), ["ann", "🐎"]);

        testing::set_level(&mut fixture.harness.router, Level::NEWEST);
        fixture.set_open(true);
        fixture.presence("bob", &format!("{ROOM}/🐎"), "<show>away</show>");
        assert!(!fixture.texts("bob").contains(ERROR));
    }
}

#[test]
fn an_occupant_whose_server_cannot_decode_a_stanza_stays() {
    let mut fixture = Fixture::with_remote(&[EVE]);
    let rest = format!("to='{ROOM}/ann' type='error'>{}", error("bad-request"));
    for kind in ["presence", "message"] {
        fixture.receive(EVE, kind, &rest);
    }
    assert_eq!(fixture.nicks(), ["ann", "eve"]);
}
