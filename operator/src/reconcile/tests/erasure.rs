//! No edit of the spec erases anything before its grace period has ended, and a restore does not
//! undo an edit.

use serde_json::Value;

use super::domains::{requests, secret, started};
use super::member::Member;
use super::*;

const WEEK: u64 = 604_800;

fn base() -> Value {
    json!({
        "clients": { "enabled": true, "usersFrom": { "secretRef": { "name": "users" } } },
        "chat": { "archiveDays": 3650, "upload": { "days": 90 } },
        "rooms": null,
        "roomServices": [{ "domain": "rooms.test" }],
        "domains": [{ "name": "guests.test", "anonymous": true }],
    })
}

/// A cluster of the spec [`base`] at this level.
async fn with_chat(ip: &str, level: u16) -> (World, Member) {
    let (mut world, member) = started(ip).await;
    member.state().level = level;
    secret(&world, "other", &["password"]);
    secret(&world, "empty", &[]);
    requests(&mut world, &base()).await;
    (world, member)
}

/// Edits of [`base`], each with what it takes out of service.
fn edits() -> Vec<(Value, &'static str)> {
    let users = |name: &str| json!({ "clients": { "enabled": true, "usersFrom": { "secretRef": { "name": name } } } });
    let conference = "room-service/conference.example.test";
    vec![
        (
            json!({ "rooms": { "enabled": true, "domain": "conferense.example.test" } }),
            conference,
        ),
        (json!({ "rooms": { "enabled": false } }), conference),
        (
            json!({ "roomServices": [{ "domain": "roms.test" }] }),
            "room-service/rooms.test",
        ),
        (users("other"), "user/juliet"),
        (users("empty"), "user/juliet"),
        (
            json!({ "chat": { "archiveDays": 3, "upload": { "days": 90 } } }),
            "archive/3",
        ),
        (
            json!({ "chat": { "archiveDays": 3650, "upload": { "days": 30 } } }),
            "files/30",
        ),
    ]
}

fn pending(member: &Member) -> Vec<(String, u64)> {
    let all = member.state().pending.clone().into_iter();
    all.map(|(target, grace)| (target.to_string(), grace))
        .collect()
}

#[tokio::test]
async fn an_edit_takes_out_of_service_and_its_revert_puts_back() {
    let (mut world, member) = with_chat("127.88.0.21", 6).await;
    assert_eq!(world.condition("ErasurePending").0, "False");
    let domain = (json!({ "domains": [] }), "domain/guests.test");
    for (edit, target) in edits().into_iter().chain([domain]) {
        requests(&mut world, &edit).await;
        assert_eq!(pending(&member), [(target.to_owned(), WEEK)], "{edit}");
        let (status, _, message) = world.condition("ErasurePending");
        let names_all = message.contains("1970-01-08")
            && message.contains(&format!("xmpp erasure now {target}"));
        assert!(status == "True" && names_all, "{message}");

        requests(&mut world, &base()).await;
        assert!(
            pending(&member).iter().all(|(it, _)| it != target),
            "{edit}"
        );
        let mut state = member.state();
        // The mistyped service never had a room.
        let empty = edit.get("roomServices").map(|_| "room-service/roms.test");
        assert_eq!(state.erased, empty.as_slice(), "{edit}");
        assert_eq!(
            state.settings.default_service.as_deref(),
            Some("conference.example.test")
        );
        // What the typo has made.
        for target in state.pending.clone().keys() {
            state.erase(target);
        }
        state.erased.clear();
    }
}

#[tokio::test]
async fn a_retention_that_leaves_the_spec_erases_nothing() {
    let (mut world, member) = with_chat("127.88.0.22", 6).await;
    let shorter = json!({ "chat": { "archiveDays": 3, "upload": { "days": 1 } } });
    requests(&mut world, &shorter).await;
    assert_eq!(pending(&member).len(), 2);
    requests(&mut world, &json!({ "chat": null })).await;
    assert_eq!(pending(&member), []);
}

#[tokio::test]
async fn an_unchanged_manifest_erases_no_files_when_the_level_rises() {
    for (ip, chat, days) in [
        ("127.88.0.213", json!({}), 0),
        ("127.88.0.214", json!({ "upload": { "days": 30 } }), 30),
    ] {
        let (mut world, member) = started(ip).await;
        let spec = json!({ "chat": chat });
        member.state().level = 9;
        requests(&mut world, &spec).await;

        // The members take 30 days for the earlier default.
        member.state().level = 10;
        member.state().settings.chat.as_mut().expect("on")["upload"]["days"] = 0.into();
        requests(&mut world, &spec).await;

        let held = member.state().settings.chat.clone().expect("on");
        assert_eq!(held["upload"]["days"], days);
        assert_eq!(pending(&member), [], "{spec}");
    }
}

