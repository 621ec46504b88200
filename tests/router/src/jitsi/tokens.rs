//! Tokens decide who moderates, records and dials, whatever the focus does.

use super::*;

const RECORD: &str = "action='start' recording_mode='file'";
const STOP: &str = "action='stop' recording_mode='file'";
const SIP: &str = "action='start' recording_mode='file' sipaddress='a@sip.test'";

impl Meet {
    fn attend(&mut self, name: &str, moderator: bool, feature: Option<&str>) {
        let features = feature.map(|it| [(it.to_owned(), true)].into());
        self.log_in(
            name,
            TokenClaims {
                moderator,
                features,
                ..TokenClaims::default()
            },
        );
        self.join(name, ROOM);
    }

    fn moderators(&self) -> Vec<&str> {
        let all = self
            .harness
            .router
            .room(ROOM)
            .expect("there")
            .occupants
            .iter();
        all.filter(|(_, it)| it.role == Role::Moderator)
            .map(|(nick, _)| nick.as_str())
            .collect()
    }

    /// Whether the requests to record, to stop, to call by SIP and to dial reach the focus.
    fn reach(&mut self, name: &str) -> [bool; 4] {
        let jibri = |it| format!("<jibri xmlns='http://jitsi.org/protocol/jibri' {it}/>");
        let dial = "<dial xmlns='urn:xmpp:rayo:1' to='5550100'/>".to_owned();
        [jibri(RECORD), jibri(STOP), jibri(SIP), dial].map(|request| {
            self.forget();
            let answer = self.ask(name, "set", &format!("{ROOM}/focus"), &request);
            let is_refused = answer.contains("forbidden");
            assert_eq!(self.take("focus").is_empty(), is_refused);
            !is_refused
        })
    }
}

#[test]
fn the_focus_cannot_overrule_a_token_but_a_moderator_can() {
    for waits in [false, true] {
        let mut meet = Meet::new(|it| {
            (
                it.token_affiliation,
                it.hosts_are_moderators,
                it.wait_for_host,
            ) = (true, true, waits);
        });
        meet.attend("pupil", false, None);
        meet.attend("teacher", true, None);
        meet.arrive("guest");
        meet.forget();

        meet.affiliate("focus", "pupil", "owner");
        has(&meet.read("focus"), "type='result'");
        meet.affiliate("focus", "guest", "owner");
        let items =
            "<item role='moderator' nick='pupil'/><item affiliation='member' jid='new@meet.test'/>";
        meet.administer("focus", ROOM, items);
        assert_eq!(meet.moderators(), ["focus", "teacher"]);
        assert_eq!(
            meet.harness.router.affiliation(ROOM, "new@meet.test"),
            Affiliation::Member
        );

        meet.affiliate("teacher", "pupil", "owner");
        meet.affiliate("focus", "pupil", "owner");
        assert_eq!(meet.moderators(), ["focus", "pupil", "teacher"]);
    }
}

#[test]
fn the_focus_promotes_a_guest_who_has_shown_the_token_of_a_moderator_of_this_room() {
    let mut meet = Meet::new(|it| it.token_affiliation = true);
    meet.arrive("guest");
    for (room, expected) in [("other", &["focus"][..]), ("hall", &["focus", "guest"])] {
        let claims = TokenClaims {
            domain: "meet.test".to_owned(),
            room: Some(room.to_owned()),
            moderator: true,
            ..TokenClaims::default()
        };
        meet.authorize("guest", claims);
        meet.affiliate("focus", "guest", "owner");
        assert_eq!(meet.moderators(), expected);
    }
}

#[test]
fn recording_and_dialling_need_the_feature_or_without_features_the_role() {
    let mut meet = Meet::new(|it| it.token_affiliation = true);
    meet.arrive("guest");
    assert_eq!(meet.reach("guest"), [false; 4]);

    for (name, moderator, feature, expected) in [
        ("a", false, None, [false; 4]),
        ("b", true, None, [true; 4]),
        ("c", false, Some("recording"), [true, true, false, false]),
        ("d", true, Some("recording"), [true, true, false, false]),
        (
            "e",
            false,
            Some("sip-outbound-call"),
            [false, false, true, false],
        ),
        ("f", true, Some("outbound-call"), [false, true, false, true]),
    ] {
        meet.attend(name, moderator, feature);
        assert_eq!(meet.reach(name), expected, "{name}");
    }
}

#[test]
fn the_features_of_a_moderator_end_with_the_role_and_count_in_no_other_room() {
    let (mut meet, other) = (Meet::with(&[]), "other@muc.meet.test");
    meet.enter("focus", other, "");
    for (name, feature) in [("bob", None), ("cat", Some("outbound-call"))] {
        let own = [false, false, false, feature.is_some()];
        meet.attend(name, false, feature);
        meet.affiliate("ann", name, "owner");
        assert_eq!(meet.reach(name), [true; 4]);
        meet.affiliate("ann", name, "member");
        assert_eq!(meet.reach(name), own);

        meet.join(name, other);
        meet.administer(
            "focus",
            other,
            &format!("<item role='moderator' nick='{name}'/>"),
        );
        assert_eq!(meet.reach(name), own);
    }
}

#[test]
fn a_guest_who_is_promoted_while_absent_gets_no_more_than_the_moderators_have() {
    let mut meet = Meet::new(|it| it.token_affiliation = true);
    meet.attend("teacher", true, Some("outbound-call"));
    meet.connect("guest@meet.test", true);
    meet.affiliate("teacher", "guest", "owner");
    meet.join("guest", ROOM);
    assert_eq!(meet.reach("guest"), [false, true, false, true]);
}

#[test]
fn without_token_login_the_focus_still_chooses() {
    for (has_tokens, expected) in [(true, &["focus"][..]), (false, &["focus", "guest"])] {
        let mut meet = Meet::new(|it| it.token_affiliation = true);
        meet.harness
            .propose(1, &jitsi_rules::Command::HasTokens(has_tokens).into());
        meet.arrive("guest");
        meet.affiliate("focus", "guest", "owner");
        assert_eq!(meet.moderators(), expected);
    }
}
