//! Delays log-ins after failures, counted for each source, and for each pair of source and name.
//!
//! A name has three free failures from one source, and a source has ten in total. Each further
//! failure doubles the wait, from 1 s to 60 s. Failures from elsewhere never delay a name, since
//! anyone who knows it could then lock out its owner. Many users may share an address, so the
//! browsers in which a user has logged in before are a source of their own. An attempt that comes
//! too early is neither checked nor counted.
//!
//! The table has at most 1024 entries of 64-bit keyed hashes. A full table drops the entry that
//! would expire first. An IPv6 network of 64 bits counts as one address, and so does 127.0.0.0/8,
//! since every user of the machine may use all of it.

use std::hash::{BuildHasher as _, RandomState};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::time::{Duration, Instant};

use xmpp_protocol::backoff;

use xmpp_net::expiring::{Expires, Table};

/// The failures of all sources.
#[derive(Debug, Default)]
pub(crate) struct Throttle {
    hasher: RandomState,
    failures: Table<Failures, MAX_ENTRIES>,
}

/// The source of an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Source<'a> {
    /// An unknown browser at this address.
    Address(IpAddr),
    /// The browsers in which this user has logged in before.
    BrowsersOf(&'a str),
}

#[derive(Debug)]
struct Failures {
    count: u32,
    until: Instant,
}

impl Expires for Failures {
    fn expires(&self) -> impl Ord {
        self.until
    }
}

impl Throttle {
    /// How long this attempt must wait; `None` if it may go on.
    pub(crate) fn wait(&self, from: Source<'_>, name: &str, now: Instant) -> Option<Duration> {
        let waits = self.keys(from, name).into_iter().filter_map(|(key, _)| {
            let failures = self.failures.get(key)?;
            Some(failures.until.saturating_duration_since(now))
        });
        waits.max().filter(|wait| !wait.is_zero())
    }

    /// Records a right password, which removes the failures of this name and this attempt.
    pub(crate) fn proved(&mut self, from: Source<'_>, name: &str, now: Instant) {
        let [(pair, _), (address, free)] = self.keys(from, name);
        self.failures.remove(pair);
        if let Some(failures) = self.failures.get_mut(address) {
            failures.count = failures.count.saturating_sub(1);
            if failures.count < free {
                failures.until = now;
            }
        }
    }

    /// Counts an attempt as failed until it is [`proved`](Self::proved), so that parallel attempts
    /// gain nothing.
    pub(crate) fn failed(&mut self, from: Source<'_>, name: &str, now: Instant) {
        for (key, free) in self.keys(from, name) {
            let none = Failures {
                count: 0,
                until: now,
            };
            let entry = self.failures.entry(key, none);
            if entry.until + FAILURE_LIFETIME < now {
                entry.count = 0;
            }
            entry.count += 1;
            entry.until = now + wait(entry.count, free);
        }
    }

    /// Records a wrong password. The wait begins now.
    pub(crate) fn refused(&mut self, from: Source<'_>, name: &str, now: Instant) {
        for (key, free) in self.keys(from, name) {
            if let Some(failures) = self.failures.get_mut(key) {
                failures.until = now + wait(failures.count, free);
            }
        }
    }

    /// The counted keys, each with its number of free failures.
    fn keys(&self, from: Source<'_>, name: &str) -> [(u64, u32); 2] {
        let from = match from {
            Source::Address(IpAddr::V4(address)) if address.is_loopback() => {
                Source::Address(Ipv4Addr::LOCALHOST.into())
            }
            Source::Address(IpAddr::V6(address)) => {
                Source::Address(Ipv6Addr::from(u128::from(address) >> 64 << 64).into())
            }
            Source::Address(IpAddr::V4(_)) | Source::BrowsersOf(_) => from,
        };
        [
            (self.hasher.hash_one((from, Some(name))), 3),
            (self.hasher.hash_one((from, None::<&str>)), 10),
        ]
    }
}

fn wait(failures: u32, free: u32) -> Duration {
    let doublings = failures.checked_sub(free);
    doublings.map_or(Duration::ZERO, |it| {
        backoff::delay(FIRST_DELAY, MAX_DELAY, it)
    })
}

/// More than the addresses of all administrators.
pub(crate) const MAX_ENTRIES: usize = 1024;
const FIRST_DELAY: Duration = Duration::from_secs(1);
const MAX_DELAY: Duration = Duration::from_secs(60);
/// Time after which failures are forgotten.
const FAILURE_LIFETIME: Duration = Duration::from_secs(600);

#[cfg(test)]
mod tests {
    use super::*;

    const HERE: Source<'_> = Source::Address(IpAddr::V4(Ipv4Addr::LOCALHOST));

    fn at(address: impl Into<IpAddr>) -> Source<'static> {
        Source::Address(address.into())
    }

    #[test]
    fn waits_double_up_to_a_minute_and_end_with_the_right_password() {
        let (mut throttle, mut now) = (Throttle::default(), Instant::now());
        let mut seen = Vec::new();
        for _ in 0..9 {
            throttle.failed(HERE, "ann", now);
            let wait = throttle.wait(HERE, "ann", now).unwrap_or_default();
            seen.push(wait.as_secs());
            now += wait;
        }
        assert_eq!(seen, [0, 0, 1, 2, 4, 8, 16, 32, 60]);
        throttle.failed(HERE, "ann", now);
        // The address itself has ten failures by now.
        assert_eq!(throttle.wait(HERE, "bob", now), Some(FIRST_DELAY));
        throttle.proved(HERE, "ann", now);
        for name in ["ann", "bob"] {
            assert_eq!(throttle.wait(HERE, name, now), None);
        }
    }

    #[test]
    fn nobody_waits_for_what_others_do_elsewhere() {
        let (mut throttle, now) = (Throttle::default(), Instant::now());
        let elsewhere = at([192, 0, 2, 1]);
        for _ in 0..8 {
            throttle.failed(elsewhere, "ann", now);
        }
        assert!(throttle.wait(elsewhere, "ann", now).is_some());
        assert_eq!(throttle.wait(HERE, "ann", now), None);
        assert_eq!(throttle.wait(elsewhere, "bob", now), None);
        for _ in 0..2 {
            throttle.failed(elsewhere, "carl", now);
        }
        assert!(throttle.wait(elsewhere, "bob", now).is_some());
    }

    #[test]
    fn whoever_is_on_the_machine_has_one_address() {
        let (mut throttle, now) = (Throttle::default(), Instant::now());
        for last in 1..=3 {
            throttle.failed(at([127, 0, 9, last]), "ann", now);
        }
        assert_eq!(throttle.wait(HERE, "ann", now), Some(FIRST_DELAY));
    }

    #[test]
    fn a_network_of_ipv6_is_one_address_and_the_table_stays_small() {
        let (mut throttle, now) = (Throttle::default(), Instant::now());
        for last in 0..3 {
            throttle.failed(
                at(Ipv6Addr::new(0x2001, 0xdb8, 0, 1, 0, 0, 0, last)),
                "ann",
                now,
            );
        }
        assert!(
            throttle
                .wait(
                    at(Ipv6Addr::new(0x2001, 0xdb8, 0, 1, 9, 9, 9, 9)),
                    "ann",
                    now
                )
                .is_some()
        );
        for name in 0..2 * MAX_ENTRIES {
            throttle.failed(HERE, &name.to_string(), now);
        }
        assert_eq!(throttle.failures.count(), MAX_ENTRIES);
    }
}
