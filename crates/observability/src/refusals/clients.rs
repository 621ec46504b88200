//! Why clients were kept out, for the log, the status and the doctor.
//!
//! There is one record for each cause. The log gets a line for the first refusal of a record, and
//! then at most one in each [`MIN_LINE_INTERVAL_MS`], which counts those that were left out. So a
//! flood for one cause never hides another cause.

use std::collections::BTreeMap;

use xmpp_node_api::status::{ClientRefusal, ClientRefusalCause};
use xmpp_node_api::time::Timestamp;

use xmpp_base::runtime::admission::Source;

/// The least time between two lines for one cause, in milliseconds.
const MIN_LINE_INTERVAL_MS: u64 = 10_000;

/// See the module documentation.
#[derive(Debug, Default)]
pub(super) struct ClientRefusals {
    records: BTreeMap<ClientRefusalCause, Record>,
}

#[derive(Debug)]
struct Record {
    refusal: ClientRefusal,
    /// When the log got its last line, and the count at that time.
    told: Option<(u64, u64)>,
}

impl ClientRefusals {
    /// Counts a refusal. If the log shall have a line, returns how many were left out since the
    /// last one.
    pub(super) fn note(
        &mut self,
        cause: ClientRefusalCause,
        from: Source,
        detail: &str,
        now: Timestamp,
    ) -> Option<u64> {
        let old = self
            .records
            .remove(&cause)
            .filter(|it| is_recent(&it.refusal, now));
        let (since, count, logins, told) = old
            .map_or((now, 0, 0, None), |Record { refusal, told }| {
                (refusal.since, refusal.count, refusal.logins, told)
            });
        let tells = told.is_none_or(|(at, _)| now.unix_ms().abs_diff(at) >= MIN_LINE_INTERVAL_MS);
        let refusal = ClientRefusal {
            cause,
            detail: detail.to_owned(),
            from: from.to_string(),
            since,
            at: now,
            count: count + 1,
            logins,
        };
        let untold = count - told.map_or(0, |(_, count)| count);
        let told = if tells {
            Some((now.unix_ms(), count + 1))
        } else {
            told
        };
        self.records.insert(cause, Record { refusal, told });
        tells.then_some(untold)
    }

    pub(super) fn logged_in(&mut self) {
        self.records
            .values_mut()
            .for_each(|it| it.refusal.logins += 1);
    }

    pub(super) fn recent(&self, now: Timestamp) -> Vec<ClientRefusal> {
        let all = self.records.values().map(|it| &it.refusal);
        all.filter(|it| is_recent(it, now)).cloned().collect()
    }
}

fn is_recent(refusal: &ClientRefusal, now: Timestamp) -> bool {
    now.unix_ms().abs_diff(refusal.at.unix_ms()) < ClientRefusal::RECENT_MS
}

#[cfg(test)]
mod tests {
    use super::*;
    use ClientRefusalCause::{Limit, Token};

    #[test]
    fn each_cause_has_its_own_rate_and_is_forgotten_after_a_while() {
        let mut refusals = ClientRefusals::default();
        let from = Source::from(std::net::IpAddr::from([192, 0, 2, 1]));
        let at = Timestamp::from_unix_ms;
        let mut note = |cause, ms| refusals.note(cause, from, "why", at(ms));
        let told = [
            note(Token, 0),
            note(Token, 1),
            note(Limit, 2),
            note(Token, 9_999),
            note(Token, 10_000),
        ];
        assert_eq!(told, [Some(0), None, Some(0), None, Some(2)]);
        refusals.logged_in();
        let left = refusals.recent(at(905_000));
        let left: Vec<_> = left
            .iter()
            .map(|it| (it.cause, it.count, it.logins))
            .collect();
        assert_eq!(left, [(Token, 4, 1)]);
        refusals.note(Token, from, "why", at(2_000_000));
        assert_eq!(refusals.recent(at(2_000_000))[0].count, 1);
    }
}
