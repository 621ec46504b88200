//! The last refusal of each bridge, and of names that no bridge has, for the status and the log.
//! Those of clients are in `clients`.
//!
//! This module knows no socket or stream. A bridge has one record, which ends when the bridge
//! registers at any node. If it is refused again from the same address for the same reason, only
//! the count grows, so reason, address and beginning stay readable on a page that shows them live.
//! An attempt that came too early was not compared. It only raises the count, so the known reason
//! stays.
//!
//! The log gets a line for the first, the tenth, the hundredth attempt of a record, and so on. All
//! records share a [`Budget`] of lines, and each line counts those that were left out before it. So
//! nobody can flood the log, whatever names they use.
//!
//! Bounds: [`MAX_BRIDGE_RECORDS`] records of bridges and [`MAX_STRANGER_RECORDS`] of other names,
//! which never displace bridges; a new record takes the place of the oldest one. Names have at most
//! 253 bytes. Each node has its own records, which end with the process.

mod clients;

use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use tokio::time::Instant;
use xmpp_node_api::status::{ClientRefusal, ClientRefusalCause, RefusalReason, RefusalStatus};
use xmpp_node_api::time::Timestamp;

use crate::events::Event;
use clients::ClientRefusals;
use xmpp_base::info;
use xmpp_base::runtime::admission::Source;
use xmpp_base::runtime::token_bucket::TokenBucket;
use xmpp_base::system::{self, HashMap};

/// Records of bridges: as many as a cluster can have of them.
pub const MAX_BRIDGE_RECORDS: usize = 4096;
/// Records of names that no bridge has.
pub const MAX_STRANGER_RECORDS: usize = 16;

/// See the module documentation.
#[derive(Debug, Default)]
pub struct Refusals {
    tables: Mutex<Tables>,
}

#[derive(Debug, Default)]
struct Tables {
    bridges: HashMap<String, Record>,
    strangers: HashMap<String, Record>,
    /// When the last search for the owner of a wrong secret began, and whether it is over.
    searched: Option<(Instant, bool)>,
    budget: Budget,
    clients: ClientRefusals,
}

/// Bounds the lines in the log: [`BURST_LINES`] at once, then one each second.
#[derive(Debug, Default)]
struct Budget {
    /// The bucket of lines. Its clock is the time since 1970.
    lines: TokenBucket<Duration>,
    untold: u64,
}

#[derive(Debug, Clone)]
struct Record {
    reason: RefusalReason,
    from: Source,
    /// Milliseconds since 1970, as all times here.
    since: u64,
    at: u64,
    count: u64,
    /// Domain of the bridge to which the secret belongs.
    secret_of: Option<String>,
}

impl Refusals {
    /// A stream for the bridge of this domain was refused.
    pub fn refused(&self, domain: &str, reason: RefusalReason, from: Source) {
        let told = self.note(domain, reason, from, system::now().unix_ms());
        if let Some((count, untold)) = told {
            let event = Event::Refused {
                bridge: domain.to_owned(),
                from: from.to_string(),
                reason,
                count,
                untold,
            };
            event.tell();
        }
    }

    /// A connection was refused. `detail` says why, and has neither a secret nor a control
    /// character.
    pub fn client_refused(&self, cause: ClientRefusalCause, from: Source, detail: &str) {
        let told = self
            .tables()
            .clients
            .note(cause, from, detail, system::now());
        if let Some(untold) = told {
            info!(cause = cause.as_str(), %from, untold, "a connection is refused: {detail}");
        }
    }

    /// A peer has logged in.
    pub fn logged_in(&self) {
        self.tables().clients.logged_in();
    }

    /// The recent refusals of connections, one for each cause.
    pub fn of_clients(&self) -> Vec<ClientRefusal> {
        self.tables().clients.recent(system::now())
    }

    /// A stream serves the bridge of this domain, so earlier refusals no longer matter.
    pub fn registered(&self, domain: &str) {
        let mut tables = self.tables();
        tables.bridges.remove(domain);
        tables.strangers.remove(domain);
    }

    /// Whether a search for the owner of a wrong secret may begin: not while another one runs, nor
    /// within `rest` after it began.
    pub fn may_search(&self, rest: Duration) -> bool {
        let mut tables = self.tables();
        let may = match tables.searched {
            Some((began, over)) => over && began.elapsed() >= rest,
            None => true,
        };
        if may {
            tables.searched = Some((Instant::now(), false));
        }
        may
    }

    /// A search is over: the secret with which `domain` was refused belongs to the bridge `found`,
    /// or to none.
    pub fn searched(&self, domain: &str, from: Source, found: Option<String>) {
        let mut tables = self.tables();
        if let Some((_, over)) = &mut tables.searched {
            *over = true;
        }
        let Tables {
            bridges, strangers, ..
        } = &mut *tables;
        let record = bridges
            .get_mut(domain)
            .or_else(|| strangers.get_mut(domain));
        if let Some(record) = record.filter(|record| record.from == from) {
            record.secret_of = found;
        }
    }

