//! What the operator owns travels with the data.

use super::bridges::{accepted, assign, claim, reason, with_teams};
use super::domains::{requests, secret, started};
use super::member::Member;
use super::reverts::{apply, base, cluster, nothing};
use super::*;
use crate::model::names::ADOPT;
use crate::settings::records::names;

const WEEK: u64 = 604_800;

/// Leaves the records as they are in a new namespace, once the backup is restored.
pub(super) fn lose_records(world: &World) {
    let mut map = world.server.get("configmaps", "xmpp-cluster");
    let data = map["data"].as_object_mut().expect("data");
    data.retain(|key, _| names().all(|it| it != key));
    data.insert("restored".to_owned(), "true".into());
    world.server.put("configmaps", "xmpp-cluster", map);
    world.server.remove("secrets", "xmpp-user-record");
}

async fn settle(world: &mut World) {
    apply(world, &json!({})).await;
}

/// What is out of service, all of it with the default grace period.
fn pending(member: &Member) -> Vec<String> {
    let all = member.state().pending.clone();
    assert!(all.values().all(|it| *it == WEEK), "{all:?}");
    all.keys().map(ToString::to_string).collect()
}

#[tokio::test]
async fn every_note_is_stored_with_its_change_and_none_at_rest() {
    let (mut world, member) = cluster("127.88.21.1").await;
    member.state().level = 8;
    settle(&mut world).await;

    secret(&world, "users", &["juliet", "romeo"]);
    world.reconcile().await;
    let stored = member.state().records.clone();
    assert!(stored["users"].contains("romeo"));
    let map = world.server.get("configmaps", "xmpp-cluster");
    for (key, value) in map["data"].as_object().expect("data") {
        let is_note = value.as_str().is_some_and(|it| it.starts_with(['{', '[']));
        if is_note && !["nodePorts", "lineage"].contains(&key.as_str()) {
            assert_eq!(json!(stored.get(key)), *value, "{key}");
        }
    }

    requests(&mut world, &json!({})).await;
    member.state().refused = &["list_operator_records", "put_operator_record"];
    assert_eq!(world.reconcile().await.0, [""; 0], "it rests");
}

#[tokio::test]
async fn users_who_left_are_locked_out_and_chosen_passwords_stay_whatever_was_lost() {
    let (mut rest, member) = started("127.88.21.2").await;
    member.state().level = 8;
    let by_hand = ("found".to_owned(), json!("by hand"));
    member.state().settings.passwords.extend([by_hand]);
    let earlier = rest.server.all();
    secret(&rest, "users", &["juliet", "romeo", "found"]);
    apply(&mut rest, &json!({ "erasureGracePeriodSeconds": 0 })).await;
    let chosen = ("juliet".to_owned(), json!("her own"));
    member.state().settings.passwords.extend([chosen]);
    let backup = member.state().clone();

    for lost in ["namespace", "objects", "Secret", "newer objects", "data"] {
        let mut world = World::new();
        world.image = rest.image;
        world.resource = rest.resource.clone();
        world.server.copy_from(&rest.server);
        *member.state() = backup.clone();
        secret(&world, "users", &["juliet"]);

        let both = [
            ("configmaps", "xmpp-cluster"),
            ("secrets", "xmpp-user-record"),
        ];
        for (kind, name) in both {
            match (lost, kind) {
                ("objects", _) | ("Secret", "secrets") => world.server.remove(kind, name),
                ("newer objects", _) => {
                    let object = earlier[&format!("{kind} {name}")].clone();
                    world.server.put(kind, name, object);
                }
                _ => {}
            }
        }
        if lost == "namespace" {
            lose_records(&world);
        } else if lost == "data" {
            settle(&mut world).await;
            *member.state() = backup.clone();
        }

        settle(&mut world).await;
        assert_eq!(pending(&member), ["user/romeo"], "{lost}");
        let state = member.state();
        assert_eq!(state.erased, [""; 0], "{lost}");
        assert_eq!(state.settings.passwords["juliet"], "her own", "{lost}");
    }
}

#[tokio::test]
async fn going_back_repeats_the_edits_since_the_backup() {
    let (mut world, member) = cluster("127.88.21.3").await;
    member.state().level = 8;
    settle(&mut world).await;
    let backup = member.state().clone();
    let settings = || json!(member.state().settings);

    apply(&mut world, &nothing()).await;
    let expected = (settings(), pending(&member));
    *member.state() = backup;
    settle(&mut world).await;
    assert_eq!((settings(), pending(&member)), expected);
}

