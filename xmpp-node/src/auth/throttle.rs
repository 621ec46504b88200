//! Delays attempts to authenticate after repeated failures. Failures are counted for each address,
//! for each name, and for each pair of both. A name is that of a bridge, or the address of a user.
//!
//! This module knows no socket, clock or stream: addresses, names and times are arguments. A
//! *source* is what counts as one address, see [`xmpp_base::runtime::admission::Source`].
//!
//! | Failures of | Effect above the limit | Setting |
//! |---|---|---|
//! | a name from a source | this name must wait at this source, twice as long after each further failure | `limits.failed_handshakes`, `timing.handshake_backoff`, `_max` |
//! | all names from a source | all names that never authenticated from there share one attempt for each `handshake_backoff` | `limits.failed_handshakes_per_address` |
//! | a name from all sources | the name must wait at each source after the first failure there | `limits.failed_handshakes_per_bridge` |
//!
//! # An address waits, never a name
//! If wrong secrets locked a name, anybody who knows the name of a bridge could keep it away.
//! Therefore:
//! - An attempt is refused only because of failures from its *own source*. Failures of the same
//!   name from other sources only make the delay begin after the first failure. That does not
//!   affect a peer that knows the secret: its first attempt from any address is checked, however
//!   many others failed.
//! - Many bridges may share an address (NAT, an IPv6 network). A bridge that fails for ever adds to
//!   the count of its source only until it must wait itself. It costs its neighbours
//!   `failed_handshakes` of that count, and no more.
//! - A name that has authenticated from a source before is not refused because of its neighbours.
//!   It waits at most `handshake_backoff` because of failures under its own name there.
//! - An attempt that comes too early gets `policy-violation`. It is neither compared nor counted,
//!   so further attempts do not make the wait longer.
//!
//! One case is left: a bridge that connects from an address for the first time must wait as long as
//! others behind this address try many names, or its own.
//!
//! # What an attacker learns
//! A refusal depends on failures alone, never on whether the name exists or the secret is right, so
//! it tells neither. Each guess costs a handshake and then a wait. Each node counts for itself, and
//! an attacker with many addresses gets correspondingly many guesses: about one from each address
//! in each `handshake_backoff_max`.
//!
//! # Bounds
//! Each of four tables has [`MAX_ENTRIES`] entries. They are 64-bit keyed hashes, so long names
//! need no more memory. A full table forgets the entry that would matter for the shortest time. The
//! tables end with the process.

use std::hash::BuildHasher as _;
use std::time::Duration;

use tokio::time::Instant;
use xmpp_base::runtime::admission::Source;
use xmpp_base::runtime::token_bucket::TokenBucket;
use xmpp_base::system::RandomState;
use xmpp_core::backoff;
use xmpp_net::expiring::{Expires, Table};

/// Entries of each table. If a table is full, a failure costs a pass over it: some microseconds,
/// besides a TLS handshake.
pub const MAX_ENTRIES: usize = 4096;

/// The limits.
#[derive(Debug, Clone, Copy)]
pub struct Policy {
    /// Failures of a name from a source before it must wait, at least 1.
    pub failures: u32,
    /// Failures of all names from a source.
    pub per_source: u32,
    /// Failures of a name from all sources.
    pub per_name: u32,
    /// The first wait, above 0; also the time after which a source, and a name, have one failure
    /// less.
    pub first: Duration,
    /// The longest wait, at least `first`.
    pub longest: Duration,
}

impl Policy {
    /// How long it takes until a bucket that holds `limit` failures admits another one.
    fn wait(&self, bucket: &TokenBucket, limit: u32, now: Instant) -> Duration {
        bucket.wait(self.first, self.first.saturating_mul(limit.max(1)), now)
    }
}

/// See the module documentation.
#[derive(Debug)]
pub struct Throttle {
    policy: Policy,
    hasher: RandomState,
    pairs: Table<Failures, MAX_ENTRIES>,
    sources: Table<TokenBucket, MAX_ENTRIES>,
    names: Table<TokenBucket, MAX_ENTRIES>,
    proved: Table<Proved, MAX_ENTRIES>,
}

impl Throttle {
    /// A throttle without any failures.
    pub fn new(policy: Policy) -> Self {
        Self {
            policy,
            hasher: RandomState::default(),
            pairs: Table::default(),
            sources: Table::default(),
            names: Table::default(),
            proved: Table::default(),
        }
    }

    /// Whether an attempt may be compared with the secrets.
    ///
    /// # Errors
    /// How long to wait.
    pub fn check(&self, source: Source, name: &str, now: Instant) -> Result<(), Duration> {
        let pair = self.pair(source, name);
        let own = self.pairs.get(pair).map_or(Duration::ZERO, |failures| {
            failures.until.saturating_duration_since(now)
        });
        let neighbours = match self.sources.get(self.hasher.hash_one(source)) {
            Some(bucket) if self.proved.get(pair).is_none() => {
                self.policy.wait(bucket, self.policy.per_source, now)
            }
            _ => Duration::ZERO,
        };
        match own.max(neighbours) {
            Duration::ZERO => Ok(()),
            wait => Err(wait),
        }
    }

    /// The secret was right.
    pub fn proved(&mut self, source: Source, name: &str, now: Instant) {
        let pair = self.pair(source, name);
        self.pairs.remove(pair);
        *self.proved.entry(pair, Proved(now)) = Proved(now);
    }

    /// The secret was wrong, or there is no such bridge.
    pub fn failed(&mut self, source: Source, name: &str, now: Instant) {
        let Policy {
            first,
            longest,
            failures: allowed,
            ..
        } = self.policy;
        let pair = self.pair(source, name);
        let source = self.hasher.hash_one(source);
        let name = self.hasher.hash_one(name);
        let known = self.proved.get(pair).is_some();
        let bucket = self.names.entry(name, TokenBucket::full(now));
        let hot = !self
            .policy
            .wait(bucket, self.policy.per_name, now)
            .is_zero();
        bucket.take(first, now);

        let failures = self.pairs.entry(pair, Failures::none(now, longest));
        if failures.forgotten <= now {
            *failures = Failures::none(now, longest);
        }
        failures.count = failures.count.saturating_add(1);
        failures.forgotten = now + longest * 2;
        let free = if hot && !known { 0 } else { allowed - 1 };
        if let Some(doublings) = failures.count.checked_sub(free + 1) {
            let wait = backoff::delay(first, longest, doublings);
            failures.until = now + if known { first } else { wait };
        }
        if failures.count <= allowed {
            let bucket = self.sources.entry(source, TokenBucket::full(now));
            bucket.take(first, now);
        }
    }

    fn pair(&self, source: Source, name: &str) -> u64 {
        self.hasher.hash_one((source, name))
    }
}

/// Failures of one name from one source.
#[derive(Debug)]
struct Failures {
    count: u32,
    /// The next attempt may come then.
    until: Instant,
    /// The failures are forgotten then.
    forgotten: Instant,
}

impl Failures {
    fn none(now: Instant, longest: Duration) -> Self {
        Self {
            count: 0,
            until: now,
            forgotten: now + longest * 2,
        }
    }
}

/// When a name was last proved from a source.
#[derive(Debug)]
struct Proved(Instant);

impl Expires for Failures {
    fn expires(&self) -> impl Ord {
        self.forgotten
    }
}

impl Expires for Proved {
    fn expires(&self) -> impl Ord {
        self.0
    }
}

#[cfg(test)]
mod tests;
