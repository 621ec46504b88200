//! Messages without a session: their keys, their errors, and who may write to a room.

use super::rooms::{Fixture, ROOM, ROOMS};
use super::*;
use xmpp_core::error::StreamError;
use xmpp_core::modules::applications::TokenHash;
use xmpp_core::modules::sending::{self, Draft, Key, Verdict};
use xmpp_core::modules::store::Data;

const BOB: &str = "bob@example.test";

pub(super) fn author(user: &str) -> Author {
    Author {
        jid: jid(&format!("{user}@{DOMAIN}")),
        nick: None,
        in_any_room: false,
    }
}

pub(super) fn administrator() -> Author {
    Author {
        jid: jid(DOMAIN),
        nick: None,
        in_any_room: true,
    }
}

/// `sent`, the condition of a bounce, or the name of another verdict.
pub(super) fn shown(verdict: &Verdict) -> String {
    match verdict {
        Verdict::Sent(_) => "sent".to_owned(),
        Verdict::Bounced(bounce) => bounce.condition().to_string(),
        other => format!("{other:?}"),
    }
}

impl Fixture {
    pub(super) fn post(&mut self, author: &Author, to: &str, text: &str) -> String {
        shown(&self.post_with(author, to, (text, ""), None))
    }

    /// Sends a text and further children, with the one key that each `caller` has in these tests.
    pub(super) fn post_with(
        &mut self,
        author: &Author,
        to: &str,
        content: (&str, &str),
        caller: Option<&str>,
    ) -> Verdict {
        let attempt = self.harness.index;
        let key = caller.map(|it| Key {
            caller: it.to_owned(),
            hash: 1,
            request: sending::hash(&[to, content.0]),
        });

        let command = command(None, author, (attempt, key.clone()), to, content);
        self.harness.propose(1 + attempt % 2, &command);
        sending::verdict(&self.harness.router, attempt, key.as_ref()).expect("a verdict")
    }
}

pub(super) fn command(
    token: Option<TokenHash>,
    author: &Author,
    (attempt, key): (u64, Option<Key>),
    to: &str,
    content: (&str, &str),
) -> Command<'static> {
    let routed = compose(author, to, content, attempt)
        .expect("valid")
        .to_routed();
    sending::Command::Send {
        token,
        author: author.clone(),
        attempt,
        key,
        tag_len: routed.tag_len,
        message: Data(routed.bytes),
    }
    .into()
}

fn compose(
    author: &Author,
    to: &str,
    (text, xml): (&str, &str),
    attempt: u64,
) -> Result<Stanza, StreamError> {
    let draft = Draft {
        from: &author.jid,
        to: &jid(to),
        is_for_room: to.ends_with(ROOMS),
        text,
        xml,
    };
    draft.compose(attempt, xmpp_core::framer::Limits::default())
}

fn jid(text: &str) -> Jid {
    Jid::parse(text).expect("an address")
}

#[test]
fn a_key_has_one_effect_for_a_day_and_belongs_to_its_caller() {
    let mut fixture = Fixture::with_room(&["ann"]);
    let send = |fixture: &mut Fixture, text, caller| {
        fixture.post_with(&author("cat"), ROOM, (text, ""), Some(caller))
    };

    let first = send(&mut fixture, "tea", "shop");
    assert_eq!(shown(&first), "sent");
    fixture.harness.router = restored(&snapshot(&fixture.harness.router)).expect("whole");
    fixture.harness.wait(23 * 3600);
    assert_eq!(send(&mut fixture, "tea", "shop"), first);
    assert_eq!(send(&mut fixture, "cake", "shop"), Verdict::KeyReused);
    assert_eq!(shown(&send(&mut fixture, "jam", "alerts")), "sent");

    fixture.harness.wait(3700);
    assert_eq!(shown(&send(&mut fixture, "cake", "shop")), "sent");
    assert_eq!(fixture.heard("ann"), ["cat: tea", "cat: jam", "cat: cake"]);

    fixture.post(&author("cat"), ROOM, "without a key");
    fixture.harness.wait(25 * 3600);
    assert!(testing::module_summary(&fixture.harness.router, "sending").is_default);
}

