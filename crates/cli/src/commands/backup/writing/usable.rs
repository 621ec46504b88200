//! Finds the backups that cannot be restored, so that `--keep` does not count them. The calls
//! block.
//!
//! Nothing is remembered between runs: each run that would delete a backup first reads those that
//! stay. It needs no key, so of a file without a checksum it sees only the beginning.

use std::collections::BTreeMap;
use std::io;

use xmpp_backup::{BackupError, Head, Locked};

use crate::commands::backup::chain;
use crate::commands::backup::dated::Dated;
use crate::commands::backup::location::Location;
use crate::commands::backup::progress::Meter;

/// The most that one run downloads of backups outside chains. A bucket guards its objects and
/// charges for downloads, and these backups are pruned in every run, whereas a chain is pruned
/// once.
const MAX_DOWNLOAD_BYTES: u64 = 256 << 20;

/// The unusable ones among `backups`, up to the point at which `wanted` usable ones are found.
/// `backups` begin with the newest.
pub(super) fn unusable<'a>(
    location: &Location,
    backups: &[Dated<'a>],
    wanted: usize,
    meter: &Meter,
) -> Vec<Dated<'a>> {
    let _watch = meter.watch("checking the backups to keep", None);
    let mut files = Files {
        location,
        meter,
        read: BTreeMap::new(),
        downloads: 0,
    };

    let mut found = Vec::new();
    for (checked, backup) in backups.iter().enumerate() {
        if checked - found.len() == wanted {
            break;
        }
        if !files.is_usable(backup.name) {
            found.push(*backup);
        }
    }
    found
}

/// Reads each file at most once.
struct Files<'a> {
    location: &'a Location,
    meter: &'a Meter,
    read: BTreeMap<String, io::Result<Head>>,
    /// The total size of the files that were read.
    downloads: u64,
}

impl Files<'_> {
    /// Follows a backup's chain to its full backup.
    fn is_usable(&mut self, name: &str) -> bool {
        let mut name = name.to_owned();
        let mut expected = None;
        for _ in 0..chain::MAX_FILES {
            let entry = self.read.entry(name);
            let head = match entry
                .or_insert_with_key(|it| check(self.location, it, self.meter, &mut self.downloads))
            {
                Ok(head) => &*head,
                Err(error) => return !is_damage(self.location, error),
            };

            let checksum = head.chained.as_ref().map(|it| it.checksum().to_owned());
            if expected.is_some() && expected != checksum {
                return false;
            }
            match chain::parent(head) {
                None => return true,
                // Anybody who can write the file can put anything into the label.
                Some(parent) if Dated::read(&parent.name).is_none() => return false,
                Some(parent) => {
                    (name, expected) = (parent.name.clone(), Some(parent.sha256.clone()))
                }
            }
        }
        false
    }
}

fn check(location: &Location, name: &str, meter: &Meter, downloads: &mut u64) -> io::Result<Head> {
    let (input, length) = location.read(name, 0, meter)?;
    let head = Locked::read(input)?.head;
    if head.is_cut_at(length) {
        return Err(BackupError::Cut.into());
    }

    *downloads = downloads.saturating_add(length);
    let is_affordable = matches!(location, Location::Directory(_))
        || head.chained.is_some()
        || *downloads <= MAX_DOWNLOAD_BYTES;
    if head.has_checksum() && is_affordable {
        let (mut input, _) = location.read(name, 0, meter)?;
        Head::read(&mut input)?.check(input)?;
    }
    Ok(head)
}

/// A backup that only this command cannot read still counts. Otherwise, nothing would ever be
/// pruned with write-only credentials or an archive storage class.
fn is_damage(location: &Location, error: &io::Error) -> bool {
    let fault = error
        .get_ref()
        .and_then(|it| it.downcast_ref::<BackupError>());
    match (error.kind(), fault) {
        (io::ErrorKind::PermissionDenied, _)
        | (_, Some(BackupError::Newer | BackupError::Closed(_))) => false,
        (io::ErrorKind::NotFound | io::ErrorKind::InvalidData, _) => true,
        _ => matches!(location, Location::Directory(_)),
    }
}
