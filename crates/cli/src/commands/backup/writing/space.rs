//! Frees space in a folder that cannot take one more backup.
//!
//! Only those backups go early that `--keep` would remove after the new one, and only while a newer
//! one stays that can be restored. So a backup that then fails never leaves the folder without one.
//! A chain goes only if no backup that stays needs it.

use std::fs;
use std::io;
use std::path::Path;
use std::time::Duration;

use bytesize::ByteSize;
use tokio::time::sleep;
use xmpp_admin::connection::ClientError;
use xmpp_node_api::admin::ErrorCode;
use xmpp_node_api::time::Timestamp;

use super::usable::unusable;
use crate::Failure;
use crate::commands::backup::location::{Location, files};
use crate::commands::backup::progress::Meter;
use crate::commands::backup::{dated, local};

/// How long a node may take to notice that a backup was broken off: so many times [`BUSY_PERIOD`].
const MAX_BUSY_RETRIES: u32 = 40;
const BUSY_PERIOD: Duration = Duration::from_millis(250);

/// Why a backup was not written.
pub(super) struct Unwritten {
    pub(super) failure: Box<Failure>,
    /// The disk or its quota is full.
    pub(super) is_full: bool,
}

impl Unwritten {
    pub(super) fn of(error: &io::Error, failure: Failure) -> Self {
        let is_full = matches!(
            error.kind(),
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded
        );
        let failure = Box::new(failure);
        Self { failure, is_full }
    }

    fn is_busy(&self) -> bool {
        matches!(&*self.failure, Failure::Client(ClientError::Refused(it)) if it.code == ErrorCode::Unavailable)
    }
}

impl From<Failure> for Unwritten {
    fn from(failure: Failure) -> Self {
        Self {
            failure: Box::new(failure),
            is_full: false,
        }
    }
}

impl From<ClientError> for Unwritten {
    fn from(error: ClientError) -> Self {
        Failure::from(error).into()
    }
}

impl From<Unwritten> for Failure {
    fn from(unwritten: Unwritten) -> Self {
        *unwritten.failure
    }
}

/// The backups of one cluster in a folder.
pub(super) struct Folder<'a> {
    pub(super) path: &'a Path,
    pub(super) cluster: &'a str,
    pub(super) keep: usize,
    pub(super) meter: &'a Meter,
}

impl Folder<'_> {
    /// Whether less space is free than the newest backup takes.
    fn is_nearly_full(&self) -> bool {
        let names = files(self.path).unwrap_or_default();
        let newest = dated::made_by(&names, self.cluster, Timestamp::now())
            .first()
            .map(|it| self.size(it.name));
        let free = rustix::fs::statvfs(self.path).map(|it| it.f_bavail.saturating_mul(it.f_frsize));
        newest
            .zip(free.ok())
            .is_some_and(|(newest, free)| free < newest)
    }

    /// Removes the backups that may go before the new one is complete, and adds their names to
    /// `removed`.
    fn free(&self, removed: &mut Vec<String>) -> Result<(), Failure> {
        let names = files(self.path).map_err(|error| local(self.path, &error))?;
        let own = dated::made_by(&names, self.cluster, Timestamp::now());
        let old = own.get(self.staying() + self.unusable(&own).len()..);
        for name in dated::removable(&dated::own(&names, self.cluster), old.unwrap_or_default()) {
            let path = self.path.join(name);
            fs::remove_file(&path).map_err(|error| local(&path, &error))?;
            removed.push(name.to_owned());
        }
        Ok(())
    }

    /// The failure for a folder that is still too small.
    fn full(&self) -> Failure {
        let names = files(self.path).unwrap_or_default();
        let all = dated::newest_first(&names);
        let (own, others): (Vec<_>, Vec<_>) =
            all.into_iter().partition(|it| it.cluster == self.cluster);
        let bytes = |backups: &[dated::Dated<'_>]| {
            ByteSize(backups.iter().map(|it| self.size(it.name)).sum())
        };
        let mut problem = format!(
            "{}: no space is left for a new backup in addition to the {} of this cluster ({})",
            self.path.display(),
            own.len(),
            bytes(&own)
        );
        if !others.is_empty() {
            problem += &format!(
                " and {} of other clusters ({}), which --keep never removes",
                others.len(),
                bytes(&others)
            );
        }
        let damaged = self.unusable(&own);
        let fix = match own.len() {
            _ if !damaged.is_empty() => format!(
                "enlarge the volume, or delete the backups that cannot be restored: {}",
                dated::listed(&damaged)
            ),
            _ if own.iter().any(|it| it.parent.is_some()) => {
                "enlarge the volume, or lower --keep (`spec.backup.keep` on Kubernetes): the volume must have space for at least \
                 two chains (a chain is a full backup and its incremental backups)".to_owned()
            }
            0 | 1 => {
                "enlarge the volume, or free up space: the volume must have space for two backups".to_owned()
            }
            fitting => format!(
                "enlarge the volume, or lower --keep (`spec.backup.keep` on Kubernetes) to {fitting} or less"
            ),
        };
        Failure::refused(problem, fix)
    }

    fn size(&self, name: &str) -> u64 {
        fs::metadata(self.path.join(name)).map_or(0, |it| it.len())
    }

    /// How many usable backups stay while the new one is written.
    fn staying(&self) -> usize {
        self.keep.saturating_sub(1).max(1)
    }

    fn unusable<'a>(&self, own: &[dated::Dated<'a>]) -> Vec<dated::Dated<'a>> {
        let location = Location::Directory(self.path.to_owned());
        unusable(&location, own, self.staying(), self.meter)
    }
}

