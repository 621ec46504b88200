//! Records the results that `xmpp backup` reports. Every member keeps the newest record, so the
//! others still warn if the host that ran the backups is lost.

use xmpp_base::system;
use xmpp_node_api::status::BackupResults;
use xmpp_node_api::time::Timestamp;

use crate::node::Node;

impl Node {
    /// Handles the request `report_backup`.
    pub(crate) fn report_backup(
        &self,
        stored: bool,
        scheduled: bool,
        max_age_seconds: Option<u32>,
    ) {
        // The previous report may have gone to another member a few seconds ago.
        self.adopt_backup_results();

        let results = &mut self.capacities.known.lock().history.backups;
        *results = Some(updated(
            *results,
            stored,
            scheduled,
            max_age_seconds,
            system::now(),
        ));
    }

    /// Takes the record of another member, if it is newer.
    pub(super) fn adopt_backup_results(&self) {
        let members = self.consensus.members().into_iter();
        let newest = members
            .filter_map(|(id, _)| self.consensus.health(id)?.backups)
            .max();

        let results = &mut self.capacities.known.lock().history.backups;
        *results = newest.max(*results);
    }
}

fn updated(
    before: Option<BackupResults>,
    stored: bool,
    scheduled: bool,
    max_age_seconds: Option<u32>,
    now: Timestamp,
) -> BackupResults {
    // The new record must win even if the previous one came from a clock that is ahead.
    let after_last = before.map(|it| Timestamp::from_unix_ms(it.reported.unix_ms() + 1));
    let max_age_seconds = max_age_seconds.or_else(|| before?.max_age_seconds);

    BackupResults {
        reported: after_last.unwrap_or(now).max(now),
        first_reported: before.map_or(now, |it| it.first_reported),
        last_success: stored.then_some(now).or_else(|| before?.last_success),
        failed: !stored && (scheduled || before.is_some_and(|it| it.failed)),
        max_age_seconds: max_age_seconds
            .or_else(|| scheduled.then_some(BackupResults::DEFAULT_MAX_AGE_SECONDS)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_success_moves_the_deadline_and_the_maximum_age_is_kept() {
        let hour = |number: u64| Timestamp::from_unix_ms(number * 3_600_000);
        assert_eq!(updated(None, true, false, None, hour(1)).deadline(), None);

        let mut results = None;
        for (now, stored, max_age, deadline) in [
            (1, false, None, Some(37)),
            (25, false, None, Some(37)),
            (49, true, None, Some(85)),
            (50, true, Some(7200), Some(52)),
            (40, true, None, Some(42)),
            (60, false, None, Some(42)),
            (61, true, Some(0), None),
            (62, true, None, None),
        ] {
            let new = updated(results, stored, true, max_age, hour(now));
            assert_eq!(
                (new.deadline(), new.failed),
                (deadline.map(hour), !stored),
                "{now}"
            );
            assert!(Some(new) > results, "{now}");
            results = Some(new);
        }
    }
}
