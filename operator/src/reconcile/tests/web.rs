//! Web accounts follow their Secrets, and a faulty Secret affects only its own accounts.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

use super::domains::{requests, started};
use super::*;

const PASSWORD: &str = "correct horse";

fn spec() -> Value {
    let from = |name| json!({ "secretRef": { "name": name } });
    json!({ "web": { "adminsFrom": from("admins"), "readOnlyFrom": from("viewers") } })
}

/// Replaces a Secret, and returns the requests that follow.
async fn edit(world: &mut World, secret: &str, keys: &[(&str, &str)]) -> Vec<String> {
    let mut data = json!({});
    for (key, value) in keys {
        data[*key] = STANDARD.encode(value).into();
    }
    world.server.put("secrets", secret, json!({ "data": data }));
    requests(world, &spec()).await
}

#[tokio::test]
async fn accounts_follow_their_secrets_also_after_a_restore() {
    let (mut world, member) = started("127.88.0.41").await;
    edit(&mut world, "viewers", &[]).await;
    let both = [("ann", "correct horse\n"), ("bob", PASSWORD)];
    assert_eq!(edit(&mut world, "admins", &both).await, [""; 0]);
    assert_eq!(world.condition("WebReady").1, "WaitsForLevel");

    member.state().level = 6;
    let manual = json!({ "name": "eve", "role": "admin" });
    member.state().settings.web.insert("eve".to_owned(), manual);
    assert_eq!(
        requests(&mut world, &spec()).await,
        ["put_web_account ann", "put_web_account bob"]
    );
    assert_eq!(
        member.state().settings.web["ann"],
        json!({ "name": "ann", "password": PASSWORD, "role": "admin" })
    );
    assert_eq!(world.condition("WebReady").1, "RestartPending");
    world.server.run_pod("xmpp", "xmpp-0", "127.88.0.41");
    assert_eq!(requests(&mut world, &spec()).await, [""; 0]);
    assert_eq!(world.condition("WebReady").0, "True");
    assert!(!json!(world.server.all()).to_string().contains(PASSWORD));

    let backup = member.state().clone();
    let changes = ["remove_web_account bob", "put_web_account ann"];
    assert_eq!(
        edit(&mut world, "admins", &[("ann", "another horse")]).await,
        changes
    );
    let current = member.state().settings.web.clone();
    *member.state() = backup;
    requests(&mut world, &spec()).await;
    assert_eq!(member.state().settings.web, current);

    assert_eq!(
        requests(&mut world, &json!({ "web": null })).await,
        ["remove_web_account ann"]
    );
    assert!(member.state().settings.web.keys().eq(["eve"]));
}

#[tokio::test]
async fn a_faulty_secret_is_named_and_affects_only_its_own_accounts() {
    let (mut world, member) = started("127.88.0.42").await;
    member.state().level = 6;
    edit(
        &mut world,
        "admins",
        &[("ann", PASSWORD), ("bob", PASSWORD)],
    )
    .await;
    edit(&mut world, "viewers", &[("bob", PASSWORD)]).await;
    assert_eq!(world.condition("WebReady").1, "InvalidAccount");
    assert_eq!(member.state().settings.web["bob"]["role"], "read-only");

    assert_eq!(
        edit(&mut world, "admins", &[("ann", "tiny")]).await,
        [""; 0]
    );
    let (status, _, message) = world.condition("WebReady");
    assert_eq!(status, "False");
    assert!(
        message.contains("Secret admins: key ann") && !message.contains("tiny"),
        "{message}"
    );

    world.server.remove("secrets", "admins");
    assert_eq!(
        edit(&mut world, "viewers", &[]).await,
        ["remove_web_account bob"]
    );
    assert_eq!(world.condition("WebReady").1, "SecretMissing");
    assert_ne!(world.condition("Ready").1, "SecretMissing");
    assert_eq!(world.condition("Reconciled").0, "True");

    assert_eq!(
        edit(&mut world, "admins", &[]).await,
        ["remove_web_account ann"]
    );
    assert_eq!(world.condition("WebReady").1, "NoAccounts");
}