#[test]
fn both_users_must_exist_and_the_author_must_be_enabled() {
    use xmpp_core::modules::accounts::{Command, DisabledBy};

    let mut fixture = Fixture::new();
    let disable = Command::Disable(author("dan").jid, DisabledBy::Administrator);
    fixture.harness.propose(1, &disable.into());

    for (from, to, expected) in [
        ("ann", BOB, "sent"),
        ("ann", "x@a.example.test", "sent"),
        ("ann", "x@b.example.test", "remote-server-timeout"),
        ("ann", "x@away.test", "remote-server-not-found"),
        ("ann", "eve@example.test", "UnknownRecipient"),
        ("ann", ROOM, "item-not-found"),
        ("eve", BOB, "UnknownAuthor"),
        ("dan", BOB, "DisabledAuthor"),
    ] {
        assert_eq!(
            fixture.post(&author(from), to, "tea"),
            expected,
            "{from} {to}"
        );
    }
}

#[test]
fn private_rooms_exempt_only_the_own_user_until_the_setting_or_the_application_ends() {
    use xmpp_core::modules::applications::{self, Application};

    let token = TokenHash::of("shop");
    let put = |fixture: &mut Fixture, private_rooms| {
        let old = applications::get(&fixture.harness.router, "shop");
        let application = Box::new(Application {
            name: "shop".to_owned(),
            user: Some(author("cat").jid),
            tokens: vec![token],
            ..old.cloned().unwrap_or_default()
        });
        let put = applications::Command::PutWithPrivacy {
            application,
            events: None,
            adopts_user: true,
            max_users: 99,
            private_rooms,
        };
        fixture.harness.propose(1, &put.into());
    };

    let mut fixture = Fixture::with_room(&["ann"]);
    assert_eq!(fixture.configure("ann", &[("membersonly", "1")]), "");
    fixture.administrate("ann", &format!("<item jid='{BOB}' affiliation='outcast'/>"));

    for is_on in [true, false, true] {
        put(&mut fixture, is_on);
        fixture.harness.router = restored(&snapshot(&fixture.harness.router)).expect("whole");

        for (user, is_sent) in [
            ("ann", true),
            ("cat", true),
            ("bob", !is_on),
            ("dan", !is_on),
        ] {
            let author = Author {
                in_any_room: true,
                ..author(user)
            };
            let attempt = (fixture.harness.index, None);
            let send = command(Some(token), &author, attempt, ROOM, ("tea", ""));
            fixture.harness.propose(1, &send);
            assert_eq!(fixture.heard("ann").len(), usize::from(is_sent), "{user}");
        }
    }

    let remove = applications::Command::Remove("shop".to_owned());
    fixture.harness.propose(1, &remove.into());
    assert!(!applications::has_private_rooms(
        &fixture.harness.router,
        "shop"
    ));

    let mut old = Fixture::with_room_at(Level::APPLICATIONS, &["ann"]);
    put(&mut old, true);
    assert_eq!(applications::get(&old.harness.router, "shop"), None);
}

#[test]
fn a_full_queue_is_a_lasting_limit_only_if_its_user_is_away() {
    use xmpp_core::router::ExceededLimit;

    let mut fixture = Fixture::with_limits(Limits {
        queue_stanzas: 8,
        ..Limits::default()
    });
    fixture.say("cat", "presence", ">");

    for (user, expected) in [
        ("bob", ExceededLimit::OfflineQueue),
        ("cat", ExceededLimit::Backlog),
    ] {
        let to = author(user).jid;
        let send = |_| match fixture.post_with(&author("ann"), to.as_str(), ("tea", ""), None) {
            Verdict::Bounced(bounce) => bounce.limit(),
            _ => None,
        };
        assert_eq!((0..20).find_map(send), Some(expected));
    }
}

