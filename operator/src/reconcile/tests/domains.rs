//! Domains, their users, room services and Jitsi come and go with the spec.

use serde_json::Value;

use super::member::Member;
use super::*;

/// A cluster at rest whose member has this address. The member has the domain `found.test` from the
/// start.
pub(super) async fn started(ip: &str) -> (World, Member) {
    let mut world = World::new();
    for _ in 0..2 {
        world.reconcile().await;
    }
    let member = member::start(&world.server, ip).await;
    world.server.run_pod("xmpp", "xmpp-0", ip);
    requests(&mut world, &json!({})).await;
    (world, member)
}

pub(super) fn set_fields(world: &mut World, fields: &Value) {
    let mut spec = json!(world.resource.spec);
    for (key, value) in fields.as_object().expect("fields") {
        spec[key] = value.clone();
    }
    world.resource.spec = serde_json::from_value(spec).expect("a spec");
}

/// Sets fields of the spec, and returns the changes that the member is asked for until the cluster
/// rests, each once.
pub(super) async fn requests(world: &mut World, fields: &Value) -> Vec<String> {
    set_fields(world, fields);
    let mut all = Vec::new();
    for _ in 0..5 {
        for line in world.reconcile().await.0 {
            let request = line.strip_prefix("xmpp-0: ").filter(|it| {
                !matches!(
                    it.split('_').next(),
                    Some("list" | "show" | "find" | "measure")
                )
            });
            let new = request.map(str::to_owned).filter(|it| !all.contains(it));
            all.extend(new);
        }
    }
    all
}

pub(super) fn secret(world: &World, name: &str, keys: &[&str]) {
    let data: serde_json::Map<_, _> = keys
        .iter()
        .map(|key| ((*key).to_owned(), json!("czNjcjN0")))
        .collect();
    world.server.put("secrets", name, json!({ "data": data }));
}

#[tokio::test]
async fn only_what_the_operator_made_is_removed_and_never_with_other_users() {
    let (mut world, member) = started("127.88.0.2").await;
    member.state().level = 6;
    secret(&world, "people", &["ann"]);
    let people = json!({ "name": "b.test", "usersFrom": { "secretRef": { "name": "people" } } });
    let asked = json!({
        "domains": [{ "name": "a.test" }, people, { "name": "found.test" }],
        "roomServices": [{ "domain": "rooms.test" }],
    });
    let made = [
        "put_domain a.test",
        "put_domain b.test",
        "put_domain found.test",
        "put_room_service rooms.test",
        "put_user ann@b.test",
    ];
    assert_eq!(requests(&mut world, &asked).await, made);
    assert_eq!(world.condition("DomainsReady").0, "True");
    assert_eq!(world.reconcile().await.0, [""; 0], "it rests");

    world.server.remove("secrets", "people");
    secret(&world, "users", &["juliet", "romeo"]);
    let mut sent = requests(&mut world, &json!({})).await;
    sent.retain(|it| it.contains("_user"));
    assert_eq!(sent, ["put_user romeo"]);
    let (_, reason, message) = world.condition("UsersReady");
    assert!(
        reason == "SecretMissing" && message.starts_with("spec.domains[b.test].usersFrom"),
        "{message}"
    );

    let by_hand = ("bob@b.test".to_owned(), json!("by hand"));
    member.state().settings.passwords.extend([by_hand]);
    let removed = [
        "schedule_erasure room-service/rooms.test",
        "schedule_erasure domain/a.test",
        "schedule_erasure user/ann@b.test",
        "schedule_erasure domain/b.test",
    ];
    assert_eq!(
        requests(&mut world, &json!({ "domains": [], "roomServices": [] })).await,
        removed
    );
    let (status, reason, message) = world.condition("DomainsReady");
    assert!(
        status == "False" && reason == "DomainHasUsers" && message.contains("b.test"),
        "{message}"
    );
    let record = world.server.get("configmaps", "xmpp-cluster");
    assert_eq!(
        record["data"]["domains"],
        r#"[["RoomService","rooms.test","Removed"],["Domain","a.test","Removed"],["Domain","b.test","Made"]]"#
    );
}

#[tokio::test]
async fn jitsi_waits_for_its_secrets_and_outlasts_them() {
    let (mut world, _member) = started("127.88.0.3").await;
    let asked = json!({ "jitsi": { "release": "jitsi" } });
    assert_eq!(requests(&mut world, &asked).await, [""; 0]);
    assert_eq!(world.condition("JitsiReady").1, "SecretMissing");
    // Jitsi's pods cannot start without it.
    let server = &world.server.get("configmaps", "xmpp-jitsi")["data"]["XMPP_SERVER"];
    assert_eq!(server, "xmpp-jitsi.calls.svc.cluster.local");

    secret(
        &world,
        "jitsi-jitsi-meet-jicofo-secret",
        &["JICOFO_AUTH_PASSWORD"],
    );
    secret(
        &world,
        "jitsi-jitsi-meet-jvb-secret",
        &["JVB_AUTH_PASSWORD"],
    );
    assert_eq!(requests(&mut world, &asked).await, ["set_jitsi meet.jitsi"]);
    let reasons =
        ["JitsiReady", "JitsiConnected", "JitsiProxyReady"].map(|it| world.condition(it).1);
    assert_eq!(reasons, ["Served", "NoJicofo", "NoProxy"]);
    assert_eq!(world.reconcile().await.0, [""; 0], "it rests");

    world
        .server
        .remove("secrets", "jitsi-jitsi-meet-jvb-secret");
    assert_eq!(requests(&mut world, &asked).await, [""; 0]);

    let removed = requests(&mut world, &json!({ "jitsi": null })).await;
    assert_eq!(removed, ["remove_jitsi", "remove_domain meet.jitsi"]);
    assert!(world.server.get("daemonsets", "xmpp-jitsi-proxy").is_null());
}

#[tokio::test]
async fn the_spec_switches_off_only_what_it_names_or_has_switched_on() {
    let (mut world, member) = started("127.88.0.9").await;
    member.state().level = 8;
    let with =
        |search: Option<bool>| json!({ "domains": [{ "name": "found.test", "search": search }] });

    // The field, whether a command has switched search on before, and whether it is on afterwards.
    for (search, by_command, is_on) in [
        (Some(true), false, true),
        (None, false, false),
        (None, true, true),
        (Some(false), true, false),
        (None, true, true),
    ] {
        if by_command {
            let switches = &mut member.state().settings.self_service;
            switches.entry("found.test".to_owned()).or_default().search = true;
        }
        requests(&mut world, &with(search)).await;
        let switches = member.state().settings.self_service.clone();
        assert_eq!(switches.contains_key("found.test"), is_on, "{search:?}");
    }
}
