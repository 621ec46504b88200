//! Chat and its database come and go with the spec.

use serde_json::Value;

use super::domains::{requests, started};
use super::*;

async fn changes(world: &mut World, chat: Value) -> Vec<String> {
    requests(
        world,
        &json!({ "chat": chat, "storage": { "size": "10Gi" } }),
    )
    .await
}

fn may_reach(world: &World, port: u16) -> bool {
    let policy = world.server.get("networkpolicies", "xmpp");
    policy["spec"]["egress"]
        .to_string()
        .contains(&port.to_string())
}

#[tokio::test]
async fn chat_waits_for_its_database_and_keeps_the_way_to_it_for_the_move_back() {
    let (mut world, _member) = started("127.88.0.4").await;
    let asked = json!({ "postgresql": { "secretName": "db" } });
    assert_eq!(changes(&mut world, asked.clone()).await, [""; 0]);
    assert_eq!(world.condition("ChatReady").1, "SecretMissing");

    // postgres://db:6432
    let data = json!({ "data": { "uri": "cG9zdGdyZXM6Ly9kYjo2NDMy" } });
    world.server.put("secrets", "db", data);
    assert_eq!(
        changes(&mut world, asked).await,
        ["move_store", "set_chat", "serve_rooms"]
    );
    assert_eq!(
        ["ChatReady", "StoreReady"].map(|it| world.condition(it).1),
        ["Served", "Complete"]
    );
    assert_eq!(world.reconcile().await.0, [""; 0], "it rests");

    assert_eq!(changes(&mut world, Value::Null).await, ["set_chat"]);

    assert_eq!(
        changes(&mut world, json!({})).await,
        ["move_store", "set_chat"]
    );
    assert!(may_reach(&world, 6432) && !may_reach(&world, 5432));
}

#[tokio::test]
async fn the_web_client_gets_its_route_and_goes_with_its_field() {
    let (mut world, member) = started("127.88.0.164").await;
    let request = "set_web_client".to_owned();

    let asked = json!({ "webClient": true, "upload": { "enabled": false } });
    assert!(!changes(&mut world, asked.clone()).await.contains(&request));
    assert_eq!(world.condition("ChatReady").1, "WaitsForLevel");

    member.state().level = 7;
    assert!(changes(&mut world, asked).await.contains(&request));
    assert_eq!(world.condition("ChatReady").1, "Served");
    let routes = world.server.get("ingresses", "xmpp-websocket").to_string();
    let routed = ["/chat", "/invite", "/upload"].map(|it| routes.contains(it));
    assert_eq!(routed, [true, true, false]);

    assert!(changes(&mut world, json!({})).await.contains(&request));
    assert!(!changes(&mut world, Value::Null).await.contains(&request));
}
