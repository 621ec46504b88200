//! A cluster with data goes back to a backup only after a confirmation, a check and a last backup.

use super::domains::{secret, set_fields, started};
use super::member::Member;
use super::*;
use crate::model::names::{GO_BACK, SERVING};

const CHOSEN: &str = "xmpp-20261220T030000Z-0123456789abcdef.backup";
const SAVED: &str = "xmpp-20261221T120000Z-0123456789abcdef.backup";
const CLAIMS: &str = "persistentvolumeclaims";

struct Story {
    world: World,
    member: Member,
    /// The value of the annotation that the condition has offered.
    consent: String,
}

/// Scheduled backups resume only with a ready pod.
fn run_ready_pod(world: &World, ip: &str) {
    world.server.run_pod("xmpp", "xmpp-0", ip);
    let mut pod = world.server.get("pods", "xmpp-0");
    pod["status"]["conditions"] = json!([{ "type": "Ready", "status": "True" }]);
    world.server.put("pods", "xmpp-0", pod);
}

impl Story {
    async fn new(ip: &str) -> Self {
        let (mut world, member) = started(ip).await;
        run_ready_pod(&world, ip);
        for name in ["key", "old-key"] {
            secret(&world, name, &["secret"]);
        }
        let set = world.server.get("statefulsets", "xmpp");
        let mut claim = set["spec"]["volumeClaimTemplates"][0].clone();
        claim["metadata"]["labels"] = json!({});
        world.server.put(CLAIMS, "data-xmpp-0", claim);
        world.server.bind_claims();

        let volume = json!({ "claimName": "backups" });
        let fields = json!({
            "backup": { "schedule": "@daily", "keep": 1, "volume": volume, "passphraseRef": { "name": "key" } },
            "restoreFrom": { "volume": volume, "passphraseRef": { "name": "old-key" } },
        });
        set_fields(&mut world, &fields);
        world.reconcile().await;

        let (_, reason, message) = world.condition("Restored");
        assert_eq!(reason, "HasData");
        let (_, value) = message.rsplit_once('=').expect("a command");
        let consent = value.trim_end_matches('`').replace("BACKUP", CHOSEN);
        Self {
            world,
            member,
            consent,
        }
    }

    async fn settle(&mut self) {
        for _ in 0..4 {
            self.world.reconcile().await;
        }
    }

    async fn annotate(&mut self, value: Option<String>) {
        let mut resource = self.world.server.get("xmppclusters", "xmpp");
        let all = resource["metadata"]["annotations"]
            .as_object_mut()
            .expect("a map");
        all.remove(GO_BACK);
        all.extend(value.map(|it| (GO_BACK.to_owned(), json!(it))));
        self.world.server.put("xmppclusters", "xmpp", resource);
        self.settle().await;
    }

    async fn confirm(&mut self) {
        self.annotate(Some(self.consent.clone())).await;
    }

    fn job(&self, task: &str) -> Option<Value> {
        let mut all = self.world.server.all().into_iter();
        Some(
            all.find(|it| it.0.starts_with(&format!("jobs xmpp-{task}")))?
                .1,
        )
    }

    async fn end(&mut self, task: &str, result: &str) {
        let mut job = self.job(task).expect(task);
        let name = job["metadata"]["name"].as_str().expect("a name").to_owned();
        let ended =
            json!({ "type": result, "status": "True", "lastTransitionTime": Timestamp::now() });
        job["status"] = json!({ "conditions": [ended] });
        job["metadata"]["annotations"]["xmppcluster.dev/result"] =
            format!("/backups/{SAVED}, new").into();
        self.world.server.put("jobs", &name, job);
        self.settle().await;
    }

    async fn delete(&mut self, task: &str) {
        let job = self.job(task).expect(task);
        let name = job["metadata"]["name"].as_str().expect("a name");
        self.world.server.remove("jobs", name);
        self.settle().await;
    }

    /// Lets the time for the backlog of streams pass.
    async fn await_streams(&mut self) {
        assert!(self.member.state().draining && self.job("save").is_none());
        let mut record = self.world.server.get("configmaps", "xmpp-cluster");
        record["data"]["goingBack"] = r#"{"closed":"2020-01-01T00:00:00Z"}"#.into();
        self.world.server.put("configmaps", "xmpp-cluster", record);
        self.settle().await;
    }

    async fn begin_last_backup(&mut self) {
        self.confirm().await;
        assert_eq!(self.schedule(), (false, false));
        self.assert_serves("GoingBack");
        self.end("check", "Complete").await;
        self.await_streams().await;
    }

    /// Whether scheduled backups run, and whether they delete old ones.
    fn schedule(&self) -> (bool, bool) {
        let spec = &self.world.server.get("cronjobs", "xmpp-backup")["spec"];
        (spec["suspend"] != true, spec.to_string().contains("--keep"))
    }

    fn is_in_services(&self) -> bool {
        self.world.server.get("pods", "xmpp-0")["metadata"]["labels"][SERVING] == "true"
    }

