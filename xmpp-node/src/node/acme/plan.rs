//! Decides what the leader does next for a name, and when. Times are Unix milliseconds.

use std::time::Duration;

use xmpp_core::backoff;
use xmpp_core::modules::acme::{Certificate, Failure, Record};

const SECOND: u64 = 1000;
const MINUTE: u64 = 60 * SECOND;
const HOUR: u64 = 60 * MINUTE;
pub(super) const DAY: u64 = 24 * HOUR;
/// The maximum length of a stored cause, in characters.
const MAX_CAUSE_CHARS: usize = 500;

/// What a plan depends on besides the record.
#[derive(Clone, Copy)]
pub(super) struct Situation<'a> {
    pub(super) generation: u64,
    pub(super) directory: &'a str,
    pub(super) is_wanted: bool,
    pub(super) now: u64,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// Store this record, which was adjusted to new settings or to whether the name is wanted.
    Store(Box<Record>),
    Remove,
    Order,
    /// Ask the CA when to renew (RFC 9773).
    Ask,
}

/// The step that is due, if any. A name without a record has the default one.
pub(super) fn step(record: &Record, situation: Situation<'_>) -> Option<Step> {
    let Situation {
        generation,
        directory,
        is_wanted,
        now,
    } = situation;
    let valid = record.certificate.as_ref().filter(|it| now < it.not_after);
    // The back-off of a name must outlast its removal, or switching it off and on would spend the
    // rate limit.
    if !is_wanted && valid.is_none() && record.retry_at <= now {
        return (record.version > 0).then_some(Step::Remove);
    }
    if record.generation != generation || record.is_wanted != is_wanted {
        return Some(Step::Store(Box::new(adjusted(record, situation))));
    }
    if !is_wanted {
        return None;
    }
    if record.is_ordering || next_attempt(record, directory) <= now {
        return Some(Step::Order);
    }
    let asks = valid.is_some_and(|it| it.directory == directory && it.ask_at <= now);
    asks.then_some(Step::Ask)
}

/// Storing the settings again ends each back-off, since the administrator may have removed its
/// cause.
fn adjusted(record: &Record, situation: Situation<'_>) -> Record {
    let mut new = record.clone();
    new.is_wanted = situation.is_wanted;
    if new.generation != situation.generation {
        new.generation = situation.generation;
        new.attempts = 0;
        new.retry_at = 0;
        new.failure = None;
        new.order = new
            .order
            .take()
            .filter(|it| it.directory == situation.directory);
        new.is_ordering &= new.order.is_some();
        if let Some(certificate) = &mut new.certificate {
            certificate.ask_at = 0;
        }
    }
    new
}

/// When the next order begins. A certificate from another directory is replaced at once.
pub(super) fn next_attempt(record: &Record, directory: &str) -> u64 {
    let current = record
        .certificate
        .as_ref()
        .filter(|it| it.directory == directory);
    current.map_or(0, renewal).max(record.retry_at)
}

/// After two thirds of the lifetime, or when the CA suggests, but with at least a tenth left.
fn renewal(certificate: &Certificate) -> u64 {
    let end = certificate.not_after;
    let lifetime = lifetime(certificate);
    let suggested = certificate.suggested.map(|it| it.min(end - lifetime / 10));
    suggested.unwrap_or(end - lifetime / 3)
}

const fn lifetime(certificate: &Certificate) -> u64 {
    certificate.not_after.saturating_sub(certificate.not_before)
}

/// Counts an attempt before it begins, so that it has its back-off even if the leader dies.
///
/// Let's Encrypt allows five failed validations for a name in an hour. The pauses of 2, 8, 32 and
/// 128 minutes make at most four.
pub(super) fn begin(record: &mut Record, now: u64) {
    let first = Duration::from_mins(2);
    let longest = Duration::from_hours(6);
    // Each attempt doubles the pause twice.
    let doublings = record.attempts.saturating_mul(2);
    let pause = backoff::delay(first, longest, doublings);

    record.attempts = record.attempts.saturating_add(1);
    record.retry_at = now + pause.as_secs() * SECOND;
}

/// Notes a failure. One before [`begin`] has cost the CA nothing, so it is retried within ten
/// minutes.
pub(super) fn fail(record: &mut Record, is_unreachable: bool, cause: &str, now: u64) {
    let since = record.failure.as_ref().map_or(now, |it| it.since);
    let pause = (now.saturating_sub(since) / 2).clamp(2 * SECOND, 10 * MINUTE);
    record.retry_at = record.retry_at.max(now + pause);
    record.is_ordering = false;
    let cause = cause
        .chars()
        .map(|it| if it.is_control() { ' ' } else { it });
    record.failure = Some(Failure {
        since,
        is_unreachable,
        cause: cause.take(MAX_CAUSE_CHARS).collect(),
    });
}

