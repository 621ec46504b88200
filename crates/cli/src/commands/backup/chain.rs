//! Finds the files of a chain, and decides whether a new backup can continue it. The calls block.
//!
//! Bounds: a chain ends after `--full-every` days, at [`MAX_FILES`], or when it has [`MAX_GROWTH`]
//! times the state of its full backup.

use std::io;

use xmpp_backup::age::{Key, Lock};
use xmpp_backup::chain::{Known, Link, Parent, recipients};
use xmpp_backup::{BackupError, Head, Locked};
use xmpp_node_api::time::Timestamp;

use super::dated::{self, Dated};
use super::location::Location;
use super::progress::Meter;
use super::shown::printable;

/// Enough for hourly backups and a weekly full one.
pub(super) const MAX_FILES: usize = 200;
/// A restore keeps the chunks of all states in a temporary file.
const MAX_GROWTH: u64 = 8;
/// The chunks that any chain may have.
const FEW_CHUNKS: u64 = 8192;
const DAY_MS: u64 = 24 * 3_600_000;
/// A scheduled backup may start a little earlier in its day than the last full one, for example
/// after a change to summer time.
const EARLY_MS: u64 = 2 * 3_600_000;

/// A file whose label was read.
pub(super) struct Member {
    pub(super) name: String,
    pub(super) head: Head,
    pub(super) bytes: u64,
}

/// A file that cannot be used.
pub(super) struct Broken {
    pub(super) name: String,
    pub(super) error: io::Error,
}

/// The chain that a new backup continues.
#[derive(Clone)]
pub(super) struct Previous {
    pub(super) parent: Parent,
    pub(super) position: String,
    pub(super) known: Known,
    /// All its files.
    pub(super) names: Vec<String>,
}

/// Why a new backup is a full one.
pub(super) enum Restart {
    Ordinary(String),
    Broken(Broken),
}

impl From<Broken> for Restart {
    fn from(broken: Broken) -> Self {
        Self::Broken(broken)
    }
}

impl Member {
    pub(super) fn read(location: &Location, name: &str, meter: &Meter) -> Result<Self, Broken> {
        let read = || {
            let (mut input, bytes) = location.read(name, 0, meter)?;
            Ok(Self {
                name: name.to_owned(),
                head: Head::read(&mut input)?,
                bytes,
            })
        };
        read().map_err(|error| Broken::new(name, error))
    }

    /// Reads the whole sealed part, and compares its checksum.
    pub(super) fn check(&self, location: &Location, meter: &Meter) -> io::Result<()> {
        let (mut input, _) = location.read(&self.name, 0, meter)?;
        Head::read(&mut input)?.check(input)
    }

    /// Checks the index, and with it the label and the length of the file.
    pub(super) fn add_index(
        &self,
        location: &Location,
        meter: &Meter,
        known: &mut Known,
    ) -> io::Result<()> {
        let Some(chained) = &self.head.chained else {
            return Ok(());
        };
        if self.bytes <= self.head.index_offset() {
            return Err(BackupError::Cut.into());
        }
        known.add(
            chained,
            location
                .read(&self.name, self.head.index_offset(), meter)?
                .0,
        )
    }

    pub(super) fn locked(&self, location: &Location, meter: &Meter) -> io::Result<Locked> {
        Locked::read(location.read(&self.name, 0, meter)?.0)
    }
}

impl Broken {
    pub(super) fn new(name: &str, error: io::Error) -> Self {
        Self {
            name: printable(name),
            error,
        }
    }

    pub(super) fn is_missing(&self) -> bool {
        self.error.kind() == io::ErrorKind::NotFound
    }

    pub(super) fn problem(&self) -> String {
        match self.is_missing() {
            true => format!("{} is missing", self.name),
            false => format!("{}: {}", self.name, self.error),
        }
    }
}

/// The backup that a file continues.
pub(crate) fn parent(head: &Head) -> Option<&Parent> {
    head.chained.as_ref()?.link.parent.as_ref()
}

/// The files that a backup needs, the oldest first, and the one at which the search has failed.
pub(super) fn ancestors(
    location: &Location,
    head: &Head,
    meter: &Meter,
) -> (Vec<Member>, Option<Broken>) {
    let mut found: Vec<Member> = Vec::new();
    let broken = loop {
        let Some(wanted) = parent(found.last().map_or(head, |it| &it.head)) else {
            break None;
        };
        let invalid = |why: &str| {
            Some(Broken::new(
                &wanted.name,
                io::Error::new(io::ErrorKind::InvalidData, why),
            ))
        };
        // Anybody who can write the file can put anything into the label.
        if Dated::read(&wanted.name).is_none() || found.iter().any(|it| it.name == wanted.name) {
            break invalid("the metadata of the next backup in the chain is damaged");
        }
        match Member::read(location, &wanted.name, meter) {
            Ok(member)
                if member
                    .head
                    .chained
                    .as_ref()
                    .is_some_and(|it| it.checksum() == wanted.sha256) =>
            {
                found.push(member)
            }
            Ok(_) => {
                break invalid(
                    "the next backup in the chain is based on a different file than this one",
                );
            }
            Err(broken) => break Some(broken),
        }
    };
    found.reverse();
    (found, broken)
}

