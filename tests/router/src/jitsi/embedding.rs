//! What applications that embed Jitsi control by tokens: the lobby, wildcards and display names.

use super::lobby::{LOBBY, admit, knock};
use super::*;
use xmpp_core::modules::jitsi::rules::Rules;

/// An installation whose conference was created under these rules.
fn ruled(change: impl FnOnce(&mut Rules)) -> Meet {
    let (mut meet, mut rules) = (
        Meet::new(|it| it.token_affiliation = true),
        Rules::default(),
    );
    change(&mut rules);
    meet.configure(&jitsi_rules::Command::Set(rules).into())
        .expect("level 6");
    meet.leave("focus", ROOM);
    meet.enter("focus", ROOM, "");
    meet.forget();
    meet
}

fn token(change: impl FnOnce(&mut ConferenceClaims)) -> TokenClaims {
    let mut token = TokenClaims {
        domain: "meet.test".to_owned(),
        ..TokenClaims::default()
    };
    change(&mut token.conference);
    token
}

/// A new participant shows a token and asks to enter. Returns whether it is in the conference.
fn enters(meet: &mut Meet, name: &str, token: TokenClaims) -> bool {
    meet.log_in(name, token);
    meet.join(name, ROOM);
    meet.nicks(ROOM).expect("there").contains(&name)
}

fn moderator(token: TokenClaims) -> TokenClaims {
    TokenClaims {
        moderator: true,
        ..token
    }
}

#[test]
fn a_conference_starts_with_a_lobby_that_only_a_token_with_the_claim_bypasses() {
    let mut meet = ruled(|it| (it.lobby_autostart, it.token_lobby_bypass) = (true, true));
    knock(&mut meet, "cat");
    has(
        &meet.read("cat"),
        &format!("<lobbyroom>{LOBBY}</lobbyroom>"),
    );
    assert!(!enters(&mut meet, "bob", moderator(token(|_| ()))));
    assert!(!enters(
        &mut meet,
        "dan",
        token(|it| it.disables_autostart = true)
    ));
    assert!(enters(
        &mut meet,
        "ann",
        moderator(token(|it| it.bypasses_lobby = true))
    ));
    let seen = meet.read("ann");
    has(&seen, "affiliation='owner' role='moderator' jid='ann@");
    has(&seen, "lobbyEnabled");
    meet.forget();

    admit(&mut meet, "ann", &["cat"]);
    meet.join("cat", ROOM);
    meet.set("ann", "roomsecret", "secret");
    assert!(enters(
        &mut meet,
        "eve",
        token(|it| it.bypasses_lobby = true)
    ));
    has(
        &meet.read("eve"),
        "affiliation='member' role='participant' jid='eve@",
    );
    assert_eq!(
        meet.nicks(ROOM).expect("there"),
        ["ann", "cat", "eve", "focus"]
    );
}

#[test]
fn a_claim_has_no_effect_without_its_rule() {
    let mut meet = ruled(|it| it.lobby_autostart = true);
    assert!(!enters(
        &mut meet,
        "ann",
        token(|it| it.bypasses_lobby = true)
    ));
    let mut meet = ruled(|_| ());
    assert!(enters(&mut meet, "ann", token(|it| it.needs_lobby = true)));
}

#[test]
fn only_the_last_token_of_a_session_counts() {
    let mut meet = ruled(|it| (it.lobby_autostart, it.token_lobby_bypass) = (true, true));
    let first = token(|it| it.bypasses_lobby = true);
    meet.log_in("ann", first.clone());
    meet.authorize("ann", token(|_| ()));
    let (session, stream) = meet.all["ann"];
    let late = jitsi_rules::Command::Claims {
        session: id(session),
        stream: stream + 1,
        claims: first.conference,
    };
    meet.harness.propose(1, &late.into());
    meet.join("ann", ROOM);
    assert_eq!(meet.heard("ann"), ["ann!registration-required"]);
}

#[test]
fn a_lobby_keeps_its_conference_while_somebody_waits() {
    let mut meet = ruled(|it| it.lobby_autostart = true);
    knock(&mut meet, "cat");
    meet.leave("focus", ROOM);
    meet.wait(600);
    meet.forget();
    assert_eq!(meet.nicks(LOBBY), Some(vec!["cat"]));
    meet.leave("cat", LOBBY);
    meet.wait(60);
    let router = &meet.harness.router;
    assert_eq!((router.rooms().count(), router.deadline()), (0, None));
}

