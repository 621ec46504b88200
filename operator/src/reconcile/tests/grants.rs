//! The next user of a removed user's name gets no rights from the spec's lists.

use serde_json::Value;
use xmpp_node_api::admin::ErasureTarget;

use super::domains::{requests, started};
use super::member::Member;
use super::*;

fn listing(users: &[&str]) -> Value {
    json!({
        "rooms": { "enabled": true, "owners": users, "creators": users },
        "roomServices": [{ "domain": "rooms.test", "owners": users, "creators": users }],
    })
}

#[track_caller]
fn assert_lists(member: &Member, owners: &[&str], creators: &[&str]) {
    for domain in ["conference.example.test", "rooms.test"] {
        let service = member.state().settings.services[domain].clone();
        let list = |key: &str| service[key].as_array().cloned().unwrap_or_default();
        assert_eq!(list("owners"), owners, "{domain}");
        assert_eq!(list("creators"), creators, "{domain}");
    }
}

fn add(member: &Member, name: &str) {
    member
        .state()
        .settings
        .passwords
        .insert(name.to_owned(), json!("by hand"));
}

fn remove(member: &Member, name: &str) {
    let name = name.to_owned();
    member.state().erase(&ErasureTarget::User { name });
}

#[tokio::test]
async fn pubsub_waits_for_its_level_and_withholds_a_removed_creator() {
    let (mut world, member) = started("127.88.2.182").await;
    let chat = json!({ "pubsub": true, "pubsubCreators": ["ann@example.test"] });
    let spec = json!({ "chat": chat, "storage": { "size": "10Gi" } });
    member.state().level = 7;
    add(&member, "ann");
    requests(&mut world, &spec).await;
    assert_eq!(world.condition("ChatReady").1, "WaitsForLevel");

    member.state().level = 8;
    requests(&mut world, &spec).await;
    assert_eq!(
        member.state().settings.pubsub.creators,
        ["ann@example.test"]
    );

    remove(&member, "ann");
    add(&member, "ann");
    requests(&mut world, &spec).await;
    assert_eq!(member.state().settings.pubsub.creators, ["nobody.invalid"]);
    assert_eq!(world.condition("ChatReady").1, "RemovedUserListed");
    assert_ne!(world.condition("Ready").1, "RemovedUserListed");

    requests(&mut world, &json!({ "chat": null })).await;
    assert!(!member.state().settings.pubsub.enabled);
}

#[tokio::test]
async fn a_removed_user_is_listed_again_only_by_a_new_edit() {
    let (mut world, member) = started("127.88.2.64").await;
    member.state().level = 7;
    let ann = ["ann@example.test"];
    add(&member, "ann");
    requests(&mut world, &listing(&ann)).await;

    // A change by hand is reverted.
    member.state().unlist(ann[0]);
    requests(&mut world, &json!({})).await;
    assert_lists(&member, &ann, &ann);

    for is_reused_at_once in [false, true] {
        remove(&member, "ann");
        if !is_reused_at_once {
            requests(&mut world, &json!({})).await;
        }
        add(&member, "ann");
        requests(&mut world, &json!({})).await;
        assert_lists(&member, &[], &["nobody.invalid"]);
        for kind in ["RoomsReady", "RoomServicesReady"] {
            let (_, reason, message) = world.condition(kind);
            assert!(
                reason == "RemovedUserListed" && message.contains(ann[0]),
                "{message}"
            );
        }
        assert_ne!(world.condition("Ready").1, "RemovedUserListed");
        assert_eq!(world.reconcile().await.0, [""; 0], "it rests");

        requests(&mut world, &json!({ "rooms": null, "roomServices": [] })).await;
        requests(&mut world, &listing(&ann)).await;
        assert_lists(&member, &[], &["nobody.invalid"]);

        requests(&mut world, &listing(&[])).await;
        requests(&mut world, &listing(&ann)).await;
        assert_lists(&member, &ann, &ann);
    }
}

#[tokio::test]
async fn users_of_the_secret_and_future_users_stay_listed() {
    let (mut world, member) = started("127.88.2.65").await;
    member.state().level = 7;
    remove(&member, "gone");
    let users = [
        "juliet@example.test",
        "future@example.test",
        "gone@example.test",
    ];
    requests(&mut world, &listing(&users)).await;

    remove(&member, "juliet");
    requests(&mut world, &json!({})).await;
    assert_lists(&member, &users[..2], &users[..2]);
}
