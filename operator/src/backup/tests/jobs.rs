//! Jobs that run long or cannot start, and the Job that restores into PostgreSQL.

use super::*;
use crate::backup::stuck::{Remedy, remedy};

fn patch(job: &Object, found: &BackupJobs, now: Timestamp) -> Option<Value> {
    match remedy(&backed_up(), job, found, now)? {
        Remedy::Patch(patch) => Some(patch),
        Remedy::Delete => panic!("the Job must stay"),
    }
}

fn unstarted(job: &Object, pods: &[Pod], now: Timestamp) -> Option<Value> {
    let found = BackupJobs {
        pods: pods.to_vec(),
        ..BackupJobs::default()
    };
    patch(job, &found, now)
}

/// A Job of the nightly CronJob, without a pod.
fn started(name: &str, component: &str, at: &str) -> BackupJobs {
    let (mut job, cron_job) = (job(name, component, None), cron_job(&backed_up()));
    job.edit(|it| it["status"]["startTime"] = at.into());
    job.edit(|it| {
        it["metadata"]["annotations"] =
            cron_job.to_json()["spec"]["jobTemplate"]["metadata"]["annotations"].clone()
    });
    BackupJobs {
        jobs: vec![job],
        cron_jobs: vec![cron_job],
        ..BackupJobs::default()
    }
}

/// A Job whose pod was refused a moment ago.
fn refused(name: &str, component: &str) -> BackupJobs {
    let mut found = started(name, component, "2026-12-21T11:59:59Z");
    let event = SeenEvent {
        reason: "FailedCreate".to_owned(),
        note: "Error creating: pods \"a-x7k2p\" is forbidden: failed quota: team".to_owned(),
        at: now(),
    };
    found.events.insert(name.to_owned(), event);
    found
}

/// A running pod of the Job `a`, with a sidecar and the command in this state.
fn with_sidecar(state: &Value) -> Pod {
    let container = |name: &str, state: &Value| json!({ "name": name, "state": state });
    let containers = [
        container("proxy", &json!({ "running": {} })),
        container("xmpp", state),
    ];
    let pod = json!({
        "metadata": { "labels": { "batch.kubernetes.io/job-name": "a" } },
        "status": { "phase": "Running", "containerStatuses": containers },
    });
    serde_json::from_value(pod).expect("a pod")
}

#[test]
fn a_refused_pod_is_reported_at_once_and_its_job_gives_way_to_a_correction() {
    let (mut cluster, mut found) = (backed_up(), refused("a", BACKUP));
    let (_, verdict) = judged(&cluster, &found, &passphrase()).expect("asked for");
    assert_eq!(
        (verdict.holds, &*verdict.reason),
        (Some(false), "JobNotStarted")
    );
    assert!(
        verdict.message.contains("is refused: failed quota: team"),
        "{verdict:?}"
    );
    assert!(may_change(&found, None, now()));
    assert_eq!(patch(&found.jobs[0], &found, now()), None);

    let template = json!({ "resources": { "limits": { "cpu": "1" } } });
    cluster.spec.job_template = serde_json::from_value(template).expect("a template");
    found.cron_jobs = vec![cron_job(&cluster)];
    assert!(patch(&found.jobs[0], &found, now()).is_some());
}

#[test]
fn a_restore_whose_pod_is_refused_says_so() {
    let cluster = restored();
    let restore = cluster
        .spec
        .restore_from
        .as_ref()
        .expect("as in the example");
    let job = objects::restore(&cluster, restore, "c1").expect("valid");
    let (found, record) = (refused(job.name(), RESTORE), Record::New("c1".to_owned()));

    let progress = restoring::progress(&cluster, &found, &passphrase(), &record, now());
    assert!(matches!(progress, Some(Restoring::Failed(why)) if why.contains("failed quota")));
}

#[test]
fn a_job_that_a_sidecar_keeps_running_is_stopped_and_keeps_its_result() {
    for code in [0, 1] {
        let mut found = started("a", BACKUP, "2026-12-21T11:58:00Z");
        let exit = json!({ "exitCode": code, "finishedAt": "2026-12-21T11:59:00Z", "message": "its words" });
        found.pods = vec![with_sidecar(&json!({ "terminated": exit }))];
        let patch = patch(&found.jobs[0], &found, now()).expect("it is stopped");

        found.pods.clear();
        found.jobs[0] = job("a", BACKUP, Some(("Failed", "2026-12-21T12:00:00Z")));
        found.jobs[0]
            .edit(|it| it["metadata"]["annotations"] = patch["metadata"]["annotations"].clone());
        let (_, verdict) = judged(&backed_up(), &found, &passphrase()).expect("asked for");
        assert_eq!(verdict.holds, Some(code == 0));
        assert!(
            verdict.message.contains("its words; warning: "),
            "{verdict:?}"
        );
    }
}

