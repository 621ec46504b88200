//! Applications follow the spec and their Secrets, and a reverted mistake keeps their credentials.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

use super::domains::{requests, started};
use super::member::Member;
use super::*;
use crate::model::grace::UNUSED_SINCE;
use crate::model::names::REVOKE;

const SECRET: &str = "xmpp-app-shop";
const READY: &str = "ApplicationsReady";

pub(super) fn spec(application: &Value) -> Value {
    let port = json!({ "enabled": true, "ingress": {}, "exposeApi": "Hooks" });
    let users = json!({ "secretRef": { "name": "users" } });
    let clients = json!({ "enabled": true, "usersFrom": users, "webSocket": port });
    json!({ "applications": [application], "clients": clients })
}

pub(super) fn shop() -> Value {
    let webhook = json!({ "url": "http://backend.shop.svc:8080/chat" });
    json!({ "name": "shop", "scopes": ["send"], "events": ["room.*"], "webhook": webhook })
}

async fn with_shop(ip: &str) -> (World, Member) {
    let (mut world, member) = started(ip).await;
    member.state().level = 7;
    requests(&mut world, &spec(&shop())).await;
    (world, member)
}

pub(super) fn key(world: &World, key: &str) -> String {
    let secret = world.server.get("secrets", SECRET);
    let bytes = STANDARD.decode(secret["data"][key].as_str().unwrap_or_default());
    String::from_utf8(bytes.expect("base64")).expect("text")
}

pub(super) fn tokens(member: &Member) -> Vec<String> {
    member.state().settings.applications["shop"].1.clone()
}

pub(super) fn let_overlap_pass(world: &World) {
    let mut record = world.server.get("configmaps", "xmpp-cluster");
    let note = &mut record["data"]["applications"];
    let mut entries: Value = serde_json::from_str(note.as_str().expect("a note")).expect("JSON");
    entries["shop"]["rotatingSince"] = 0.into();
    *note = entries.to_string().into();
    world.server.put("configmaps", "xmpp-cluster", record);
}

#[tokio::test]
async fn private_rooms_wait_for_their_level_and_then_are_the_default() {
    let (mut world, member) = with_shop("127.88.27.9").await;
    let held = || member.state().settings.applications["shop"].0.clone();
    let usual = json!({ "name": "shop", "scopes": ["rooms"] });
    let open = json!({ "name": "shop", "scopes": ["rooms"], "privateRooms": false });
    let private = json!({ "name": "shop", "scopes": ["rooms"], "privateRooms": true });

    requests(&mut world, &spec(&private)).await;
    assert_eq!(world.condition(READY).1, "WaitsForLevel");
    assert_eq!(held().private_rooms, None);

    for (level, asked, expected) in [
        (8, &private, true),
        (8, &open, false),
        (9, &usual, false),
        (10, &usual, true),
        (10, &open, false),
    ] {
        member.state().level = level;
        requests(&mut world, &spec(asked)).await;
        assert_eq!(held().private_rooms, Some(expected), "{level}: {asked}");
    }
}