/// Checks the chain that ends with the backup `newest`.
pub(super) fn previous(
    location: &Location,
    newest: &str,
    lock: &Lock,
    full_every_days: u16,
    meter: &Meter,
) -> Result<Previous, Restart> {
    let watch = meter.watch("finding the previous backups", None);
    let ordinary = |why: &str| Restart::Ordinary(why.to_owned());
    let last = Member::read(location, newest, meter)?;
    let Some(chained) = last.head.chained.clone() else {
        return Err(ordinary(
            "the previous backup was created without --incremental",
        ));
    };
    let (mut members, broken) = ancestors(location, &last.head, meter);
    broken.map_or(Ok(()), Err)?;
    let began = members.first().unwrap_or(&last).head.label.made;
    members.push(last);
    if let Some(why) = due(began, Timestamp::now(), full_every_days, members.len()) {
        return Err(Restart::Ordinary(why));
    }
    drop(watch);
    // A bucket guards its objects with checksums and charges for downloads. So each object is read
    // once, by the next backup.
    let skipped = match location {
        Location::Directory(_) => 0,
        Location::Bucket(..) => members.len() - 1,
    };
    let total = members[skipped..].iter().map(|it| it.bytes).sum();
    let _watch = meter.watch("checking the previous backups", Some(total));
    let mut known = Known::default();
    let mut first = None;
    for (at, member) in members.iter().enumerate() {
        let broken = |error| Broken::new(&member.name, error);
        member
            .add_index(location, meter, &mut known)
            .map_err(broken)?;
        if at >= skipped {
            member.check(location, meter).map_err(broken)?;
        }
        if known.count() > *first.get_or_insert_with(|| known.count()) * MAX_GROWTH + FEW_CHUNKS {
            return Err(ordinary(
                "the changes since the last full backup have grown too large",
            ));
        }
    }
    if !has_same_key(location, newest, &chained.link, lock, meter)
        .map_err(|error| Broken::new(newest, error))?
    {
        return Err(ordinary(
            "the previous backup was encrypted with another key or passphrase",
        ));
    }
    Ok(Previous {
        parent: Parent {
            name: newest.to_owned(),
            sha256: chained.checksum().to_owned(),
        },
        position: chained.link.position,
        known,
        names: members.into_iter().map(|it| it.name).collect(),
    })
}

fn has_same_key(
    location: &Location,
    name: &str,
    link: &Link,
    lock: &Lock,
    meter: &Meter,
) -> io::Result<bool> {
    let Lock::Passphrase(passphrase) = lock else {
        return Ok(link.recipients == recipients(lock));
    };
    // The checksums are right, so only the passphrase can be wrong.
    let file = Locked::read(location.read(name, 0, meter)?.0)?;
    Ok(file.open(&Key::Passphrase(passphrase.clone())).is_ok())
}

/// Why a chain of so many files, which `began` then, ends now.
fn due(began: Timestamp, now: Timestamp, full_every_days: u16, files: usize) -> Option<String> {
    if began > dated::horizon(now) {
        Some("the last full backup has a date in the future".to_owned())
    } else if now.unix_ms().saturating_sub(began.unix_ms()) + EARLY_MS
        >= u64::from(full_every_days) * DAY_MS
    {
        Some(format!(
            "a full backup is due every {full_every_days} day(s)"
        ))
    } else {
        (files >= MAX_FILES).then(|| format!("a chain has at most {MAX_FILES} backups"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_nightly_chain_ends_after_its_days_even_if_the_job_starts_early() {
        let time = |text: &str| text.parse().expect("a time");
        let is_due =
            |now, days, files| due(time("2026-12-01T03:00:30Z"), time(now), days, files).is_some();
        assert!(!is_due("2026-12-07T03:10:00Z", 7, 6));
        assert!(is_due("2026-12-08T02:00:01Z", 7, 7));
        assert!(!is_due("2026-12-01T04:00:00Z", 1, 1));
        assert!(is_due("2026-12-01T04:00:00Z", 7, MAX_FILES));
        assert!(is_due("2026-11-30T03:00:00Z", 7, 1));
    }
}