    /// The last refusal of the bridge of this domain.
    pub fn of(&self, domain: &str) -> Option<RefusalStatus> {
        self.tables().bridges.get(domain).map(Record::status)
    }

    /// Names that were refused since no bridge has them, sorted.
    pub fn strangers(&self) -> Vec<(String, RefusalStatus)> {
        let tables = self.tables();
        let mut found: Vec<_> = tables
            .strangers
            .iter()
            .map(|(domain, record)| (domain.clone(), record.status()))
            .collect();
        found.sort_by(|(a, _), (b, _)| a.cmp(b));
        found
    }

    /// Whether the log may have a line about a user who was refused. If so, returns how many lines
    /// were left out since the last one.
    pub fn may_tell(&self, now: Timestamp) -> Option<u64> {
        self.tables().budget.spend(now.unix_ms())
    }

    /// Counts an attempt. If the log shall have a line, returns the number of such attempts, and
    /// how many lines were left out since the last one.
    fn note(
        &self,
        domain: &str,
        reason: RefusalReason,
        from: Source,
        now: u64,
    ) -> Option<(u64, u64)> {
        let mut tables = self.tables();
        let count = tables.record(domain, reason, from, now);
        if !is_power_of_ten(count) {
            return None;
        }
        let untold = tables.budget.spend(now)?;
        Some((count, untold))
    }

    fn tables(&self) -> MutexGuard<'_, Tables> {
        self.tables.lock()
    }
}

impl Tables {
    /// Counts an attempt, and returns the number of such attempts.
    fn record(&mut self, domain: &str, reason: RefusalReason, from: Source, now: u64) -> u64 {
        let (table, max) = match reason {
            RefusalReason::UnknownBridge => (&mut self.strangers, MAX_STRANGER_RECORDS),
            _ => (&mut self.bridges, MAX_BRIDGE_RECORDS),
        };
        if let Some(known) = table.get_mut(domain) {
            let too_early = reason == RefusalReason::TooManyFailures;
            if too_early || (known.reason, known.from) == (reason, from) {
                known.at = now;
                known.count = known.count.saturating_add(1);
                return known.count;
            }
        }
        if table.len() >= max && !table.contains_key(domain) {
            let oldest = table.iter().min_by_key(|(_, record)| record.at);
            if let Some(oldest) = oldest.map(|(domain, _)| domain.clone()) {
                table.remove(&oldest);
            }
        }
        let record = Record {
            reason,
            from,
            since: now,
            at: now,
            count: 1,
            secret_of: None,
        };
        let count = record.count;
        table.insert(domain.to_owned(), record);
        count
    }
}

impl Budget {
    /// Takes a line from the budget, if there is one. Returns how many were left out since the last
    /// one.
    fn spend(&mut self, now: u64) -> Option<u64> {
        let now = Duration::from_millis(now);
        let burst = LINE_INTERVAL * BURST_LINES;

        // If the clock was set back, the budget counts as spent, and fills again.
        self.lines.limit_deficit(burst, now);
        if !self.lines.wait(LINE_INTERVAL, burst, now).is_zero() {
            self.untold += 1;
            return None;
        }

        self.lines.take(LINE_INTERVAL, now);
        Some(std::mem::take(&mut self.untold))
    }
}

const fn is_power_of_ten(count: u64) -> bool {
    let mut left = count;
    while left > 1 && left.is_multiple_of(10) {
        left /= 10;
    }
    left == 1
}

/// Lines at once: enough if all bridges of a usual deployment have wrong secrets.
const BURST_LINES: u32 = 20;
/// The time in which the budget earns a line.
const LINE_INTERVAL: Duration = Duration::from_secs(1);