#[tokio::test]
async fn an_application_gets_a_secret_a_policy_and_only_the_requested_route() {
    let (mut world, member) = with_shop("127.88.27.1").await;
    let (token, inside) = (
        key(&world, "token"),
        "https://xmpp.calls.svc.cluster.local:5443",
    );
    assert_eq!(tokens(&member), [token.as_str()]);
    assert_eq!(key(&world, "url"), format!("{inside}/api/v1"));
    assert_eq!(key(&world, "public-url"), "");
    assert!(key(&world, "ca.crt").contains("CERTIFICATE"));
    let sent = json!(member.state().settings.applications["shop"].0);
    assert_eq!(
        sent["webhook"]["secrets"],
        json!([key(&world, "signing-secret")])
    );
    assert_eq!(world.condition(READY).1, "Applied");
    assert_eq!(requests(&mut world, &spec(&shop())).await, [""; 0]);

    let egress = world.server.get("networkpolicies", "xmpp")["spec"]["egress"].to_string();
    assert!(egress.contains(r#""port":8080"#), "{egress}");
    assert!(
        egress.contains(r#""kubernetes.io/metadata.name":"shop""#),
        "{egress}"
    );
    let ingress = world.server.get("ingresses", "xmpp-websocket").to_string();
    assert!(ingress.contains(r#""/api/hook""#) && !ingress.contains(r#""/api""#));

    requests(
        &mut world,
        &spec(&json!({ "name": "shop", "events": ["*"] })),
    )
    .await;
    assert!(world.condition(READY).2.contains("enable the archive"));

    let mut hook = spec(&json!({ "name": "shop", "postTo": "ops" }));
    requests(&mut world, &hook).await;
    assert_eq!(key(&world, "url"), format!("{inside}/api/hook/{token}"));
    assert_eq!(
        key(&world, "public-url"),
        format!("https://example.test/api/hook/{token}")
    );
    assert!(!json!(world.server.all()).to_string().contains(&token));
    assert_eq!(world.condition(READY).1, "RoomMissing");

    hook["clients"]["webSocket"].take();
    requests(&mut world, &hook).await;
    assert_eq!(world.condition(READY).1, "NoPort");
    assert_eq!(key(&world, "url"), "");
}

#[tokio::test]
async fn a_reverted_typo_leaves_the_same_application() {
    let (mut world, member) = with_shop("127.88.27.2").await;
    let before = member.state().settings.applications.clone();

    let missing = json!({ "url": "http://a.test", "authorizationRef": { "name": "none" } });
    for (field, value, reason) in [
        ("events", json!(["rooom.*"]), "Refused"),
        ("webhook", missing, "SecretMissing"),
    ] {
        let mut typo = shop();
        typo[field] = value;
        requests(&mut world, &spec(&typo)).await;
        let (_, found, message) = world.condition(READY);
        assert!(
            found == reason && message.contains("[shop]") && message.contains(field),
            "{message}"
        );
        assert_eq!(member.state().settings.applications, before);
    }

    let sent = requests(&mut world, &spec(&json!({ "name": "shpo" }))).await;
    assert_eq!(sent, ["remove_application shop", "put_application shpo"]);
    assert!(
        world.server.get("secrets", SECRET)["metadata"]["annotations"][UNUSED_SINCE].is_string()
    );

    requests(&mut world, &spec(&shop())).await;
    assert_eq!(member.state().settings.applications, before);
}

#[tokio::test]
async fn a_replaced_token_overlaps_despite_a_faulty_entry_and_no_restore_revives_it() {
    let (mut world, member) = with_shop("127.88.27.3").await;
    let (old, backup) = (key(&world, "token"), member.state().clone());
    let mut typo = shop();
    typo["events"] = json!(["rooom.*"]);

    world.server.remove("secrets", SECRET);
    requests(&mut world, &spec(&typo)).await;
    let new = key(&world, "token");
    assert_eq!(tokens(&member), [old.as_str(), new.as_str()]);
    requests(&mut world, &spec(&shop())).await;
    assert_eq!(tokens(&member), [old.as_str(), new.as_str()]);
    assert_eq!(world.condition(READY).1, "Rotating");

    let_overlap_pass(&world);
    requests(&mut world, &spec(&typo)).await;
    assert_eq!(tokens(&member), [new.as_str()]);
    requests(&mut world, &spec(&shop())).await;

    *member.state() = backup;
    requests(&mut world, &spec(&shop())).await;
    assert_eq!(tokens(&member), [new]);
}

#[tokio::test]
async fn a_revoked_token_ends_at_once_and_the_application_stays() {
    let (mut world, member) = with_shop("127.88.27.4").await;
    let old = key(&world, "token");
    let mut secret = world.server.get("secrets", SECRET);
    secret["metadata"]["annotations"][REVOKE] = "true".into();
    world.server.put("secrets", SECRET, secret);

    world.reconcile().await;
    assert!(!tokens(&member).contains(&old));

    requests(&mut world, &spec(&shop())).await;
    assert_ne!(key(&world, "token"), old);
    assert_eq!(tokens(&member), [key(&world, "token")]);
}

#[tokio::test]
async fn older_members_get_no_request_for_applications() {
    let (mut world, member) = started("127.88.27.5").await;
    member.state().level = 6;
    requests(&mut world, &spec(&shop())).await;
    assert_eq!(world.condition(READY).1, "WaitsForLevel");
}
