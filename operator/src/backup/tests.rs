//! Backups in each state of their Jobs, a restoration from begin to end, and a recovery with and
//! without consent.

mod conditions;
mod jobs;
mod template;

use std::path::PathBuf;

use jiff::Timestamp;
use serde_json::{Value, json};
use xmpp_node_api::admin::{Place, Survivors};

use super::objects::{BACKUP, RESTORE, VERIFY};
use super::recovery::{lost, surviving};
use super::*;
use crate::build::tests::cluster;
use crate::crd::XmppCluster;
use crate::crd::status::BackupStatus;
use crate::members::view::{Pod as Member, View};
use crate::model::names::RECOVER;
use crate::model::{Plan, Record, Restoring, Step, Verdict, Waiting};
use crate::plan::plan;
use crate::plan::tests::{names, node, pod};

fn now() -> Timestamp {
    "2026-12-21T12:00:00Z".parse().expect("a time")
}

/// The cluster of `backup.yaml` or `restore.yaml`.
fn example(text: &str) -> Cluster {
    let resource: XmppCluster = serde_saphyr::from_str(text).expect("an example");
    Cluster {
        spec: resource.spec,
        ..cluster("small")
    }
}

fn backed_up() -> Cluster {
    example(include_str!("../../../deploy/examples/backup.yaml"))
}

fn restored() -> Cluster {
    example(include_str!("../../../deploy/examples/restore.yaml"))
}

fn passphrase() -> Secrets {
    let data = [("secret".to_owned(), b"correct horse".to_vec())].into();
    Secrets {
        given: [("backup-passphrase".to_owned(), Some(data))].into(),
        ..Secrets::default()
    }
}

/// The CronJob that makes backups.
fn cron_job(cluster: &Cluster) -> Object {
    let backup = cluster.spec.backup.as_ref().expect("it is asked for");
    objects::schedule(cluster, backup).expect("valid")
}

/// The status, and the condition `BackupsReady`.
fn judged(
    cluster: &Cluster,
    found: &BackupJobs,
    secrets: &Secrets,
) -> Option<(BackupStatus, Verdict)> {
    let (status, mut verdicts) =
        conclude(cluster, found, secrets, &Refusals::default(), None, now())?;
    Some((status, verdicts.remove(0)))
}

/// A Job of that component; `end` is its condition and the time of that.
fn job(name: &str, component: &str, end: Option<(&str, &str)>) -> Object {
    let conditions: Vec<Value> = end
        .map(|(kind, at)| json!({ "type": kind, "status": "True", "lastTransitionTime": at }))
        .into_iter()
        .collect();
    Object::of_kind(
        "Job",
        json!({
            "metadata": { "name": name, "labels": { "app.kubernetes.io/component": component } },
            "status": { "conditions": conditions },
        }),
    )
}

/// A pod of a Job that has ended with these words.
fn ended(job: &str, words: &str) -> Pod {
    let pod = json!({
        "metadata": { "labels": { "batch.kubernetes.io/job-name": job } },
        "status": { "containerStatuses": [{
            "name": "xmpp", "image": "", "imageID": "", "ready": false, "restartCount": 0,
            "state": { "terminated": { "exitCode": 1, "message": words } },
        }] },
    });
    serde_json::from_value(pod).expect("a pod")
}

#[test]
fn jobs_are_as_they_were_approved_and_meet_the_restricted_profile() {
    let mut text = String::new();
    for cluster in [cluster("full"), backed_up(), restored()] {
        let restore = cluster.spec.restore_from.as_ref();
        let restore =
            restore.map(|restore| objects::restore(&cluster, restore, "c1").expect("valid"));
        let made = [
            cluster.spec.backup.as_ref().map(|_| cron_job(&cluster)),
            cluster.spec.backup.as_ref().and_then(|it| {
                objects::verification(&cluster, it, &it.verify.as_ref()?.schedule, "c1").ok()
            }),
            objects::claim(&cluster),
            restore,
        ];
        for object in made.iter().flatten().map(Object::to_json) {
            text += "---\n";
            text += &serde_saphyr::to_string(&object).expect("plain data");
            let pod = match &object["spec"]["jobTemplate"] {
                Value::Null => &object["spec"]["template"],
                job => &job["spec"]["template"],
            };
            if pod.is_object() {
                // The Services and the PodDisruptionBudget of the members must not select it.
                assert_ne!(
                    pod["metadata"]["labels"]["app.kubernetes.io/name"],
                    "xmpp-node"
                );
                assert_eq!(pod["spec"]["securityContext"]["runAsNonRoot"], true);
                let container = &pod["spec"]["containers"][0]["securityContext"];
                assert_eq!(container["capabilities"]["drop"], json!(["ALL"]));
            }
        }
    }
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("src/backup/golden.yaml");
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(&path, &text).expect("the source is ours");
    }
    let approved = std::fs::read_to_string(&path).expect("approved once");
    assert_eq!(
        text, approved,
        "UPDATE_GOLDEN=1 writes it anew; then read the difference"
    );
}

