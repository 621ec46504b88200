//! Jobs that run long or cannot start, and the Job that restores into PostgreSQL.

use super::*;

#[test]
fn a_job_runs_without_a_deadline_and_fails_only_if_its_pod_cannot_start() {
    assert!(
        !objects::schedule(&backed_up())
            .expect("a schedule")
            .to_string()
            .contains("Deadline")
    );
    let mut job = job("a", BACKUP, None);
    job.0["status"]["startTime"] = "2026-12-19T03:00:00Z".into();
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

    job.0["metadata"]["annotations"] = patch["metadata"]["annotations"].clone();
    job.0["spec"] = patch["spec"].clone();
    assert_eq!(unstarted(&job, &[], now()), None);
    assert_eq!(
        history::words(&job, &[], now()),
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
    );
    let pod = &job["spec"]["template"]["spec"];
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
