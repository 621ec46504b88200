//! Reactions (XEP-0444) of visitors in a read-only room.

use xmpp_core::modules::applications::approval::{Requirement, requirement};
use xmpp_core::modules::muc::{self, RoomExtras, RoomUpdate, Switch};
use xmpp_core::router::Leveled;

use super::super::sending::{author, shown};
use super::*;

const FIELD: &str = "x-read-only-reactions";
const FALLBACK: &str = "<fallback xmlns='urn:xmpp:fallback:0' for='urn:xmpp:reactions:0'/>";

fn update(fixture: &Fixture, switches: &[(Switch, bool)]) -> Command<'static> {
    let settings = fixture.room().settings.clone();
    let update = RoomUpdate {
        room: "hall".to_owned(),
        change: RoomChange {
            expected: Some(settings.clone()),
            settings,
            affiliations: Vec::new(),
        },
        extras: RoomExtras::default(),
        bookmark: None,
        switches: switches.iter().copied().collect(),
    };
    muc::Command::from(update).into()
}

fn set(fixture: &mut Fixture, switch: Switch, is_on: bool) {
    fixture
        .harness
        .propose(1, &update(fixture, &[(switch, is_on)]));
    fixture.harness.router = restored(&snapshot(&fixture.harness.router)).expect("whole");
}

/// Ann owns the room, and Bob is a visitor who may react.
fn announcements() -> Fixture {
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
    set(&mut fixture, Switch::ReadOnly, true);
    set(&mut fixture, Switch::ReadOnlyReactions, true);
    fixture
}

fn reactions(emojis: &[&str]) -> String {
    let all = String::from_iter(emojis.iter().map(|it| format!("<reaction>{it}</reaction>")));
    match emojis {
        [] => format!("<reactions xmlns='{}' id='news'/>", ns::REACTIONS),
        _ => format!(
            "<reactions xmlns='{}' id='news'>{all}</reactions>",
            ns::REACTIONS
        ),
    }
}

fn last_for_ann(fixture: &Fixture) -> Option<String> {
    let queue = &fixture.harness.session(session("ann")).queue;
    queue.after(0).last().map(text)
}

/// What Ann gets of a message of Bob; `None` if Bob gets an error instead.
fn passed(fixture: &mut Fixture, content: &str) -> Option<String> {
    fixture.forget();
    fixture.say(
        "bob",
        "message",
        &format!("to='{ROOM}' type='groupchat' id='r'>{content}"),
    );

    let passed = last_for_ann(fixture);
    let is_refused = fixture.heard("bob") == ["room!forbidden"];
    assert_eq!(is_refused, passed.is_none(), "{content}");
    passed
}

#[test]
fn a_visitor_reacts_only_while_both_switches_are_on_and_the_room_announces_that() {
    let mut fixture = Fixture::with_room(&["ann"]);
    assert_eq!(fixture.configure("ann", &[("moderatedroom", "1")]), "");
    fixture.enter("bob");

    for (switch, is_on, may_react) in [
        (Switch::ReadOnly, true, false),
        (Switch::ReadOnlyReactions, true, true),
        (Switch::ReadOnly, false, false),
        (Switch::ReadOnly, true, true),
        (Switch::ReadOnlyReactions, false, false),
    ] {
        let digest = fixture.harness.router.digest();
        fixture.forget();
        set(&mut fixture, switch, is_on);
        assert_ne!(fixture.harness.router.digest(), digest);
        assert!(last_for_ann(&fixture).is_some_and(|it| it.contains("code='104'")));

        assert_eq!(
            passed(&mut fixture, &reactions(&["👍"])).is_some(),
            may_react
        );
        let query = format!("<query xmlns='{}'/>", ns::DISCO_INFO);
        let features = fixture.answer("bob", "get", ROOM, &query);
        assert_eq!(features.contains(ns::REACTIONS), may_react);
    }
}

#[test]
fn each_reaction_must_be_one_emoji() {
    let mut fixture = announcements();
    let kiss = "👩🏽\u{200d}❤\u{fe0f}\u{200d}💋\u{200d}👨🏿";
    let wales = "🏴\u{e0067}\u{e0062}\u{e0077}\u{e006c}\u{e0073}\u{e007f}";
    let valid = [
        "👍",
        "👍🏽",
        "❤\u{fe0f}",
        "1\u{fe0f}\u{20e3}",
        "🇮🇹",
        "⭐",
        kiss,
        wales,
    ];
    for emojis in [&valid[..], &[], &["🎉"; 16]] {
        let got = passed(&mut fixture, &reactions(emojis)).expect("admitted");
        assert!(emojis.iter().all(|it| got.contains(it)), "{got}");
    }

    let chain = ["👍"; 5].join("\u{200d}");
    for word in [
        "",
        "hi",
        "7",
        "👍 hi",
        "👍👍",
        "🇸🇵🇦🇲",
        "🅂",
        "Ⓢ",
        "字",
        &chain,
    ] {
        assert_eq!(passed(&mut fixture, &reactions(&["👍", word])), None);
    }
    assert_eq!(passed(&mut fixture, &reactions(&["🎉"; 17])), None);
}