impl Record {
    fn status(&self) -> RefusalStatus {
        RefusalStatus {
            reason: self.reason,
            from: self.from.to_string(),
            since: Timestamp::from_unix_ms(self.since),
            at: Timestamp::from_unix_ms(self.at),
            count: self.count,
            secret_of: self.secret_of.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use RefusalReason::{Conflict, TooManyFailures, UnknownBridge, WrongSecret};

    fn source(text: &str) -> Source {
        Source::from(text.parse::<std::net::IpAddr>().expect("an address"))
    }

    #[test]
    fn the_same_failure_counts_up_and_another_one_begins_anew() {
        let refusals = Refusals::default();
        let one = source("10.0.0.1");
        let two = source("2001:db8::7");
        refusals.note("cb1.test", WrongSecret, one, 1_000);
        refusals.note("cb1.test", WrongSecret, one, 2_000);
        // Not looked at, so the cause stays the one that is known.
        refusals.note("cb1.test", TooManyFailures, two, 3_000);
        let found = refusals.of("cb1.test").expect("it was refused");
        assert_eq!((found.reason, found.count), (WrongSecret, 3));
        assert_eq!((found.since.unix_ms(), found.at.unix_ms()), (1_000, 3_000));
        assert_eq!(found.from, "10.0.0.1");
        refusals.note("cb1.test", Conflict, two, 4_000);
        let found = refusals.of("cb1.test").expect("it was refused");
        assert_eq!(
            (found.reason, found.count, found.since.unix_ms()),
            (Conflict, 1, 4_000)
        );
        assert_eq!(found.from, "2001:db8::/64");
        refusals.registered("cb1.test");
        assert_eq!(refusals.of("cb1.test"), None);
    }

    #[test]
    fn whose_secret_it_was_is_told_and_looked_for_one_at_a_time() {
        let refusals = Refusals::default();
        let from = source("10.0.0.1");
        let elsewhere = source("10.0.0.2");
        refusals.note("cb1.test", WrongSecret, from, 1);
        assert!(refusals.may_search(Duration::ZERO));
        assert!(!refusals.may_search(Duration::ZERO));
        refusals.searched("cb1.test", elsewhere, Some("cb3.test".to_owned()));
        assert_eq!(
            refusals.of("cb1.test").and_then(|found| found.secret_of),
            None
        );
        assert!(!refusals.may_search(Duration::from_secs(3600)));
        refusals.searched("cb1.test", from, Some("cb2.test".to_owned()));
        refusals.note("cb1.test", WrongSecret, from, 2);
        let found = refusals.of("cb1.test").expect("it was refused");
        assert_eq!(found.secret_of.as_deref(), Some("cb2.test"));
    }

    #[test]
    fn strangers_are_few_and_displace_no_bridge() {
        let refusals = Refusals::default();
        refusals.note("cb1.test", WrongSecret, source("10.0.0.1"), 1);
        for at in 0..100 {
            let name = format!("cb{}.test", 1_000 + at);
            refusals.note(&name, UnknownBridge, source("10.0.0.2"), 2 + at);
        }
        let strangers = refusals.strangers();
        assert_eq!(strangers.len(), MAX_STRANGER_RECORDS);
        assert_eq!(strangers[0].0, "cb1084.test");
        assert!(refusals.of("cb1.test").is_some());
        assert_eq!(refusals.of("cb1099.test"), None);
    }

    #[test]
    fn a_full_table_forgets_the_oldest() {
        let refusals = Refusals::default();
        for at in 0..=MAX_BRIDGE_RECORDS {
            refusals.note(
                &format!("cb{at}.test"),
                WrongSecret,
                source("10.0.0.1"),
                at as u64,
            );
        }
        assert_eq!(refusals.of("cb0.test"), None);
        assert!(refusals.of("cb1.test").is_some());
        assert_eq!(refusals.tables().bridges.len(), MAX_BRIDGE_RECORDS);
    }

    #[test]
    fn the_log_is_told_of_the_first_attempt_and_then_ever_more_rarely() {
        let refusals = Refusals::default();
        let one = source("10.0.0.1");
        let told: Vec<_> = (1..=1_000)
            .filter_map(|at| refusals.note("cb1.test", WrongSecret, one, at * 60_000))
            .collect();
        assert_eq!(told, [(1, 0), (10, 0), (100, 0), (1_000, 0)]);
        // Another cause is another line.
        let later = 1_001 * 60_000;
        let another = refusals.note("cb1.test", Conflict, one, later);
        assert_eq!(another, Some((1, 0)));
    }

    #[test]
    fn many_names_have_a_budget_and_what_was_left_out_is_counted() {
        let refusals = Refusals::default();
        let told = |from: u64, count: u64, at: u64| {
            let try_one = |number| {
                let name = format!("n{number}.test");
                refusals.note(&name, UnknownBridge, source("10.0.0.2"), at)
            };
            (from..from + count).filter_map(try_one).collect::<Vec<_>>()
        };
        assert_eq!(told(0, 100, 5_000).len(), BURST_LINES as usize);
        assert_eq!(told(100, 1, 5_900), []);
        assert_eq!(told(200, 5, 7_000), [(1, 81), (1, 0)]);
        // All of them are back after a while; a clock that was set back takes only what is left.
        assert_eq!(told(300, 100, 100_000).len(), BURST_LINES as usize);
        assert_eq!(told(400, 1, 1_000), []);
        assert_eq!(told(500, 1, 2_000).len(), 1);
        // Users who are refused take from the same.
        let now = Timestamp::from_unix_ms(200_000);
        let lines = (0..100).filter_map(|_| refusals.may_tell(now)).count();
        assert_eq!(
            (lines, told(600, 1, 200_000)),
            (BURST_LINES as usize, Vec::new())
        );
    }
}