#[test]
fn a_running_job_is_stopped_if_it_is_too_old_and_blocks_the_next_one() {
    for (start, now, is_stopped) in [
        ("20T03:00", "21T02:59", false),
        ("20T03:00", "21T03:00", true),
        ("21T02:00", "21T13:59", false),
    ] {
        let mut found = started("a", BACKUP, &format!("2026-12-{start}:00Z"));
        found.pods = vec![with_sidecar(&json!({ "running": {} }))];
        let now = format!("2026-12-{now}:00Z").parse().expect("a time");
        assert_eq!(
            patch(&found.jobs[0], &found, now).is_some(),
            is_stopped,
            "{now}"
        );
    }
}

#[test]
fn a_job_whose_pod_never_terminates_is_deleted() {
    for (since, expected) in [
        ("2026-12-21T11:59:00Z", None),
        ("2026-12-21T11:50:00Z", Some(Remedy::Delete)),
    ] {
        let job = job("a", BACKUP, Some(("FailureTarget", since)));
        assert_eq!(
            remedy(&backed_up(), &job, &BackupJobs::default(), now()),
            expected
        );
    }
}

#[test]
fn a_job_runs_without_a_deadline_and_fails_if_its_pod_cannot_start() {
    assert!(
        !cron_job(&backed_up())
            .to_json()
            .to_string()
            .contains("Deadline")
    );
    let mut job = job("a", BACKUP, None);
    job.edit(|it| it["status"]["startTime"] = "2026-12-19T03:00:00Z".into());
    let pod = |phase: &str, created: &str| -> Pod {
        let pod = json!({
            "metadata": { "labels": { "batch.kubernetes.io/job-name": "a" }, "creationTimestamp": created },
            "status": { "phase": phase, "conditions": [
                { "type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": "no volume" },
            ] },
        });
        serde_json::from_value(pod).expect("a pod")
    };
    let (old, new) = ("2026-12-19T03:00:00Z", "2026-12-21T11:30:00Z");
    assert_eq!(unstarted(&job, &[pod("Running", old)], now()), None);
    assert_eq!(
        unstarted(&job, &[pod("Failed", old), pod("Pending", new)], now()),
        None
    );
    assert!(
        unstarted(&job, &[], now()).is_some(),
        "no pod can be created"
    );
    let patch = unstarted(&job, &[pod("Pending", old)], now()).expect("it is ended");
    assert_eq!(patch["spec"]["activeDeadlineSeconds"], 1);

    job.edit(|it| it["metadata"]["annotations"] = patch["metadata"]["annotations"].clone());
    job.edit(|it| it["spec"] = patch["spec"].clone());
    assert_eq!(unstarted(&job, &[], now()), None);
    assert_eq!(
        history::failure_message(&job, &[], now()),
        "its pod did not start within an hour: Unschedulable: no volume"
    );
}

#[test]
fn a_cluster_with_postgresql_is_restored_into_that_database() {
    let mut cluster = restored();
    let chat = json!({ "postgresql": { "secretName": "db", "ca": { "configMapRef": { "name": "db-ca" } } } });
    cluster.spec.chat = serde_json::from_value(chat).expect("a spec");
    let job = objects::restore(
        &cluster,
        cluster
            .spec
            .restore_from
            .as_ref()
            .expect("as in the example"),
        "c1",
    )
    .expect("valid");
    let pod = &job.raw_pod_template()["spec"];
    let find = |list: &Value, key: &str, value: &str| {
        let mut all = list.as_array().expect("a list").iter();
        all.find(|it| it[key] == value).expect(value).clone()
    };
    let source = |variable| {
        let file = find(&pod["containers"][0]["env"], "name", variable);
        let directory = file["value"]
            .as_str()
            .and_then(|it| it.strip_suffix("/file"))
            .expect("a file");
        let mount = find(
            &pod["containers"][0]["volumeMounts"],
            "mountPath",
            directory,
        );
        find(
            &pod["volumes"],
            "name",
            mount["name"].as_str().expect("a name"),
        )
    };
    let url = source("XMPP_RESTORE_POSTGRESQL_URL_FILE");
    assert_eq!(
        (
            &url["secret"]["secretName"],
            &url["secret"]["items"][0]["key"]
        ),
        (&json!("db"), &json!("uri"))
    );
    assert_eq!(
        source("XMPP_RESTORE_POSTGRESQL_CA_FILE")["configMap"]["name"],
        "db-ca"
    );
    let progress = restoring::progress(
        &cluster,
        &BackupJobs::default(),
        &passphrase(),
        &Record::New("c1".to_owned()),
        now(),
    );
    assert!(
        matches!(progress, Some(Restoring::Failed(why)) if why.starts_with("spec.chat.postgresql.secretName: Secret db"))
    );
}
