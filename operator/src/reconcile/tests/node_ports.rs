//! External Services come and go with the spec, and keep their NodePorts.

use serde_json::Value;

use super::*;

const SERVICE: &str = "xmpp-0-outside";

/// Sets `spec.expose`, and returns the NodePorts of the member once they are settled.
async fn expose(world: &mut World, asked: Value) -> Vec<Value> {
    world.resource.spec.expose = serde_json::from_value(asked).expect("as in a manifest");
    for _ in 0..3 {
        world.reconcile().await;
    }

    let service = world.server.get("services", SERVICE);
    let ports = service["spec"]["ports"].as_array().into_iter().flatten();
    ports.map(|it| it["nodePort"].clone()).collect()
}

fn usual() -> Value {
    json!({ "type": "nodePort" })
}

#[tokio::test]
async fn a_revert_restores_the_node_ports() {
    let mut world = World::new();
    let before = expose(&mut world, usual()).await;
    let fixed = json!([{ "nodePorts": { "xmpp-client": 30222 } }]);

    for (edit, between) in [
        (Value::Null, json!([])),
        (
            json!({ "type": "nodePort", "ports": ["xmpp-client"] }),
            json!([before[1]]),
        ),
        (
            json!({ "type": "nodePort", "clientService": usual() }),
            json!([before[0]]),
        ),
        (
            json!({ "type": "nodePort", "members": fixed }),
            json!([before[0], 30222, before[2]]),
        ),
    ] {
        assert_eq!(json!(expose(&mut world, edit).await), between);
        assert_eq!(expose(&mut world, usual()).await, before);
        assert_eq!(world.reconcile().await.0, [""; 0]);
    }
}

#[tokio::test]
async fn a_port_that_was_set_by_hand_stays_and_returns_with_a_new_resource() {
    let mut world = World::new();
    expose(&mut world, usual()).await;
    let mut service = world.server.get("services", SERVICE);
    service["spec"]["ports"][0]["nodePort"] = 30223.into();
    world.server.put("services", SERVICE, service);
    assert_eq!(expose(&mut world, usual()).await[0], 30223);

    world.server.remove("services", SERVICE);
    world.resource.metadata.uid = Some("another".to_owned());
    assert_eq!(expose(&mut world, usual()).await[0], 30223);
}

#[tokio::test]
async fn numbers_move_between_the_services_of_the_cluster_and_back() {
    let mut world = World::new();
    let before = expose(&mut world, usual()).await;

    for (bridges, clients) in [(&before[0], &before[1]), (&before[1], &before[0])] {
        let asked = json!({
            "type": "nodePort",
            "members": [{ "nodePorts": { "xmpp-component": bridges } }],
            "clientService": { "type": "nodePort", "nodePorts": { "xmpp-client": clients } },
        });
        assert_eq!(expose(&mut world, asked).await[0], *bridges);
        assert_eq!(world.condition("Reconciled").0, "True");
    }

    assert_eq!(expose(&mut world, usual()).await, before);
}

#[tokio::test]
async fn only_a_port_that_was_taken_meanwhile_is_replaced() {
    let mut world = World::new();
    let before = expose(&mut world, usual()).await;
    expose(&mut world, Value::Null).await;
    let other = json!({ "spec": { "ports": [{ "nodePort": before[0] }] } });
    world.server.put("services", "other", other);

    world.resource.spec.expose = serde_json::from_value(usual()).ok();
    let (written, _) = world.reconcile().await;
    assert!(written.contains(&"event NodePortTaken".to_owned()));

    let after = expose(&mut world, usual()).await;
    assert_ne!(after[0], before[0]);
    assert_eq!(after[1..], before[1..]);
    assert_eq!(world.condition("Reconciled").0, "True");
}

#[tokio::test]
async fn own_deletions_are_no_conflict_and_ports_expire_with_the_grace_period() {
    let mut world = World::new();
    world.resource.spec.erasure_grace_period_seconds = Some(0);
    expose(&mut world, json!({ "type": "loadBalancer" })).await;
    let before = expose(&mut world, usual()).await;

    for _ in 0..4 {
        expose(&mut world, Value::Null).await;
        let after = expose(&mut world, usual()).await;
        assert!(after.len() == 3 && after != before, "{after:?}");
        assert_eq!(world.condition("Conflict").0, "False");
    }
}

#[tokio::test]
async fn a_refused_write_stays_a_refusal_and_is_no_conflict() {
    let mut world = World::new();
    expose(&mut world, usual()).await;

    world.server.refuse("services");
    for _ in 0..2 {
        expose(&mut world, json!({ "type": "loadBalancer" })).await;
        assert_eq!(world.condition("Reconciled").1, "Forbidden");
        assert_eq!(world.condition("Conflict").0, "False");
    }
}