#[test]
fn jobs_add_the_trusted_ca_to_the_public_ones() {
    let mut cluster = backed_up();
    let named = json!({ "configMapRef": { "name": "company" } });
    cluster.spec.trusted_ca = serde_json::from_value(named).expect("a CA");

    let job = cron_job(&cluster).to_json().to_string();
    for part in ["company", "/etc/xmpp/trusted-ca/file", "/etc/ssl/certs"] {
        assert!(job.contains(&format!("\"{part}\"")), "{part}: {job}");
    }
}

#[test]
fn jobs_get_no_fixed_user_on_a_platform_that_assigns_users() {
    for assigns in [false, true] {
        let mut cluster = backed_up();
        cluster.settings.assigns_users = assigns;
        let made = cron_job(&cluster).to_json().to_string();
        for id in ["\"runAsUser\"", "\"runAsGroup\"", "\"fsGroup\""] {
            assert_eq!(made.contains(id), !assigns, "{id}");
        }
    }
}

/// An empty first member of a cluster that was never started.
fn fresh() -> View {
    let first = Member {
        node: Some(node("xmpp-0", 100, false, false, &[])),
        ..pod(0)
    };
    View {
        desired: 1,
        replicas: 1,
        record: Record::New("c1".to_owned()),
        pods: vec![first],
        ..View::default()
    }
}

#[test]
fn a_new_cluster_waits_for_its_backup_and_never_begins_empty() {
    let cluster = restored();
    let restore = cluster
        .spec
        .restore_from
        .as_ref()
        .expect("as in the example");
    let name = objects::restore(&cluster, restore, "c1")
        .expect("valid")
        .to_json()["metadata"]["name"]
        .clone();
    let name = name.as_str().expect("a name");
    let of = |jobs: Vec<Object>, secrets: &Secrets, record: Record| {
        let pods = vec![ended(name, "Error: this is no backup\nFix: take another\n")];
        let found = BackupJobs {
            jobs,
            pods,
            ..BackupJobs::default()
        };
        let mut view = fresh();
        view.restoring = restoring::progress(&cluster, &found, secrets, &record, now());
        view.record = record;
        plan(&names(), &view)
    };
    let new = || Record::New("c1".to_owned());
    let none = of(Vec::new(), &Secrets::default(), new());
    assert_eq!(none.step, Step::Wait(Waiting::RestoreFailed));
    assert!(
        none.why.contains("restoreFrom.passphraseRef"),
        "{}",
        none.why
    );
    let due = of(Vec::new(), &passphrase(), new()).step;
    assert_eq!(
        due,
        Step::Restore {
            pod: "xmpp-0".to_owned()
        }
    );
    let runs = of(vec![job(name, RESTORE, None)], &passphrase(), new()).step;
    assert_eq!(runs, Step::Wait(Waiting::Restore));
    let failed = job(name, RESTORE, Some(("Failed", "2026-12-21T11:00:00Z")));
    let failed = of(vec![failed], &passphrase(), new());
    assert_eq!(failed.step, Step::Wait(Waiting::RestoreFailed));
    assert!(
        failed.why.contains("this is no backup Fix: take another"),
        "{}",
        failed.why
    );
}

fn plan_of(step: Step) -> Plan {
    Plan {
        replicas: 3,
        step,
        why: "the reason".to_owned().into(),
    }
}

#[test]
fn a_cluster_with_data_is_never_restored_and_says_so() {
    let cluster = restored();
    let started = Record::Started("c1".to_owned());
    let none = BackupJobs::default();
    assert_eq!(
        restoring::progress(&cluster, &none, &passphrase(), &started, now()),
        None::<Restoring>
    );
    let told = |restored| {
        restoring::condition(&cluster, &started, restored, None, &plan_of(Step::Rest))
            .expect("it is asked for")
    };
    assert_eq!(
        (told(false).holds, &*told(false).reason),
        (Some(false), "HasData")
    );
    assert_eq!(
        (told(true).holds, &*told(true).reason),
        (Some(true), "Restored")
    );
    // Nobody needs the Job of another spec any more.
    let found = BackupJobs {
        jobs: vec![job("xmpp-restore-0", RESTORE, None), job("b", BACKUP, None)],
        ..BackupJobs::default()
    };
    let outdated = restoring::outdated(&cluster, &found, &started);
    assert_eq!(
        outdated.iter().map(|job| job.name()).collect::<Vec<_>>(),
        ["xmpp-restore-0"]
    );
}

