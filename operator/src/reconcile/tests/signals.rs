//! Members are asked to hold logins during a restore, and to wait for each other at a joint start.

use xmpp_node_api::wire_text::{HOLD_LOGINS, START_TOGETHER};

use super::domains::{secret, set_fields, started};
use super::*;
use crate::model::names::SERVING;

const CLAIMS: &str = "persistentvolumeclaims";

fn requested(world: &World, key: &str) -> Value {
    world.server.get("configmaps", "xmpp-config")["data"][key].clone()
}

async fn settle(world: &mut World) -> Vec<String> {
    let mut written = Vec::new();
    for _ in 0..8 {
        written.extend(world.reconcile().await.0);
    }
    written
}

fn change_record(world: &World, key: &str, value: &Value) {
    let mut record = world.server.get("configmaps", "xmpp-cluster");
    record["data"][key] = value.to_string().into();
    world.server.put("configmaps", "xmpp-cluster", record);
}

#[tokio::test]
async fn a_restore_is_held_from_before_its_job_until_the_passwords_are_applied() {
    let ip = "127.88.72.1";
    let mut world = World::new();
    secret(&world, "key", &["secret"]);
    let from = json!({ "passphraseRef": { "name": "key" }, "volume": { "claimName": "b" } });
    set_fields(&mut world, &json!({ "restoreFrom": from }));
    settle(&mut world).await;
    assert_eq!(requested(&world, HOLD_LOGINS), "true");

    let member = member::start(&world.server, ip).await;
    member.state().holds_logins = Some(false);
    world.server.run_pod("xmpp", "xmpp-0", ip);
    let has_job = |written: Vec<String>| written.iter().any(|it| it.starts_with("create jobs"));
    let pod = |world: &World| world.server.get("pods", "xmpp-0")["metadata"].clone();
    assert!(!has_job(settle(&mut world).await));
    assert!(pod(&world)["annotations"]["xmppcluster.dev/refreshed"].is_string());

    member.state().holds_logins = Some(true);
    assert!(has_job(settle(&mut world).await));
    assert_eq!(pod(&world)["labels"][SERVING], "true");

    // The Secret of users is restored later than the data.
    world.server.remove("secrets", "users");
    let record = world.server.get("configmaps", "xmpp-cluster");
    member.state().cluster_id = record["data"]["clusterId"].as_str().map(str::to_owned);
    member.state().index = 1;
    settle(&mut world).await;
    assert_eq!(requested(&world, HOLD_LOGINS), "true");
    assert!(world.condition("Progressing").2.contains("logins are held"));

    secret(&world, "users", &["juliet"]);
    for _ in 0..8 {
        world.reconcile().await;
        let has_password = member.state().settings.passwords.contains_key("juliet");
        assert!(has_password || requested(&world, HOLD_LOGINS) == "true");
    }
    assert_eq!(requested(&world, HOLD_LOGINS), Value::Null);

    for paused in [true, false] {
        world.resource.spec.paused = paused;
        world.reconcile().await;
        assert_eq!(world.condition("Ready").1, "Restoring");
    }
    member.state().holds_logins = Some(false);
    world.reconcile().await;
    assert_eq!(world.condition("Progressing").1, "AsDesired");
    assert_eq!(world.reconcile().await.0, [""; 0]);
}

#[tokio::test]
async fn members_wait_for_each_other_unless_they_have_only_crashed() {
    let ip = "127.88.72.2";
    let (mut world, _member) = started(ip).await;
    world.resource.spec.replicas = 3;
    settle(&mut world).await;

    let mut claim =
        world.server.get("statefulsets", "xmpp")["spec"]["volumeClaimTemplates"][0].take();
    claim["metadata"]["labels"] = json!({});
    for name in ["data-xmpp-0", "data-xmpp-1", "data-xmpp-2"] {
        world.server.put(CLAIMS, name, claim.clone());
    }
    world.server.bind_claims();
    let template = world.server.get("statefulsets", "xmpp")["spec"]["template"].take();

    let mut starts = Vec::new();
    for (cause, kept, waits, holds) in [
        ("crash", 3, false, false),
        ("crash", 2, false, false),
        ("hibernation", 3, true, false),
        ("deletion", 3, true, false),
        ("crash", 1, true, true),
    ] {
        let uid = |at| {
            if at < kept {
                format!("uid-of-data-xmpp-{at}")
            } else {
                "gone".to_owned()
            }
        };
        let volumes = json!({ "a": uid(0), "b": uid(1), "c": uid(2) });
        let id = world.server.get("configmaps", "xmpp-cluster")["data"]["clusterId"].take();
        change_record(
            &world,
            "timeline",
            &json!({ "cluster": id, "volumes": volumes }),
        );

        world.server.remove("pods", "xmpp-0");
        match cause {
            "hibernation" => world.resource.spec.hibernated = true,
            "deletion" => world.server.remove("statefulsets", "xmpp"),
            _ => {}
        }
        world.reconcile().await;
        world.resource.spec.hibernated = false;
        world.reconcile().await;

        let start = requested(&world, START_TOGETHER);
        assert_eq!(start.is_string(), waits, "{cause} {kept}");
        assert_eq!(
            requested(&world, HOLD_LOGINS) == "true",
            holds,
            "{cause} {kept}"
        );
        assert!(!starts.contains(&start), "each start has its own name");
        starts.extend(waits.then_some(start.clone()));

        world.reconcile().await;
        assert_eq!(requested(&world, START_TOGETHER), start);
        assert_eq!(
            world.server.get("statefulsets", "xmpp")["spec"]["template"],
            template
        );

        world.server.run_pod("xmpp", "xmpp-0", ip);
        settle(&mut world).await;
        for key in [START_TOGETHER, HOLD_LOGINS] {
            assert_eq!(requested(&world, key), Value::Null, "{cause} {kept}");
        }
    }
}