#[test]
fn a_lobby_that_a_moderator_has_closed_stays_closed_when_the_focus_returns() {
    let mut meet = ruled(|it| (it.lobby_autostart, it.token_lobby_bypass) = (true, true));
    enters(
        &mut meet,
        "ann",
        moderator(token(|it| it.bypasses_lobby = true)),
    );
    meet.set("ann", "membersonly", "false");
    meet.leave("focus", ROOM);
    meet.enter("focus", ROOM, "");
    assert!(enters(&mut meet, "bob", token(|_| ())));
    for name in ["ann", "bob", "focus"] {
        meet.leave(name, ROOM);
    }
    assert_eq!(meet.harness.router.rooms().count(), 0);
}

#[test]
fn a_token_closes_the_first_lobby_but_not_that_of_a_moderator() {
    let mut meet = ruled(|it| it.token_lobby_autostart = true);
    let opens = || token(|it| it.disables_autostart = true);
    knock(&mut meet, "cat");
    assert!(enters(&mut meet, "ann", moderator(opens())));
    has(&meet.read("cat"), &format!("<destroy jid='{ROOM}'>"));
    meet.wait(1);
    meet.set("ann", "membersonly", "true");
    assert!(!enters(&mut meet, "bob", opens()));
}

#[test]
fn a_token_opens_the_lobby_on_demand_and_other_tokens_bypass_it() {
    let mut meet = ruled(|it| it.token_lobby_on_demand = true);
    meet.arrive("ann");
    assert!(!enters(&mut meet, "bob", token(|it| it.needs_lobby = true)));
    has(&meet.read("bob"), LOBBY);
    assert!(enters(&mut meet, "cat", token(|_| ())));
    meet.arrive("dan");
    assert_eq!(meet.nicks(ROOM).expect("there"), ["ann", "cat", "focus"]);
}

#[test]
fn a_token_with_a_wildcard_is_refused_if_the_rules_say_so() {
    let mut meet = ruled(|it| it.token_no_wildcard = true);
    for (name, room, subject, expected) in [
        ("ann", None, "meet.test", false),
        ("bob", Some("hall"), "*", false),
        ("cat", Some("hall"), "meet.test", true),
    ] {
        let token = TokenClaims {
            room: room.map(str::to_owned),
            subject: subject.to_owned(),
            ..TokenClaims::default()
        };
        assert_eq!(enters(&mut meet, name, token), expected, "{name}");
        assert_eq!(meet.read(name).contains("wildcard"), !expected, "{name}");
    }
    meet.arrive("guest");
    assert_eq!(meet.nicks(ROOM).expect("there"), ["cat", "focus", "guest"]);
}

#[test]
fn a_token_fixes_the_display_name_by_its_claim_or_by_the_rule() {
    const NAMED: &str = "<identity><user><name>Bob &amp; Co</name></user></identity>";
    for (by_rule, by_claim, identity, expected) in [
        (false, true, NAMED, Some("Bob & Co")),
        (false, true, "", None),
        (true, false, NAMED, Some("Bob & Co")),
        (true, false, "", Some("BOB")),
        (false, false, NAMED, Some("BOB")),
    ] {
        let mut meet = ruled(|it| it.token_names = by_rule);
        let names = |meet: &Meet| -> Vec<String> {
            let bob = &meet.harness.router.room(ROOM).expect("there").occupants["bob"];
            let nicks = testing::occupant_presence(bob)
                .children()
                .filter(|it| it.name == "nick");
            nicks.map(|it| it.text()).collect()
        };
        let token = TokenClaims {
            identity: identity.to_owned(),
            ..token(|it| it.name_is_readonly = by_claim)
        };
        enters(&mut meet, "bob", token);
        assert_eq!(names(&meet), Vec::from_iter(expected));

        // A moderator gets other features, but no other name.
        meet.affiliate("focus", "bob", "owner");
        meet.forget();
        let update =
            format!("to='{ROOM}/bob'><nick xmlns='urn:other'>BOB</nick><status>hi</status>");
        meet.say("bob", "presence", &update);
        assert_eq!(names(&meet), Vec::from_iter(expected));
        has(&meet.read("focus"), "<status>hi</status>");

        let signed = format!(
            "to='{ROOM}' type='groupchat'><body>hi</body><display-name xmlns='urn:x'>Ann</display-name>"
        );
        meet.say("bob", "message", &signed);
        let heard = meet.read("focus");
        has(&heard, "<body>hi</body>");
        assert_eq!(heard.contains(">Ann<"), expected == Some("BOB"));
    }
}

#[test]
fn the_lobby_asks_for_no_name_that_the_token_forbids() {
    let mut meet = ruled(|it| it.lobby_autostart = true);
    enters(&mut meet, "bob", token(|it| it.name_is_readonly = true));
    assert_eq!(meet.heard("bob"), ["bob!registration-required"]);
}
