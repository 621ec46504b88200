//! Resources, limits and budgets follow `spec.expectedUsers`, or a condition says why not.

use serde_json::Value;
use xmpp_rules::size::Size;

use super::domains::requests;
use super::member::Member;
use super::*;

async fn started(ip: &str) -> (World, Member) {
    let (world, member) = domains::started(ip).await;
    member.state().level = 6;
    (world, member)
}

fn resources(world: &World) -> Value {
    let set = world.server.get("statefulsets", "xmpp");
    set["spec"]["template"]["spec"]["containers"][0]["resources"].clone()
}

#[tokio::test]
async fn the_size_changes_resources_and_limits_and_can_be_reverted() {
    let (mut world, member) = started("127.88.0.71").await;
    let before = resources(&world);
    let small = json!({ "requests": { "cpu": "100m", "memory": "128Mi" }, "limits": { "memory": "1900Mi" } });
    assert_eq!(before, small);

    let asked = json!({ "expectedUsers": 100_000, "limits": { "budgets": { "roster": "100Mi" } } });
    requests(&mut world, &asked).await;
    let size = Size::new(Some(100_000));
    let [used, needed] =
        [size.memory_in_use(), size.memory_needed()].map(|it| format!("{}Mi", it >> 20));
    let large =
        json!({ "requests": { "cpu": "4000m", "memory": used }, "limits": { "memory": needed } });
    assert_eq!(resources(&world), large);
    assert_eq!(member.state().settings.expected_users, Some(100_000));
    assert_eq!(member.state().settings.limits["roster"], 100 << 20);
    assert_eq!(world.condition("LimitsReady").0, "True");

    requests(
        &mut world,
        &json!({ "expectedUsers": null, "limits": null }),
    )
    .await;
    assert_eq!(resources(&world), before);
    assert_eq!(member.state().settings.expected_users, None);
    // A budget that had its default follows the size again.
    assert!(member.state().settings.limits.is_empty());

    // The operator keeps a size that it has not set, such as that of a backup.
    member.state().settings.expected_users = Some(500);
    requests(&mut world, &json!({})).await;
    assert_eq!(member.state().settings.expected_users, Some(500));
}

#[tokio::test]
async fn a_size_that_does_not_fit_changes_neither_pods_nor_limits() {
    let (mut world, member) = started("127.88.0.72").await;
    requests(&mut world, &json!({ "expectedUsers": 50_000 })).await;
    member.state().users = 40_000;
    let before = resources(&world);
    let fitting = Size::fitting(2 << 30).expect("some size fits");
    for (asked, says) in [
        (
            json!({ "expectedUsers": 5000 }),
            "set it to at least 40000".to_owned(),
        ),
        (
            json!({ "expectedUsers": null }),
            "already has 40000 users".to_owned(),
        ),
        (
            json!({ "expectedUsers": 500_000, "resources": { "limits": { "memory": "2Gi" } } }),
            format!("has 2048 MiB, which is enough for {fitting} users"),
        ),
    ] {
        requests(&mut world, &asked).await;
        let (_, reason, message) = world.condition("LimitsReady");
        assert!(
            reason == "InvalidSpec" && message.contains(&says),
            "{message}"
        );
        assert_eq!(resources(&world), before);
        assert_eq!(member.state().settings.expected_users, Some(50_000));
    }
}

#[tokio::test]
async fn the_size_waits_for_level_6() {
    let (mut world, member) = started("127.88.0.73").await;
    member.state().level = 5;
    requests(&mut world, &json!({ "expectedUsers": 20_000 })).await;
    assert_eq!(world.condition("LimitsReady").1, "WaitsForLevel");
    assert_eq!(member.state().settings.expected_users, None);
}
