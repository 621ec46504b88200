//! A manifest becomes a cluster.

use super::*;

/// On Linux alone every address of 127.0.0.0/8 is there without configuration, so the member's
/// fixed port is free on one of them.
#[tokio::test]
async fn a_manifest_becomes_a_cluster_step_by_step() {
    let mut world = World::new();
    let (written, requeue) = world.reconcile().await;
    let once = [
        "create configmaps xmpp-cluster",
        "create secrets xmpp-internal-ca",
        "create secrets xmpp-public-ca",
        "create secrets xmpp-user-record",
        "create secrets xmpp-bridge-cb1",
    ];
    assert_eq!(
        (written, requeue),
        (once.map(str::to_owned).into(), Requeue::Soon)
    );

    let (written, _) = world.reconcile().await;
    let objects = [
        "patch secrets xmpp-node-certificates",
        "patch secrets xmpp-certificate",
        "patch configmaps xmpp-config",
        "patch configmaps xmpp-trust",
        "patch services xmpp-nodes",
        "patch services xmpp",
        "patch networkpolicies xmpp",
        "patch poddisruptionbudgets xmpp-protected",
        "patch poddisruptionbudgets xmpp",
        "patch statefulsets xmpp",
        "patch xmppclusters/status xmpp",
    ];
    assert_eq!(written, objects);

    // Now the StatefulSet's controller and the kubelet do their part.
    let _member = member::start(&world.server, member::IP).await;
    world.server.run_pod("xmpp", "xmpp-0", member::IP);
    let passes: [(&[&str], Requeue); 6] = [
        (
            &[
                "xmpp-0: initialize",
                "event Initialize",
                "patch xmppclusters/status xmpp",
            ],
            Requeue::Soon,
        ),
        (
            &[
                "patch configmaps xmpp-cluster",
                "event Record",
                "patch xmppclusters/status xmpp",
            ],
            Requeue::Soon,
        ),
        (
            &[
                "patch configmaps xmpp-cluster",
                "patch xmppclusters xmpp",
                "patch configmaps xmpp-cluster",
                "patch configmaps xmpp-config",
                "patch configmaps xmpp-cluster",
                "xmpp-0: list_bridges",
                "xmpp-0: put_bridge cb1",
                "event BridgeAdded",
                "xmpp-0: list_users",
                "patch secrets xmpp-user-record",
                "xmpp-0: put_user juliet",
                "patch secrets xmpp-user-record",
                "event UsersAdded",
                "patch configmaps xmpp-cluster",
                "patch xmppclusters/status xmpp",
            ],
            Requeue::Soon,
        ),
        // The name servers do not answer, so the cluster is looked at again before long.
        (
            &[
                "xmpp-0: list_bridges",
                "patch configmaps xmpp-cluster",
                "xmpp-0: list_users",
                "patch xmppclusters/status xmpp",
            ],
            Requeue::Slowly,
        ),
        // The record has changed, so the settings are compared once more.
        (
            &["xmpp-0: list_bridges", "xmpp-0: list_users"],
            Requeue::Slowly,
        ),
        (&[], Requeue::Slowly),
    ];
    for (expected, requeue) in passes {
        let (written, found) = world.reconcile().await;
        assert_eq!(written, expected);
        assert_eq!(found, requeue, "{expected:?}");
    }
    let status = world.server.get("xmppclusters", "xmpp")["status"].clone();
    assert_eq!(status["votes"], "1/1", "{status}");

    // Somebody deletes the StatefulSet, and a volume of a former member is left: only the latter
    // goes.
    let claim = |name: &str| {
        let claim = json!({ "metadata": { "labels": {}, "annotations": {
            "argocd.argoproj.io/sync-options": "Prune=false,Delete=false",
        } }, "spec": { "resources": { "requests": { "storage": "1Gi" } } },
            "status": { "phase": "Bound", "capacity": { "storage": "1Gi" } } });
        world.server.put("persistentvolumeclaims", name, claim);
    };
    claim("data-xmpp-0");
    claim("data-xmpp-1");
    world.server.remove("statefulsets", "xmpp");
    let (written, _) = world.reconcile().await;
    // The record gets the member's volume first.
    let first = ["patch configmaps xmpp-cluster", "patch statefulsets xmpp"];
    assert_eq!(written[..2], first);
    world.server.run_pod("xmpp", "xmpp-0", member::IP);
    let (written, _) = world.reconcile().await;
    assert!(written.contains(&"delete persistentvolumeclaims data-xmpp-1".to_owned()));
    assert!(!written.iter().any(|line| line.ends_with("data-xmpp-0")));
}