#[tokio::test]
async fn nothing_changes_until_the_records_are_read_but_a_failure_to_store_them_blocks_nothing() {
    let (mut world, member) = started("127.88.21.4").await;
    member.state().level = 8;
    // The record of this many users needs several requests.
    let users: Vec<String> = (0..220).map(|it| format!("{it:0>240}")).collect();
    let mut record = world.server.get("configmaps", "xmpp-cluster");
    let withdrawn: Value = users.iter().map(|it| (it, "Withdrawn")).collect();
    let long = json!({ "former.test": withdrawn }).to_string();
    record["data"]["listedUsers"] = long.as_str().into();
    world.server.put("configmaps", "xmpp-cluster", record);
    settle(&mut world).await;
    assert_eq!(member.state().records["listedUsers"], long);

    lose_records(&world);
    secret(&world, "users", &["romeo"]);
    member.state().refused = &["list_operator_records"];
    let sent = requests(&mut world, &json!({ "bridges": [] })).await;
    assert_eq!(sent, [""; 0]);
    assert_eq!(world.condition("RecordsRestored").1, "Importing");

    member.state().refused = &["put_operator_record"];
    settle(&mut world).await;
    assert_eq!(pending(&member), ["user/juliet"]);
    assert_eq!(world.condition("Reconciled").1, "MemberRefused");
}

#[tokio::test]
async fn a_name_waits_for_the_team_that_held_it() {
    let (mut world, member) = with_teams("127.88.21.5").await;
    member.state().level = 8;
    claim(&world, "b", "x", json!({ "deletionPolicy": "Delete" }));
    apply(&mut world, &json!({ "erasureGracePeriodSeconds": 0 })).await;
    let held = accepted(&member, "x");

    world.server.remove("configmaps", "xmpp-cluster");
    world.server.remove("b/xmppbridges", "x");
    claim(&world, "a", "x", json!({}));
    settle(&mut world).await;
    assert_eq!(reason(&world, "a", "x"), "NameTaken");
    assert_eq!(accepted(&member, "x"), held);
    assert!(world.condition("RecordsRestored").2.contains("b/x"));

    claim(&world, "b", "x", json!({ "deletionPolicy": "Delete" }));
    assert_eq!(requests(&mut world, &json!({})).await, [""; 0]);
    assert_eq!(reason(&world, "b", "x"), "Accepted");

    // A name that has changed hands since a backup does not go back with the data.
    let backup = member.state().clone();
    world.server.remove("b/xmppbridges", "x");
    settle(&mut world).await;
    *member.state() = backup;
    let sent = requests(&mut world, &json!({})).await;
    assert_eq!(sent, ["remove_bridge x", "put_bridge x"]);
    assert_eq!(reason(&world, "a", "x"), "Accepted");
}

#[tokio::test]
async fn a_contested_name_of_a_released_backup_needs_an_assignment() {
    let (mut world, _member) = with_teams("127.88.21.6").await;
    claim(&world, "b", "x", json!({}));
    settle(&mut world).await;

    lose_records(&world);
    claim(&world, "a", "x", json!({}));
    settle(&mut world).await;
    assert_eq!(reason(&world, "b", "x"), "Accepted", "it has the Secret");

    lose_records(&world);
    world.server.remove("b/secrets", "x-xmpp-bridge");
    settle(&mut world).await;
    assert_eq!(reason(&world, "a", "x"), "NameReserved");
    assign(&mut world, "x", "b").await;
    assert_eq!(reason(&world, "b", "x"), "Accepted");
}

#[tokio::test]
async fn the_owner_decides_what_the_operator_owns_of_a_released_backup() {
    for (ip, adopts) in [("127.88.21.7", false), ("127.88.21.8", true)] {
        let (mut world, member) = cluster(ip).await;
        lose_records(&world);
        apply(&mut world, &base()).await;
        secret(&world, "users", &[]);
        settle(&mut world).await;
        assert_eq!(world.condition("RecordsRestored").1, "NotInBackup");
        assert_eq!(pending(&member), [""; 0]);

        let mut resource = world.server.get("xmppclusters", "xmpp");
        resource["metadata"]["annotations"][ADOPT] = adopts.to_string().into();
        world.server.put("xmppclusters", "xmpp", resource);
        settle(&mut world).await;
        apply(&mut world, &nothing()).await;

        let status = world.server.get("xmppclusters", "xmpp")["status"].to_string();
        assert!(!status.contains("RecordsRestored"));
        assert_eq!(member.state().settings.blocked.is_empty(), adopts);
        let all = "user/ann@staff.test user/juliet room-service/rooms.test domain/staff.test";
        for target in all.split(' ') {
            let is_removed = pending(&member).iter().any(|it| it == target);
            assert_eq!(is_removed, adopts, "{target}");
        }
    }
}
