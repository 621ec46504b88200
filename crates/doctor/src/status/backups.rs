//! The finding about scheduled backups that fail or have stopped.

use xmpp_node_api::status::NodeStatus;
use xmpp_node_api::time::Timestamp;

use crate::code::Code;
use crate::finding::{Finding, Severity};
use crate::fix::Fix;

pub(super) fn finding(status: &NodeStatus, now: Timestamp) -> Option<Finding> {
    let results = status.backups?;
    let deadline = results.deadline()?;
    let (code, severity, what) = if now > deadline {
        let what = format!("a backup is overdue since {} UTC", deadline.shown());
        (Code::BackupOverdue, Severity::Fault, what)
    } else if results.failed {
        let what = "the last scheduled backup failed".to_owned();
        (Code::BackupFailed, Severity::Warning, what)
    } else {
        return None;
    };

    let last = match results.last_success {
        Some(time) => format!(
            "the last successful backup finished at {} UTC",
            time.shown()
        ),
        None => format!(
            "no backup has succeeded since {} UTC",
            results.first_reported.shown()
        ),
    };
    let fix = Fix::either(
        "check the cron job or timer that runs `xmpp backup`, and run its command to see the error",
        "read the log of the job that creates the backups, or set spec.backup of XmppCluster <cluster>",
    )
    .below(
        "for a less frequent schedule, add an option such as --max-age 8d to the backup command; \
         to end the monitoring, run it once with --max-age off",
    );

    let object = format!("cluster {}", status.cluster_id.as_deref()?);
    Some(
        Finding::new(code, severity, object, what)
            .with_evidence_line(last)
            .with_fix(fix),
    )
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::status::BackupResults;
    use xmpp_node_api::testing::sample;

    use super::*;

    #[test]
    fn backups_are_judged_by_the_age_of_the_last_success() {
        let second = |number: u64| Timestamp::from_unix_ms(1000 * number);
        for (failed, max_age, now, code) in [
            (false, 60, 160, None),
            (false, 60, 161, Some("backup_overdue")),
            (true, 60, 160, Some("backup_failed")),
            (true, 60, 161, Some("backup_overdue")),
            (true, 0, 161, None),
        ] {
            let mut status = sample(1);
            status.backups = Some(BackupResults {
                reported: second(150),
                first_reported: second(1),
                last_success: Some(second(100)),
                failed,
                max_age_seconds: Some(max_age),
            });
            let found = finding(&status, second(now));
            assert_eq!(
                found.as_ref().map(|it| &*it.code),
                code,
                "{failed} {max_age} {now}"
            );
        }
    }
}