/// Writes a backup. If the folder has no space for it, surplus backups go first.
pub(super) async fn making_space<T>(
    folder: &Folder<'_>,
    removed: &mut Vec<String>,
    attempt: impl AsyncFn() -> Result<T, Unwritten>,
) -> Result<T, Failure> {
    if folder.is_nearly_full() {
        // The new backup may be smaller, so a failure here is not the end.
        let _ = folder.free(removed);
    }
    let mut outcome = attempt().await;
    let before = removed.len();
    if outcome.as_ref().is_err_and(|it| it.is_full) {
        folder.free(removed)?;
    }
    if removed.len() > before {
        for _ in 0..MAX_BUSY_RETRIES {
            sleep(BUSY_PERIOD).await;
            outcome = attempt().await;
            if !outcome.as_ref().is_err_and(Unwritten::is_busy) {
                break;
            }
        }
    }
    outcome.map_err(|it| {
        if it.is_full {
            folder.full()
        } else {
            *it.failure
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::{node, text};

    #[tokio::test]
    async fn a_readable_backup_always_stays_and_so_do_those_within_keep() -> anyhow::Result<()> {
        let (dir, _) = node().await;
        let (key, good) = (
            xmpp_backup::age::Identity::generate()?,
            dir.path().join("good"),
        );
        text(
            &dir,
            &format!("backup --recipient {} {}", key.recipient(), good.display()),
        )
        .await;
        let meter = Meter::new(Default::default(), crate::Output::Json);
        let name = |year, cluster| format!("xmpp-{year}0101T000000Z-{cluster}.backup");
        for (keep, damaged, expected) in [
            (9, &[][..], &[][..]),
            (4, &[], &[2001]),
            (2, &[], &[2001, 2002, 2003]),
            (1, &[], &[2001, 2002, 2003]),
            (2, &[2004, 2003], &[2001]),
            (3, &[2003], &[2001]),
            (1, &[2004, 2003, 2002, 2001], &[]),
        ] {
            let backups = tempfile::tempdir()?;
            let path = backups.path();
            for (year, cluster) in [
                (2000, "other"),
                (2001, "c1"),
                (2002, "c1"),
                (2003, "c1"),
                (2004, "c1"),
                (2999, "c1"),
            ] {
                let content = if damaged.contains(&year) {
                    Vec::new()
                } else {
                    fs::read(&good)?
                };
                fs::write(path.join(name(year, cluster)), content)?;
            }
            let (folder, mut removed) = (
                Folder {
                    path,
                    cluster: "c1",
                    keep,
                    meter: &meter,
                },
                Vec::new(),
            );
            assert!(folder.free(&mut removed).is_ok());
            let expected: Vec<_> = expected.iter().map(|year| name(*year, "c1")).collect();
            assert_eq!(removed, expected, "{keep} {damaged:?}");
            assert_eq!(files(path)?.len(), 6 - removed.len());
        }
        Ok(())
    }
}