#[test]
fn a_revoked_token_sends_nothing() {
    let mut fixture = Fixture::with_room(&["ann"]);
    let late = command(
        Some(TokenHash::of("revoked")),
        &author("cat"),
        (1, None),
        ROOM,
        ("tea", ""),
    );
    fixture.harness.propose(1, &late);
    assert_eq!(fixture.heard("ann"), [""; 0]);
}

#[test]
fn a_room_takes_a_message_from_whoever_could_enter_and_speak() {
    let password = [("passwordprotectedroom", "1"), ("roomsecret", "x")];
    for (fields, affiliation, expected) in [
        (&[][..], "none", "sent"),
        (&[], "outcast", "forbidden"),
        (&[("membersonly", "1")], "none", "forbidden"),
        (&[("membersonly", "1")], "member", "sent"),
        (&[("moderatedroom", "1")], "none", "forbidden"),
        (&[("moderatedroom", "1")], "member", "sent"),
        (&password, "member", "forbidden"),
        (&password, "owner", "sent"),
    ] {
        let mut fixture = Fixture::with_room(&["ann"]);
        assert_eq!(fixture.configure("ann", fields), "");
        fixture.administrate(
            "ann",
            &format!("<item jid='{BOB}' affiliation='{affiliation}'/>"),
        );

        assert_eq!(
            fixture.post(&author("bob"), ROOM, "tea"),
            expected,
            "{fields:?} {affiliation}"
        );
        assert_eq!(fixture.heard("ann").len(), usize::from(expected == "sent"));

        fixture.post(&administrator(), ROOM, "cake");
        assert_eq!(fixture.heard("ann"), ["example.test: cake"]);
    }
}

#[test]
fn an_occupant_who_has_lost_its_voice_cannot_speak_from_outside() {
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
    assert_eq!(
        fixture.administrate("ann", "<item nick='bob' role='visitor'/>"),
        ""
    );
    assert_eq!(fixture.post(&author("bob"), ROOM, "tea"), "forbidden");
}

#[test]
fn nobody_writes_under_the_nick_of_another_or_is_silenced_by_losing_its_own() {
    let mut fixture = Fixture::with_room(&["ann"]);
    fixture.presence(
        "bob",
        &format!("{ROOM}/cat"),
        &format!("<x xmlns='{}'/>", ns::MUC),
    );
    fixture.forget();
    let named = |nick: &str| Author {
        nick: Some(nick.to_owned()),
        ..administrator()
    };

    assert_eq!(fixture.post(&named("ann"), ROOM, "0"), "conflict");
    fixture.post(&named("Alerts"), ROOM, "1");
    fixture.post(&author("cat"), ROOM, "2");
    fixture.post(&author("bob"), ROOM, "3");
    assert_eq!(fixture.heard("ann"), ["Alerts: 1", "cat 2: 2", "cat: 3"]);
}

#[test]
fn further_children_pass_the_checks_of_a_stream() {
    let composed = |xml: &str| compose(&author("ann"), BOB, ("<&>", xml), 1);
    let deep = "<a>".repeat(1000) + &"</a>".repeat(1000);
    for xml in [
        "<a>",
        "<a b='",
        "<p:a/>",
        "&x;",
        "<!-- -->",
        "</message><message>",
        "<![CDATA[",
        &deep,
    ] {
        assert!(composed(xml).is_err(), "{xml}");
    }

    let forged = format!(
        "<stanza-id xmlns='{}' by='{BOB}' id='1'/><a xmlns='urn:a'/>",
        ns::STANZA_ID
    );
    let message = composed(&forged).expect("valid").to_routed();
    let names: Vec<&str> = message.children().map(|it| it.name).collect();
    assert_eq!(names, ["body", "origin-id", "a"]);
    assert_eq!(message.child_text("body").as_deref(), Some("<&>"));
}
