//! Backups that fail, or stop without a failed Job, and the result of a verification.

use super::*;

#[test]
fn the_last_backup_is_reported_with_the_words_of_its_failure() {
    let cluster = backed_up();
    let good = job("a", BACKUP, Some(("Complete", "2026-12-20T03:00:09Z")));
    let bad = job("b", BACKUP, Some(("Failed", "2026-12-21T03:04:00Z")));
    let other = job("r", RESTORE, Some(("Failed", "2026-12-21T09:00:00Z")));
    let said = "writing the backup: 1.0 MiB (1 s)\nError: https://s3.example.test: there is no bucket b\nFix: create it\n";
    let table: [(&[&Object], Option<bool>, &str, &str); 4] = [
        (&[&other], None, "NotYet", "no backup yet"),
        (
            &[&good],
            Some(true),
            "BackedUp",
            "finished at 2026-12-20T03:00:09Z: /b/x; warning: w",
        ),
        (
            &[&bad, &good],
            Some(false),
            "BackupFailed",
            "no bucket b Fix: create it; the last successful",
        ),
        (
            &[&bad],
            Some(false),
            "BackupFailed",
            "failed: Error: https://s3.example.test: there is no bucket b Fix: create it; there is no backup yet",
        ),
    ];
    for (jobs, holds, reason, message) in table {
        let found = BackupJobs {
            jobs: jobs.iter().map(|job| (*job).clone()).collect(),
            pods: vec![ended("a", "/b/x; warning: w\n"), ended("b", said)],
            ..BackupJobs::default()
        };
        let (status, told) = judged(&cluster, &found, &passphrase()).expect("it is asked for");
        assert_eq!((told.holds, &*told.reason), (holds, reason));
        assert!(told.message.contains(message), "{}", told.message);
        let result = status.last_result.as_deref();
        assert_eq!(result == Some("Failed"), holds == Some(false));
    }
    let none = BackupJobs::default();
    let (_, told) = judged(&cluster, &none, &Secrets::default()).expect("asked for");
    assert_eq!(told.reason, "SecretMissing");
    let message = "spec.backup.passphraseRef: Secret backup-passphrase does not exist: create it";
    assert_eq!(told.message, message);
    assert!(judged(&restored(), &none, &passphrase()).is_none());
}

#[test]
fn an_earlier_success_does_not_hide_that_backups_have_stopped() {
    for (created, success, hibernated, reason) in [
        ("01", Some("20"), false, "BackedUp"),
        ("01", Some("19"), false, "BackupOverdue"),
        ("21", Some("19"), false, "BackupOverdue"),
        ("01", Some("19"), true, "BackedUp"),
        ("20", None, false, "NotYet"),
        ("19", None, false, "BackupOverdue"),
    ] {
        let day = |day: &str| format!("2026-12-{day}T03:01:00Z");
        let mut cluster = backed_up();
        cluster.spec.hibernated = hibernated;
        let mut found = BackupJobs {
            cron_jobs: vec![cron_job(&cluster)],
            ..BackupJobs::default()
        };
        found.cron_jobs[0].edit(|it| it["metadata"]["creationTimestamp"] = day(created).into());
        let before = BackupStatus {
            last_success_time: success.map(day),
            ..BackupStatus::default()
        };

        let (status, verdicts) = conclude(
            &cluster,
            &found,
            &passphrase(),
            &Refusals::default(),
            Some(&before),
            now(),
        )
        .expect("asked for");
        assert_eq!(verdicts[0].reason, reason, "{created} {success:?}");
        assert_eq!(verdicts[0].holds == Some(false), reason == "BackupOverdue");
        assert_eq!(status.deadline.is_none(), hibernated);
    }
}

#[test]
fn a_later_backup_does_not_hide_a_failed_verification() {
    let mut cluster = backed_up();
    let backup = cluster.spec.backup.as_mut().expect("as in the example");
    backup.verify = serde_json::from_value(json!({ "schedule": "@weekly" })).expect("a schedule");
    let found = BackupJobs {
        jobs: vec![
            job("v", VERIFY, Some(("Failed", "2026-12-20T00:01:00Z"))),
            job("b", BACKUP, Some(("Complete", "2026-12-21T03:01:00Z"))),
        ],
        pods: vec![ended("v", "a.backup is damaged")],
        ..BackupJobs::default()
    };

    let (_, verdicts) = conclude(
        &cluster,
        &found,
        &passphrase(),
        &Refusals::default(),
        None,
        now(),
    )
    .expect("asked for");
    let reasons: Vec<_> = verdicts.iter().map(|it| (it.kind, &*it.reason)).collect();
    assert_eq!(
        reasons,
        [
            ("BackupsReady", "BackedUp"),
            ("BackupsVerified", "VerificationFailed")
        ]
    );
    assert!(verdicts[1].message.contains("a.backup is damaged"));
}