#[test]
fn a_cluster_that_has_lost_all_volumes_waits_for_its_restore() {
    let (cluster, started) = (restored(), Record::Started("c1".to_owned()));
    for step in [Step::Wait(Waiting::Confirmation), Step::StartAnew] {
        let plan = plan_of(step);
        for was_restored in [false, true] {
            let told = restoring::condition(&cluster, &started, was_restored, None, &plan)
                .expect("it is asked for");
            assert_eq!(
                (told.holds, &*told.reason, &*told.message),
                (None, "Waiting", "the reason")
            );
        }
    }
}

#[test]
fn the_restored_backup_is_still_named_when_its_job_is_gone() {
    let (cluster, started) = (restored(), Record::Started("c1".to_owned()));
    let message = |found: &BackupJobs, before: Option<&str>| {
        let report = restoring::report(found, before);
        let plan = plan_of(Step::Rest);
        let told = restoring::condition(&cluster, &started, true, report.as_deref(), &plan);
        told.expect("it is asked for").message
    };
    let of = |end| BackupJobs {
        jobs: vec![job("r", RESTORE, end)],
        pods: vec![ended("r", "/backups/a.backup has 3 user(s)\n")],
        ..BackupJobs::default()
    };
    // The member reports its cluster before the Job has ended.
    let early = message(&of(None), None);
    assert!(!early.contains("a.backup"), "{early}");
    let named = message(
        &of(Some(("Complete", "2026-12-21T11:00:00Z"))),
        Some(&early),
    );
    assert!(
        named.contains(": /backups/a.backup has 3 user(s);"),
        "{named}"
    );
    assert_eq!(message(&BackupJobs::default(), Some(&named)), named);
}

/// Members of which `replaced` have lost their volumes, and `silent` do not answer. None of them
/// leads.
fn remnant(count: i32, replaced: &[i32], silent: &[i32]) -> View {
    let peer = |n: i32| (names().pod(n), n as u64 + 1, true, false, false);
    let pods = (0..count).map(|n| {
        let peers: Vec<_> = (0..count).filter(|other| *other != n).map(peer).collect();
        let said = match replaced.contains(&n) {
            true => node(&names().pod(n), 100 + n as u64, false, false, &[]),
            false => node(&names().pod(n), n as u64 + 1, true, false, &peers),
        };
        Member {
            node: (!silent.contains(&n)).then_some(said),
            ..pod(n)
        }
    });
    View {
        desired: count,
        replicas: count,
        record: Record::Started("c1".to_owned()),
        pods: pods.collect(),
        ..View::default()
    }
}

#[test]
fn only_members_whose_volumes_are_gone_count_as_lost() {
    type Case = (
        i32,
        &'static [i32],
        &'static [i32],
        Option<&'static [&'static str]>,
    );
    let table: [Case; 7] = [
        (3, &[1, 2], &[], Some(&["xmpp-1", "xmpp-2"])),
        (3, &[1], &[2], None),
        (3, &[], &[1, 2], None),
        (3, &[1], &[], None),
        (3, &[0, 1, 2], &[], None),
        (5, &[0, 1, 3], &[2], Some(&["xmpp-0", "xmpp-1", "xmpp-3"])),
        (5, &[0, 1], &[2, 3], None),
    ];
    for (count, replaced, silent, expected) in table {
        let expected = expected.map(|names| names.iter().map(|name| (*name).to_owned()).collect());
        assert_eq!(
            lost(&remnant(count, replaced, silent)),
            expected,
            "{replaced:?} {silent:?}"
        );
    }
}

#[test]
fn a_recovery_needs_the_consent_that_its_condition_names() {
    let mut cluster = cluster("small");
    let survivors = |term| Survivors {
        store_lacks: 0,
        name: "xmpp-0".to_owned(),
        end: Place { term, index: 90 },
        led: false,
        lacks: 0,
        until: "2026-12-21T10:00:00Z".parse().ok(),
        others: Vec::new(),
    };
    let mut view = remnant(3, &[1, 2], &[]);
    let mut planned = |cluster: &Cluster, term| {
        let lost = lost(&view).expect("a majority is lost");
        view.surviving = Some(surviving(cluster, survivors(term), lost));
        plan(&names(), &view)
    };
    let asks = planned(&cluster, 7);
    assert_eq!(asks.step, Step::Wait(Waiting::Recovery));
    assert!(
        asks.why.contains("until 2026-Dec-21 10:00:00 UTC"),
        "{}",
        asks.why
    );
    let command = format!("{RECOVER}=xmpp-0.7`");
    assert!(asks.why.ends_with(&command), "{}", asks.why);

    let given = (RECOVER.to_owned(), "xmpp-0.7".to_owned());
    cluster.annotations.extend([given]);
    let pod = "xmpp-0".to_owned();
    assert_eq!(planned(&cluster, 7).step, Step::Recover { pod });
    // The consent to one recovery is no consent to the next one.
    assert_eq!(planned(&cluster, 9).step, Step::Wait(Waiting::Recovery));
}
