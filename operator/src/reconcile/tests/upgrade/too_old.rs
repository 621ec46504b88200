//! Members that are older than the previous release keep their configuration until they are
//! upgraded, release by release or together.

use xmpp_node_api::version::TooOld;
use xmpp_node_api::wire_text::START_TOGETHER;

use super::*;
use crate::model::names::COPY_OF;
use crate::reconcile::tests::copies::annotate;

impl Upgraded {
    fn replicas(&self) -> Value {
        self.world.server.get("statefulsets", "xmpp")["spec"]["replicas"].take()
    }

    fn files(&self) -> Value {
        self.world.server.get("configmaps", "xmpp-config")["data"].take()
    }

    #[track_caller]
    fn assert_unchanged(&self) {
        assert_eq!(self.template(), self.written.template);
        assert_eq!(self.files()["xmpp-0.toml"], self.written.configuration);
    }

    /// Gives the members an image whose tag names no release.
    fn hide_release(&mut self) {
        self.written.template["spec"]["containers"][0]["image"] = "xmpp-node:mine".into();
        self.put_written(V0_7);
    }
}

#[tokio::test]
async fn an_edit_of_the_pods_waits_while_certificates_and_settings_do_not() {
    let mut cluster = Upgraded::from(V0_3, "bridges", "127.88.111.1").await;
    cluster.edit("secrets", "xmpp-node-certificates", |it| {
        it["data"]["xmpp-0.crt"] = "".into();
    });
    let files = cluster.files();
    let edit = json!({ "clients": { "enabled": true }, "bridges": [{ "name": "new" }] });
    let sent = requests(&mut cluster.world, &edit).await;

    cluster.assert_unchanged();
    assert_eq!(cluster.files(), files);
    assert!(sent.contains(&"put_bridge new".to_owned()), "{sent:?}");
    let certificates = cluster
        .world
        .server
        .get("secrets", "xmpp-node-certificates");
    assert_ne!(certificates["data"]["xmpp-0.crt"], "");

    let (_, reason, message) = cluster.world.condition("Reconciled");
    assert_eq!(reason, "NeedsUpdate");
    assert!(message.contains("xmpp-0 runs release 0.3.0"), "{message}");
    let (_, _, message) = cluster.world.condition("UpdateAvailable");
    assert!(message.contains(TooOld::FIX), "{message}");
    assert!(message.contains("stop all members and start"), "{message}");

    requests(&mut cluster.world, &json!({ "clients": null })).await;
    cluster.settles().await;
}

#[tokio::test]
async fn members_stop_before_their_configuration_changes_and_start_together() {
    let mut cluster = Upgraded::from(V0_7, "bridges", "127.88.111.2").await;
    cluster.hide_release();
    // Neither the policy nor an image in the spec approves an outage.
    let fields = json!({ "updatePolicy": "Automatic", "image": IMAGE });
    requests(&mut cluster.world, &fields).await;
    cluster.settles().await;

    cluster.world.resource.spec.replicas = 3;
    cluster.approve();
    for _ in 0..3 {
        let (writes, _) = cluster.world.reconcile().await;
        assert!(
            !writes.iter().any(|it| it.starts_with("delete")),
            "{writes:?}"
        );
        assert_eq!(cluster.replicas(), 0);
        assert_eq!(cluster.world.condition("Progressing").1, "JointRestart");
        cluster.assert_unchanged();
        cluster.restart_operator();
    }

    // An operator that cannot write the StatefulSet gets as far as one that is killed before it.
    cluster.world.server.remove("pods", "xmpp-0");
    cluster.world.server.refuse("statefulsets");
    cluster.world.reconcile().await;
    assert_eq!(cluster.replicas(), 0);
    cluster.world.server.refuse("nothing");
    cluster.restart_operator();

    cluster.world.reconcile().await;
    assert_eq!(cluster.replicas(), 3);
    assert_eq!(node_container(&cluster.template())["image"], IMAGE);
    assert!(cluster.files()[START_TOGETHER].is_string());
}

#[tokio::test]
async fn a_withdrawn_approval_starts_the_old_members_again() {
    let mut cluster = Upgraded::from(V0_3, "jitsi", "127.88.111.3").await;
    cluster.settles().await;
    cluster.approve();
    cluster.world.reconcile().await;
    assert_eq!(cluster.replicas(), 0);

    cluster.world.server.remove("pods", "xmpp-0");
    annotate(&mut cluster.world, UPDATE, "").await;
    assert_eq!(cluster.replicas(), 1);
    cluster.assert_unchanged();
}