#[test]
fn no_post_travels_with_a_reaction() {
    let mut fixture = announcements();
    let thumb = reactions(&["👍"]);
    let encrypted = "<encrypted xmlns='urn:xmpp:omemo:2'><payload>spam</payload></encrypted>";
    let other_fallback = FALLBACK.replace(ns::REACTIONS, "urn:xmpp:reply:0");

    for refused in [
        format!("{thumb}<body>spam</body>"),
        format!("{thumb}<body>spam</body>{other_fallback}"),
        format!("{thumb}<subject>spam</subject>"),
        format!("<body>spam</body>{FALLBACK}"),
        encrypted.to_owned(),
    ] {
        assert_eq!(passed(&mut fixture, &refused), None);
    }

    for stripped in [
        format!("{thumb}<body>spam</body>{FALLBACK}"),
        format!("{thumb}{encrypted}"),
        format!("{thumb}<replace xmlns='urn:xmpp:message-correct:0' id='spam'/>"),
        format!("{thumb}<x xmlns='jabber:x:oob'><url>https://spam.test/</url></x>"),
        format!("{thumb}{}", reactions(&["spam"])),
        thumb.replace("<reaction>", "spam<body>spam</body><reaction title='spam'>"),
    ] {
        let content = format!("{stripped}<store xmlns='{}'/>", ns::HINTS);
        let got = passed(&mut fixture, &content).expect("admitted");
        assert!(
            got.contains(&thumb) && got.contains("<store ") && got.contains(ns::OCCUPANT_ID),
            "{got}"
        );
        assert!(!got.contains("spam"), "{got}");
    }
}

#[test]
fn the_apis_and_the_approval_hook_follow_the_same_rule() {
    let mut fixture = announcements();
    let thumb = reactions(&["👍"]);
    let with_link = format!("{thumb}<x xmlns='jabber:x:oob'><url>spam</url></x>");

    fixture.forget();
    let refused = fixture.post_with(&author("cat"), ROOM, ("spam", &thumb), None);
    assert_eq!(shown(&refused), "forbidden");
    assert_eq!(last_for_ann(&fixture), None);
    fixture.post_with(&author("cat"), ROOM, ("", &with_link), None);
    let got = last_for_ann(&fixture).expect("admitted");
    assert!(got.contains(&thumb) && !got.contains("spam"), "{got}");

    for (content, is_asked) in [(thumb.as_str(), true), ("<body>spam</body>", false)] {
        let from = full("bob");
        let addresses = [("from", from.as_str()), ("to", ROOM), ("type", "groupchat")];
        let message = RoutedStanza::made(Kind::Message, &addresses, content);
        let found = requirement(&fixture.harness.router, &message);
        assert_eq!(
            matches!(found, Requirement::Approval(_)),
            is_asked,
            "{content}"
        );
    }
}

#[test]
fn the_form_has_the_switch_only_in_a_read_only_room() {
    let submit = |fixture: &mut Fixture, value: &str| {
        let field = format!("<field var='{FIELD}'><value>{value}</value></field>");
        let form = format!("<x xmlns='jabber:x:data' type='submit'>{field}</x>");
        let query = format!("<query xmlns='{}'>{form}</query>", ns::MUC_OWNER);
        let answer = fixture.answer("ann", "set", ROOM, &query);
        (answer, fixture.room().is_on(Switch::ReadOnlyReactions))
    };
    let is_offered = |fixture: &mut Fixture| {
        let query = format!("<query xmlns='{}'/>", ns::MUC_OWNER);
        fixture.answer("ann", "get", ROOM, &query).contains(FIELD)
    };

    let mut fixture = Fixture::with_room(&["ann"]);
    assert!(!is_offered(&mut fixture));
    assert_eq!(submit(&mut fixture, "1"), (String::new(), false));

    set(&mut fixture, Switch::ReadOnly, true);
    assert!(is_offered(&mut fixture));
    assert_eq!(submit(&mut fixture, "1"), (String::new(), true));
    assert_eq!(
        submit(&mut fixture, "perhaps"),
        ("not-acceptable".to_owned(), true)
    );
    assert_eq!(submit(&mut fixture, "0"), (String::new(), false));

    let mut earlier = fixture.at_level(Level(9));
    assert!(!is_offered(&mut earlier));
}

#[test]
fn an_update_needs_only_the_level_of_its_switches() {
    let mut fixture = Fixture::with_room_at(Level(9), &["ann"]);
    let both = Switch::ALL.map(|it| (it, true));
    let levels = [0, 1, 2].map(|count| update(&fixture, &both[..count]).level());
    assert_eq!(levels, [Level(5), Level(9), Level(10)]);

    fixture.harness.propose(1, &update(&fixture, &both));
    assert!(!fixture.room().is_read_only());
}