    fn set(&self) -> Value {
        self.world.server.get("statefulsets", "xmpp")["spec"].clone()
    }

    fn id(&self) -> Option<String> {
        let record = self.world.server.get("configmaps", "xmpp-cluster");
        record["data"]["clusterId"].as_str().map(str::to_owned)
    }

    #[track_caller]
    fn assert_serves(&self, reason: &str) {
        let restored = self.world.condition("Restored");
        assert_eq!(restored.1, reason, "{restored:?}");
        assert!(!self.member.state().draining);
        assert_eq!(self.set()["replicas"], 1);
    }
}

#[tokio::test]
async fn a_cluster_goes_back_once_even_if_the_manifest_is_reverted_midway() {
    let ip = "127.88.41.1";
    let mut story = Story::new(ip).await;
    let (before, template) = (story.id(), story.set()["template"].clone());
    story.world.image = "xmpp-node:0.9.0";
    story.begin_last_backup().await;
    assert!(
        !story
            .job("save")
            .expect("a Job")
            .to_string()
            .contains("--keep")
    );

    // The member has restarted, so that backup may lack stanzas.
    story.member.state().draining = false;
    story.end("save", "Complete").await;
    story.await_streams().await;
    assert_eq!(story.set()["replicas"], 1);
    story.end("save", "Complete").await;
    assert_eq!(story.set()["replicas"], 0);

    let restore = story.world.resource.spec.restore_from.take();
    story.annotate(None).await;
    assert!(story.world.server.get(CLAIMS, "data-xmpp-0").is_object());
    story.world.server.remove("pods", "xmpp-0");
    story.settle().await;
    assert!(story.world.server.get(CLAIMS, "data-xmpp-0").is_null());
    assert_ne!(story.id(), before);
    assert_eq!(story.set()["template"], template, "no update was approved");
    assert_eq!(story.world.condition("Degraded").0, "False");

    story.member.state().cluster_id = None;
    story.member.state().draining = false;
    story.member.state().holds_logins = Some(true);
    run_ready_pod(&story.world, ip);
    story.settle().await;
    assert!(
        story
            .job("restore")
            .expect("a Job")
            .to_string()
            .contains(CHOSEN)
    );
    assert_eq!(story.schedule(), (false, false));

    // An edited source counts only after a failure, and never isolates the cluster.
    let mut edited = json!(restore);
    edited["volume"]["claimName"] = "mirror".into();
    edited["isolated"] = true.into();
    set_fields(&mut story.world, &json!({ "restoreFrom": edited }));
    let uses_mirror = |it: &Story| json!(it.job("restore")).to_string().contains("mirror");
    story.confirm().await;
    assert!(!uses_mirror(&story));
    story.end("restore", "Failed").await;
    story.settle().await;
    assert!(uses_mirror(&story));
    assert_eq!(story.set()["template"], template);

    story.world.resource.spec.restore_from = restore;
    story.member.state().cluster_id = story.id();
    story.settle().await;
    assert!(story.world.condition("Restored").2.contains("=BACKUP:"));
    story.end("restore", "Complete").await;
    story.confirm().await;
    story.member.state().holds_logins = Some(false);
    story.settle().await;
    story.assert_serves("Restored");
    let message = story.world.condition("Restored").2;
    assert_eq!(
        message
            .matches(&format!("is in the backup {SAVED}"))
            .count(),
        1
    );

    assert!(story.is_in_services());

    // The new id gets one backup at once.
    story.delete("backup").await;
    assert_eq!((story.job(""), story.schedule()), (None, (true, true)));
    assert_eq!(story.world.reconcile().await.0, [""; 0]);
}

#[tokio::test]
async fn a_failure_or_a_withdrawal_lets_the_members_serve() {
    let mut story = Story::new("127.88.41.2").await;
    story.confirm().await;
    story.end("check", "Failed").await;
    story.assert_serves("CannotGoBack");
    assert_eq!(story.schedule(), (true, false));
    story.annotate(None).await;

    story.begin_last_backup().await;
    story.end("save", "Failed").await;
    story.assert_serves("CannotGoBack");
    assert_eq!(story.world.reconcile().await.0, [""; 0]);
    story.annotate(None).await;

    story.begin_last_backup().await;
    story.world.resource.spec.paused = true;
    story.end("save", "Complete").await;
    story.assert_serves("GoingBack");

    // The completed backup lacks what the members have accepted during the pause.
    story.world.resource.spec.paused = false;
    story.settle().await;
    story.await_streams().await;
    story.annotate(None).await;
    story.assert_serves("HasData");
    assert_eq!((story.job(""), story.schedule()), (None, (true, true)));
}