#[tokio::test]
async fn members_that_do_not_run_keep_their_configuration_too() {
    let mut cluster = Upgraded::from(V0_7, "bridges", "127.88.111.4").await;
    cluster.hide_release();
    requests(&mut cluster.world, &json!({ "hibernated": true })).await;
    cluster.world.server.remove("pods", "xmpp-0");
    requests(
        &mut cluster.world,
        &json!({ "clients": { "enabled": true } }),
    )
    .await;
    cluster.assert_unchanged();

    cluster.world.server.remove("statefulsets", "xmpp");
    requests(&mut cluster.world, &json!({ "clients": null })).await;
    assert_eq!(
        node_container(&cluster.template())["image"],
        "xmpp-node:mine"
    );
    assert_eq!(
        cluster.files()["xmpp-0.toml"],
        cluster.written.configuration
    );

    cluster.approve();
    cluster.world.reconcile().await;
    assert_eq!(node_container(&cluster.template())["image"], IMAGE);
    assert_eq!(cluster.replicas(), 0);
}

#[tokio::test]
async fn an_intermediate_release_changes_only_the_image() {
    let mut cluster = Upgraded::from(V0_5, "jitsi", "127.88.111.5").await;
    requests(&mut cluster.world, &json!({ "image": V0_4.image })).await;
    assert_eq!(cluster.world.condition("Reconciled").1, "ImageTooOld");
    cluster.assert_unchanged();

    for release in [V0_6, V0_7, V0_8] {
        requests(&mut cluster.world, &json!({ "image": release.image })).await;
        cluster.written.template["spec"]["containers"][0]["image"] = release.image.into();
        cluster.assert_unchanged();
        assert_eq!(cluster.replicas(), 1);
        assert_eq!(cluster.world.condition("Reconciled").0, "True");
        assert_eq!(
            cluster.world.condition("UpdateAvailable").1,
            "ReleaseTooOld"
        );

        cluster.start_member(release.version());
        cluster.world.reconcile().await;
        cluster.settles().await;
    }
    assert_eq!(cluster.world.condition("UpdateAvailable").1, "UpToDate");
}

#[tokio::test]
async fn a_rolling_update_that_has_begun_goes_on_only_to_an_intermediate_release() {
    for (image, replicas, ip) in [(V0_8.image, 1, "127.88.111.6"), (IMAGE, 0, "127.88.111.7")] {
        let mut cluster = Upgraded::from(V0_7, "bridges", ip).await;
        cluster.edit("statefulsets", "xmpp", |it| {
            it["spec"]["template"]["spec"]["containers"][0]["image"] = image.into();
            it["status"]["updateRevision"] = "r2".into();
        });
        cluster.world.reconcile().await;
        assert_eq!(cluster.replicas(), replicas, "{image}");
    }
}

#[tokio::test]
async fn a_member_whose_claim_was_deleted_is_not_stopped() {
    let mut cluster = Upgraded::from(V0_7, "bridges", "127.88.111.8").await;
    cluster.settles().await;
    let metadata = json!({ "labels": {}, "deletionTimestamp": Timestamp::now() });
    let claim = json!({ "metadata": metadata });
    cluster
        .world
        .server
        .put("persistentvolumeclaims", "data-xmpp-0", claim);

    cluster.approve();
    cluster.world.reconcile().await;
    assert_eq!(cluster.replicas(), 1);
    assert!(
        cluster
            .world
            .condition("UpdateAvailable")
            .2
            .contains("new volume")
    );
}

#[tokio::test]
async fn a_restored_copy_starts_only_after_the_update() {
    let mut cluster = Upgraded::from(V0_4, "bridges", "127.88.111.9").await;
    cluster.world.server.remove("pods", "xmpp-0");
    annotate(&mut cluster.world, COPY_OF, "prod/xmpp:calls/xmpp").await;
    assert_eq!(cluster.replicas(), 0);
    assert_eq!(cluster.world.condition("Progressing").1, "RestoredCopy");

    cluster.approve();
    requests(&mut cluster.world, &json!({})).await;
    assert_eq!(cluster.replicas(), 1);
    assert!(cluster.template().to_string().contains("--isolated"));
}

#[tokio::test]
async fn no_cluster_is_created_with_such_members() {
    let mut world = World::new();
    requests(&mut world, &json!({ "image": V0_7.image })).await;
    assert_eq!(world.condition("Reconciled").1, "ImageTooOld");
    assert!(world.server.get("statefulsets", "xmpp").is_null());
}