#[tokio::test]
async fn an_older_level_erases_nothing_and_the_grace_period_begins_when_it_rises() {
    let (mut world, member) = with_chat("127.88.0.23", 5).await;
    for (edit, target) in edits() {
        requests(&mut world, &edit).await;
        let (_, reason, message) = world.condition("ErasurePending");
        let described = target
            .parse::<xmpp_node_api::admin::ErasureTarget>()
            .expect("a target")
            .described();
        assert!(
            reason == "ErasureHeldBack" && message.contains(&described),
            "{edit}: {message}"
        );
        assert_eq!(
            member.state().settings.disabled.contains("juliet"),
            target == "user/juliet"
        );
        requests(&mut world, &base()).await;
        assert!(!member.state().settings.disabled.contains("juliet"));
    }
    let mut all = json!({});
    for (edit, _) in edits() {
        all.as_object_mut()
            .expect("fields")
            .extend(edit.as_object().cloned().expect("fields"));
    }
    requests(&mut world, &all).await;
    assert_eq!(member.state().erased, [""; 0]);

    member.state().level = 6;
    requests(&mut world, &all).await;
    let scheduled: Vec<String> = pending(&member).into_iter().map(|(it, _)| it).collect();
    let expected = "user/juliet user/password room-service/conference.example.test room-service/rooms.test files/30";
    assert_eq!(scheduled.join(" "), expected);
    requests(&mut world, &base()).await;
    let state = member.state();
    assert_eq!(
        state.erased,
        ["room-service/roms.test"],
        "it never had a room"
    );
    assert!(!state.settings.disabled.contains("juliet"));
}

#[tokio::test]
async fn no_grace_period_erases_at_once_but_not_what_a_restore_brings_back() {
    let (mut world, member) = with_chat("127.88.0.24", 6).await;
    secret(&world, "users", &["juliet", "bob"]);
    requests(&mut world, &json!({ "erasureGracePeriodSeconds": 0 })).await;
    let backup = member.state().clone();
    world
        .server
        .put("secrets", "users", json!({ "data": { "juliet": "bmV3" } }));
    requests(&mut world, &json!({ "domains": [], "roomServices": [] })).await;
    let removed = ["room-service/rooms.test", "domain/guests.test", "user/bob"];
    assert_eq!(member.state().erased, removed);

    *member.state() = backup;
    requests(&mut world, &json!({})).await;
    let mut scheduled = pending(&member);
    scheduled.rotate_left(1);
    assert_eq!(scheduled, removed.map(|it| (it.to_owned(), WEEK)));
    assert_eq!(member.state().settings.passwords["juliet"], "new");
    // The status of this member names only the first pending erasure.
    let reads = ["xmpp-0: list_erasures"];
    assert_eq!(world.reconcile().await.0, reads, "it rests");
}

#[tokio::test]
async fn what_an_administrator_puts_back_stays() {
    let (mut world, member) = with_chat("127.88.0.25", 6).await;
    secret(&world, "users", &[]);
    requests(&mut world, &json!({ "roomServices": [] })).await;
    assert_eq!(pending(&member).len(), 2);
    member.state().pending.clear();
    requests(&mut world, &json!({})).await;
    // Not even a recovery makes them the operator's again.
    member.state().index = 1;
    requests(&mut world, &json!({})).await;
    assert_eq!(pending(&member), []);
}

#[tokio::test]
async fn rooms_that_would_end_on_the_side_hold_the_change_back() {
    let (mut world, member) = with_chat("127.88.0.26", 6).await;
    let service = |wildcard: &str| json!({ "roomServices": [{ "domain": "rooms.test", "wildcard": wildcard }] });
    requests(&mut world, &service("rooms.*.test")).await;
    assert_eq!(requests(&mut world, &service("roms.*.test")).await, [""; 0]);
    let (_, reason, message) = world.condition("RoomServicesReady");
    assert!(
        reason == "WouldEraseRooms" && message.contains("team@rooms.tenant.test"),
        "{message}"
    );

    let moved = json!({
        "erasureGracePeriodSeconds": 0,
        "rooms": { "enabled": true, "domain": "new.test" },
        "roomServices": [{ "domain": "rooms.test", "wildcard": "rooms.*.test" }, { "domain": "conference.example.test" }],
    });
    requests(&mut world, &moved).await;
    let state = member.state();
    assert_eq!(state.settings.default_service.as_deref(), Some("new.test"));
    assert!(state.erased.is_empty() && state.pending.is_empty());
}
