//! A table of edits that drop or mistype whole parts of the spec. After each one and its revert,
//! all that is in effect is as before, and a further edit acts as on an untouched cluster.

use serde_json::Value;

use super::domains::{requests, secret, set_fields, started};
use super::fields::{effects, faults};
use super::member::Member;
use super::*;
use crate::model::grace::UNUSED_SINCE;

fn from(secret: &str) -> Value {
    json!({ "secretRef": { "name": secret } })
}

pub(super) fn base() -> Value {
    json!({
        "bridges": [{ "name": "cb1" }],
        "clients": { "enabled": true, "usersFrom": from("users") },
        "domains": [{ "name": "staff.test", "usersFrom": from("staff") }],
        "rooms": { "enabled": true },
        "roomServices": [{ "domain": "rooms.test", "owners": ["juliet@example.test"] }],
        "chat": { "pushTimeoutSeconds": 3600, "webClient": true },
        "limits": { "sessionQueueStanzas": 50_000 },
        "federation": { "blocked": ["spam.test"] },
        "web": { "adminsFrom": from("admins") },
        "expose": { "type": "nodePort" },
        "backup": { "schedule": "0 3 * * *", "passphraseRef": { "name": "phrase" }, "volume": { "claimName": "backups" } },
    })
}

/// Drops every part of [`base`].
pub(super) fn nothing() -> Value {
    json!({
        "bridges": [], "clients": { "enabled": true }, "domains": [], "rooms": null, "roomServices": [], "chat": null,
        "limits": null, "federation": null, "web": null, "expose": null, "backup": null,
    })
}

fn edits() -> Vec<Value> {
    vec![
        nothing(),
        json!({ "bridges": [{ "name": "cb01" }] }),
        json!({ "bridges": [{ "name": "cb1", "secretRef": { "name": "phrase", "key": "secret" } }] }),
        json!({ "clients": { "enabled": true } }),
        json!({ "clients": { "enabled": true, "usersFrom": from("missing") } }),
        json!({ "clients": { "enabled": true, "usersFrom": from("staff") } }),
        json!({ "domains": [{ "name": "staff.test" }] }),
        json!({ "domains": [{ "name": "staf.test", "usersFrom": from("staff") }] }),
        json!({ "roomServices": [{ "domain": "roms.test" }] }),
        json!({ "rooms": { "enabled": true, "domain": "roms.test" } }),
        json!({ "rooms": { "enabled": true, "domain": "rooms.test" }, "roomServices": [] }),
    ]
}

/// Sets fields of the spec, and reconciles until nothing changes.
pub(super) async fn apply(world: &mut World, fields: &Value) {
    set_fields(world, fields);
    for _ in 0..8 {
        let is_idle = |line: &String| {
            [": list_", ": show_", "/status"]
                .iter()
                .any(|it| line.contains(it))
        };
        if world.reconcile().await.0.iter().all(is_idle) {
            return;
        }
    }
    panic!("it does not rest after {fields}");
}

pub(super) async fn cluster(ip: &str) -> (World, Member) {
    let (mut world, member) = started(ip).await;
    member.state().level = 7;
    secret(&world, "staff", &["ann"]);
    secret(&world, "phrase", &["secret"]);
    secret(&world, "empty", &[]);
    let admins = json!({ "data": { "root": "Y29ycmVjdCBob3JzZQ==" } });
    world.server.put("secrets", "admins", admins);
    requests(&mut world, &base()).await;
    (world, member)
}

#[tokio::test]
async fn a_reverted_edit_leaves_no_trace_and_changes_no_later_edit() {
    let (rest, member) = cluster("127.88.2.61").await;
    Box::pin(check_reverts(&rest, &member, edits(), |_| {})).await;
}

#[tokio::test]
async fn edits_and_reverts_have_the_same_effect_after_the_records_were_lost() {
    let (mut rest, member) = cluster("127.88.2.64").await;
    member.state().level = 8;
    apply(&mut rest, &base()).await;

    let edits = edits().into_iter().step_by(3).collect();
    let lose = records::lose_records;
    Box::pin(check_reverts(&rest, &member, edits, lose)).await;
}

/// `mishap` precedes each edit, and spares the cluster that the others are compared with.
async fn check_reverts(rest: &World, member: &Member, edits: Vec<Value>, mishap: fn(&World)) {
    let state = member.state().clone();
    let mut further = nothing();
    further["clients"]["usersFrom"] = from("empty");

    let mut untouched = None;
    for edit in [json!({})].into_iter().chain(edits) {
        let mut world = World::new();
        (world.image, world.resource) = (rest.image, rest.resource.clone());
        world.server.copy_from(&rest.server);
        *member.state() = state.clone();
        if untouched.is_some() {
            mishap(&world);
            apply(&mut world, &base()).await;
        }

        apply(&mut world, &edit).await;
        let mut found = Vec::new();
        for (stage, fields) in [("revert", &base()), ("further edit", &further)] {
            apply(&mut world, fields).await;
            let mut all = effects(&world, member);
            // The Secret is not compared: the CA issues the certificate again whenever its names
            // change.
            all.remove("secrets xmpp-certificate");
            all.insert("faults".to_owned(), json!(faults(&world)));
            found.push((stage, all));

            let pending = member.state().pending.clone();
            assert!(
                pending
                    .keys()
                    .all(|it| it.to_string() != "room-service/roms.test"),
                "{edit}"
            );
        }

        let expected = untouched.get_or_insert_with(|| found.clone());
        for ((stage, found), (_, expected)) in found.iter().zip(&*expected) {
            for name in found.keys().chain(expected.keys()) {
                assert_eq!(
                    found.get(name),
                    expected.get(name),
                    "{edit}: {name} after the {stage}"
                );
            }
        }
        let state = member.state();
        assert!(
            !state.is_in_service("user", "juliet") && !state.is_in_service("domain", "staff.test")
        );
    }
}

#[tokio::test]
async fn the_end_of_the_grace_period_deletes_secrets_and_ends_ownership() {
    let (mut world, member) = cluster("127.88.2.62").await;
    let sent = requests(&mut world, &nothing()).await;
    assert!(sent.contains(&"remove_bridge cb1".to_owned()), "{sent:?}");
    let kept = world.server.get("secrets", "xmpp-bridge-cb1");
    assert!(kept["metadata"]["annotations"][UNUSED_SINCE].is_string());

    requests(&mut world, &json!({ "erasureGracePeriodSeconds": 0 })).await;
    for name in [
        "xmpp-bridge-cb1",
        "xmpp-backup-certificate",
        "xmpp-user-record",
    ] {
        assert!(world.server.get("secrets", name).is_null(), "{name}");
    }

    requests(&mut world, &base()).await;
    secret(&world, "users", &[]);
    requests(&mut world, &json!({ "erasureGracePeriodSeconds": null })).await;
    assert!(member.state().is_in_service("user", "juliet"));
    let (_, _, message) = world.condition("UsersReady");
    assert!(message.contains("did not create them: juliet"), "{message}");
}

#[tokio::test]
async fn users_who_were_handed_over_keep_their_domain() {
    let (mut world, member) = cluster("127.88.2.63").await;
    requests(
        &mut world,
        &json!({ "domains": [{ "name": "staff.test" }] }),
    )
    .await;
    requests(&mut world, &json!({ "domains": [] })).await;
    assert!(member.state().pending.is_empty());
    assert_eq!(world.condition("DomainsReady").1, "DomainHasUsers");
}
