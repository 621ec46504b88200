//! The operator returns in time for the end of a grace period, and wakes a cluster without
//! failures.

use super::domains::started;
use super::*;

#[tokio::test]
async fn a_grace_period_is_watched_without_writes_and_survives_the_operator() {
    let (mut world, _member) = started("127.88.144.1").await;
    world.server.remove("secrets", "users");
    for _ in 0..3 {
        world.reconcile().await;
    }
    assert_eq!(world.reconcile().await, (Vec::new(), Requeue::Later));
    assert_eq!(world.condition("Reconciling").1, "SecretMissing");

    let mut stored = world.server.get("xmppclusters", "xmpp");
    for condition in stored["status"]["conditions"]
        .as_array_mut()
        .expect("a list")
    {
        condition["lastTransitionTime"] = "2020-01-01T00:00:00Z".into();
    }
    world.server.put("xmppclusters", "xmpp", stored);
    world.reconciler.keep_only(None, &BTreeSet::new());
    world.reconcile().await;
    assert_eq!(world.condition("Stalled").1, "SecretMissing");

    let metrics = world.reconciler.metrics.text();
    for series in [
        r#"condition{kind="XmppCluster",xmpp_namespace="calls",name="xmpp",type="Stalled",status="True""#,
        r#"certificate_warning_timestamp_seconds{xmpp_namespace="calls",xmpp_cluster="xmpp""#,
    ] {
        assert!(metrics.contains(series), "{metrics}");
    }
    world.reconcile().await;
    assert_eq!(world.reconcile().await.0, [""; 0]);
}

#[tokio::test]
async fn backups_resume_only_when_a_member_is_ready() {
    let (mut world, _member) = started("127.88.144.2").await;
    let text = include_str!("../../../../deploy/examples/backup.yaml");
    let example: XmppCluster = serde_saphyr::from_str(text).expect("an example");
    world.resource.spec.backup = example.spec.backup;

    for (hibernated, ready, suspended) in [
        (true, "False", true),
        (false, "False", true),
        (false, "True", false),
    ] {
        let mut pod = world.server.get("pods", "xmpp-0");
        pod["status"]["conditions"] = json!([{ "type": "Ready", "status": ready }]);
        world.server.put("pods", "xmpp-0", pod);
        world.resource.spec.hibernated = hibernated;
        world.reconcile().await;

        let found = world.server.get("cronjobs", "xmpp-backup");
        assert_eq!(
            found["spec"]["suspend"].as_bool().unwrap_or_default(),
            suspended
        );
    }
}
