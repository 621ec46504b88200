//! What participants can take of the space of their conference and of all others, and of its
//! rights.

use super::components::{metadata, moderation, new_poll, poll};
use super::*;

#[test]
fn when_half_of_the_budget_is_used_only_small_conferences_grow() {
    let mut meet = Meet::with(&[]);
    let budgets = vec![("jitsi".to_owned(), Some(100_000))];
    meet.configure(&Command::SetLimits(
        LimitChange {
            budgets,
            ..LimitChange::default()
        }
        .into(),
    ))
    .expect("set");
    (0..80).for_each(|number| meet.command("ann", "polls", &new_poll(&format!("{number:0800}"))));
    meet.refuses("ann", "polls", &new_poll("more"));
    meet.enter("focus", "other@muc.meet.test", "");
    meet.connect("bob@meet.test", true);
    meet.join("bob", "other@muc.meet.test");
    meet.command("bob", "polls", &new_poll("p"));
    assert_eq!(meet.notices("bob")[1]["pollId"], "p");
}

#[test]
fn a_participant_who_fills_its_conference_takes_no_tool_from_moderators() {
    let mut meet = Meet::with(&["eve", "bob"]);
    let answers = vec![json!({ "name": "" }); 70];
    for id in (0..60).map(|it: u8| it.to_string()) {
        meet.command(
            "eve",
            "polls",
            &poll(
                &json!({ "command": "new-poll", "pollId": id, "question": "", "answers": answers }),
            ),
        );
        meet.command(
            "eve",
            "polls",
            &poll(&json!({ "command": "answer-poll", "pollId": id, "answers": vec![true; 70] })),
        );
    }
    meet.refuses("eve", "polls", &new_poll("more"));
    meet.command("ann", "avmoderation", &moderation("enable='true'"));
    meet.command(
        "ann",
        "avmoderation",
        &moderation(&format!("jidToWhitelist='{ROOM}/bob'")),
    );
    meet.command("ann", "metadata", &metadata(r#"{"key": "k", "data": 1}"#));
    meet.command(
        "ann",
        "breakout",
        "<breakout_rooms type='features/breakout-rooms/add' subject='s'/>",
    );
    assert!(!meet.read("ann").contains("type='error'"));
    assert!(meet.notices("bob").iter().any(|it| it["approved"] == true));
}

#[test]
fn a_token_for_another_conference_gives_no_features_in_this_one() {
    let mut meet = Meet::with(&["eve"]);
    meet.command(
        "ann",
        "metadata",
        &metadata(r#"{"key": "permissions", "data": {"pollCreationRestricted": true}}"#),
    );
    let token = |room: &str| TokenClaims {
        domain: "meet.test".to_owned(),
        room: Some(room.to_owned()),
        features: Some([("create-polls".to_owned(), true)].into()),
        ..TokenClaims::default()
    };
    meet.authorize("eve", token("other"));
    meet.refuses("eve", "polls", &new_poll("p"));
    meet.authorize("eve", token("hall"));
    meet.command("eve", "polls", &new_poll("p"));
    assert_eq!(meet.notices("eve")[0]["pollId"], "p");
}

#[test]
fn conferences_go_on_in_the_reserve_of_the_rooms() {
    let mut meet = Meet::with(&[]);
    let pad = format!("<status>{}</status>", "s".repeat(3000));
    (0..30).for_each(|it| meet.enter("focus", &format!("r{it}@muc.meet.test"), &pad));
    let used = testing::module_summary(&meet.harness.router, "muc").used;
    shares::set_budget(&mut meet.harness, "muc", used + used / 18);
    meet.enter("focus", "other@muc.meet.test", "");
    meet.connect("bob@meet.test", true);
    meet.join("bob", "other@muc.meet.test");
    assert_eq!(
        meet.nicks("other@muc.meet.test").map(|it| it.len()),
        Some(2)
    );
}

#[test]
fn moderators_cannot_take_the_last_quarter_of_the_budget() {
    let mut meet = Meet::with(&[]);
    meet.harness.raise();
    shares::set_budget(&mut meet.harness, "jitsi", 60_000);
    let large = |key| metadata(&json!({ "key": key, "data": "a".repeat(25_000) }).to_string());
    meet.command("ann", "metadata", &large("first"));
    meet.refuses("ann", "metadata", &large("second"));
}