#[tokio::test]
async fn a_refused_last_backup_closes_the_streams_only_once() {
    let mut story = Story::new("127.88.41.6").await;
    story.confirm().await;
    story.end("check", "Complete").await;
    story.world.server.refuse("jobs");
    story.await_streams().await;
    story.assert_serves("CannotGoBack");
    let message = story.world.condition("Restored").2;
    assert!(message.contains("denied by a policy") && message.contains("delete job xmpp-check"));
    assert_eq!(story.world.reconcile().await.0, [""; 0]);

    story.world.server.refuse("nothing");
    story.delete("check").await;
    story.begin_last_backup().await;
    assert!(story.job("save").is_some());
}

#[tokio::test]
async fn a_drained_member_is_not_taken_for_a_crashing_one() {
    let mut story = Story::new("127.88.41.7").await;
    let mut pod = story.world.server.get("pods", "xmpp-0");
    let container = &mut pod["status"]["containerStatuses"][0];
    container["ready"] = false.into();
    container["lastState"] =
        json!({ "terminated": { "exitCode": 1, "finishedAt": Timestamp::now() } });
    story.world.server.put("pods", "xmpp-0", pod);
    let crashes = |it: &Story| {
        let resource = it.world.server.get("xmppclusters", "xmpp");
        resource.to_string().contains("CrashLoopBackOff")
    };

    story.settle().await;
    assert!(crashes(&story));
    story.begin_last_backup().await;
    assert!(!crashes(&story));
}

#[tokio::test]
async fn nothing_begins_without_all_that_it_needs() {
    let mut story = Story::new("127.88.41.3").await;
    let (resource, consent) = (story.world.resource.clone(), story.consent.clone());
    let with = |key: &str, value: Value| {
        let mut restore = json!(resource.spec.restore_from);
        restore[key] = value;
        json!({ "restoreFrom": restore })
    };

    for (value, fields, words) in [
        (CHOSEN, json!({}), "is ignored"),
        (&format!("../{consent}"), json!({}), "must be a name"),
        (&consent, json!({ "backup": null }), "set spec.backup"),
        (
            &consent,
            json!({ "restoreFrom": null }),
            "spec.restoreFrom is missing",
        ),
        (&consent, with("name", json!(SAVED)), "name the same backup"),
        (&consent, with("isolated", json!(true)), "cannot isolate"),
        (
            &consent,
            with("passphraseRef", json!({ "name": "typo" })),
            "Secret typo",
        ),
        (&consent, json!({ "hibernated": true }), "spec.hibernated"),
    ] {
        story.world.resource = resource.clone();
        set_fields(&mut story.world, &fields);
        story.annotate(Some(value.to_owned())).await;
        let message = story.world.condition("Restored").2;
        assert!(
            message.contains(words) && story.job("").is_none(),
            "{message}"
        );
    }

    // A copy has the same cluster id and the same annotation.
    story.world.resource = resource;
    story.world.resource.metadata.uid = Some("copy".to_owned());
    story.confirm().await;
    story.assert_serves("HasData");
}

#[tokio::test]
async fn a_backup_that_may_be_of_another_running_cluster_is_refused() {
    let mut story = Story::new("127.88.41.5").await;
    let other = json!({
        "metadata": { "namespace": "prod", "labels": {} },
        "spec": { "domain": story.world.resource.spec.domain },
        "status": { "clusterId": "0123456789abcdef" },
    });
    story.world.server.put("prod/xmppclusters", "chat", other);
    story.world.reconciler.namespaces = vec![Some("prod".to_owned())];

    for (name, words) in [(CHOSEN, "prod/chat"), ("monday.backup", "original name")] {
        let consent = story.consent.replace(CHOSEN, name);
        story.annotate(Some(consent)).await;
        story.assert_serves("CannotGoBack");
        assert!(story.world.condition("Restored").2.contains(words));
    }
}

#[tokio::test]
async fn postgresql_is_emptied_only_after_the_members_have_stopped() {
    let ip = "127.88.41.4";
    let mut story = Story::new(ip).await;
    secret(&story.world, "db", &["uri"]);
    set_fields(
        &mut story.world,
        &json!({ "chat": { "postgresql": { "secretName": "db" } } }),
    );
    story.settle().await;
    // Chat has larger volumes, so the StatefulSet is a new one.
    run_ready_pod(&story.world, ip);
    let before = story.id();
    story.begin_last_backup().await;
    story.end("save", "Complete").await;
    assert_eq!(story.job("clear"), None);

    story.world.server.remove("pods", "xmpp-0");
    story.settle().await;
    story.end("clear", "Failed").await;
    assert_eq!(story.world.condition("Restored").1, "CannotGoBack");
    assert_eq!(story.id(), before);
    story.end("clear", "Complete").await;
    assert_ne!(story.id(), before);
}

#[tokio::test]
async fn members_that_are_too_old_do_not_go_back() {
    let mut story = Story::new("127.88.111.20").await;
    story.member.state().release = Some("0.6.0");
    story.confirm().await;

    story.assert_serves("CannotGoBack");
    assert!(
        story
            .world
            .condition("Restored")
            .2
            .contains("release 0.6.0")
    );
}