/// Notes a success. The pause keeps a wrong clock or a wrong suggestion from ordering in a loop.
pub(super) fn succeed(record: &mut Record, certificate: Certificate, now: u64) {
    record.retry_at = now + (lifetime(&certificate) / 3).clamp(SECOND, DAY);
    record.attempts = 0;
    record.is_ordering = false;
    record.order = None;
    record.failure = None;
    record.certificate = Some(certificate);
}

/// Notes the CA's window for the renewal, and its pause before the next request (RFC 9773, 4.2 and
/// 4.3).
///
/// The sealed key begins with a random nonce, whose first byte selects one of 256 times in the
/// window. So the time changes only if the window does.
pub(super) fn suggest(certificate: &mut Certificate, window: (u64, u64), pause: u64, now: u64) {
    let (start, end) = window;
    let share = certificate.key.first().map_or(0, |it| u64::from(*it));
    if start < end {
        certificate.suggested = Some(start + (end - start) / 256 * share);
    }
    certificate.ask_at = now + pause.clamp(MINUTE, DAY);
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn at(now: u64) -> Situation<'static> {
        Situation {
            generation: 1,
            directory: "ca",
            is_wanted: true,
            now,
        }
    }

    fn empty() -> Record {
        Record {
            version: 1,
            generation: 1,
            is_wanted: true,
            ..Record::default()
        }
    }

    fn issued() -> Record {
        let mut record = empty();
        let certificate = Certificate {
            directory: "ca".to_owned(),
            key: vec![128],
            not_after: 90 * DAY,
            ask_at: u64::MAX,
            ..Certificate::default()
        };
        succeed(&mut record, certificate, 0);
        record
    }

    fn stored(record: &Record, situation: Situation<'_>) -> Record {
        match step(record, situation) {
            Some(Step::Store(record)) => *record,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_certificate_is_renewed_after_two_thirds() {
        assert_eq!(step(&issued(), at(60 * DAY - 1)), None);
        assert_eq!(step(&issued(), at(60 * DAY)), Some(Step::Order));
    }

    #[test]
    fn rfc_9773_4_2_a_suggestion_moves_the_renewal_within_safe_bounds() {
        for (start, end, expected) in [
            (10, 12, 11),
            (70, 72, 71),
            (100, 102, 81),
            (0, 0, 60),
            (0, 1, 1),
        ] {
            let mut record = issued();
            let certificate = record.certificate.as_mut().expect("issued");
            suggest(certificate, (start * DAY, end * DAY), 0, 0);
            assert_eq!(next_attempt(&record, "ca"), expected * DAY, "{start}");
            assert_eq!(step(&record, at(MINUTE - 1)), None);
            assert_eq!(step(&record, at(MINUTE)), Some(Step::Ask));
        }
    }

    #[test]
    fn attempts_stay_within_the_rate_limit_even_if_each_leader_dies() {
        let mut record = empty();
        let mut times = Vec::new();
        for minute in 0..20 * 60 {
            if step(&record, at(minute * MINUTE)) == Some(Step::Order) {
                begin(&mut record, minute * MINUTE);
                times.push(minute);
            }
        }
        assert_eq!(times, [0, 2, 10, 42, 170, 530, 890]);
    }

    #[test]
    fn a_new_leader_continues_an_order_but_not_after_its_failure() {
        let mut record = empty();
        begin(&mut record, 0);
        record.is_ordering = true;
        assert_eq!(step(&record, at(1)), Some(Step::Order));
        fail(&mut record, false, "rejected\nforged", 1);
        assert_eq!(step(&record, at(2 * MINUTE - 1)), None);
        assert_eq!(record.failure.expect("failed").cause, "rejected forged");
    }

    #[test]
    fn a_name_without_dns_is_tested_at_least_every_ten_minutes() {
        let mut record = empty();
        for (now, pause) in [(0, 2 * SECOND), (2 * MINUTE, MINUTE), (DAY, 10 * MINUTE)] {
            fail(&mut record, true, "no address", now);
            assert_eq!((record.retry_at, record.attempts), (now + pause, 0));
        }
    }

    #[test]
    fn new_settings_end_the_back_off_and_only_a_new_directory_replaces_a_certificate() {
        let mut record = issued();
        begin(&mut record, 0);
        for (directory, expected) in [("ca", Step::Ask), ("other", Step::Order)] {
            let situation = Situation {
                generation: 2,
                directory,
                ..at(1)
            };
            let record = stored(&record, situation);
            assert!(record.certificate.is_some());
            assert_eq!(step(&record, situation), Some(expected));
        }
    }

    #[test]
    fn a_name_that_comes_back_needs_no_order() {
        let gone = |now| Situation {
            is_wanted: false,
            ..at(now)
        };
        let record = stored(&issued(), gone(DAY));
        assert_eq!(step(&record, gone(90 * DAY - 1)), None);
        assert_eq!(step(&record, gone(90 * DAY)), Some(Step::Remove));
        assert_eq!(stored(&record, at(2 * DAY)), issued());
        assert_eq!(step(&Record::default(), gone(0)), None);
    }
}
