//! `xmpp backup`: asks a node for a backup, seals it, and puts it where it belongs.
//!
//! A backup gets its name only when it is complete and on the disk, or in the bucket. So a backup
//! that fails never replaces a good one, and never counts as one of those that are kept. If the
//! command is killed, its next run removes the incomplete file.
//!
//! Once a usable backup is stored, the command has succeeded. What fails after that is a warning,
//! since a job that fails is run again, and would store the same backup several times.

mod job;
mod space;
mod usable;

use std::fs::{self, File};
use std::io::{self, BufReader, BufWriter, IsTerminal as _};
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;
use xmpp_admin::connection::AdminClient;
use xmpp_admin::progress::say;
use xmpp_backup::{BackupError, Head};

use self::job::{Job, Stored};
use self::space::{Folder, Unwritten, making_space};
use super::address::{BackupAddress, scratch};
use super::bucket::{Bucket, StoreOptions};
use super::location::{Location, files};
use super::progress::Meter;
use super::secrets::SealWith;
use super::{dated, local};
use crate::{Answer, Failure, Output};

/// How the names of incomplete backups begin.
const PART: &str = ".xmpp-backup-";

/// How many names are tried if other backups take them at the same time.
const MAX_TRIED_NAMES: usize = 20;

/// What applies to a directory or bucket.
#[derive(Clone, Copy, Debug)]
pub(super) struct Policy {
    pub(super) keep: Option<usize>,
    /// `None` if backups are not incremental.
    pub(super) full_every_days: Option<u16>,
}

/// Makes a backup, and prunes its folder or bucket.
pub(super) async fn write(
    client: &AdminClient,
    place: &BackupAddress,
    policy: Policy,
    store: &StoreOptions,
    seal: SealWith,
    meter: &Meter,
    output: Output,
) -> Result<Answer, Failure> {
    let job = || Ok(Job::new(client, seal.lock()?, meter));
    let misplaced = |option| {
        Failure::Usage(format!(
            "{option} requires a directory or s3://BUCKET/PREFIX, but {place} is neither"
        ))
    };
    let stored = match (Location::of(place, store)?, place) {
        (Some(location), _) => {
            let mut stored = match &location {
                Location::Directory(folder) => into_folder(&location, folder, policy, job).await?,
                Location::Bucket(bucket, folder) => {
                    into_bucket(&location, bucket, folder, policy, job).await?
                }
            };
            stored.prune(&location, policy.keep, meter).await?;
            stored
        }
        (None, BackupAddress::Bucket { .. }) => {
            return Err(Failure::Usage(format!(
                "{place}: specify only a prefix; the backup gets a timestamped name automatically"
            )));
        }
        _ if policy.keep.is_some() => return Err(misplaced("--keep")),
        _ if policy.full_every_days.is_some() => return Err(misplaced("--incremental")),
        (None, BackupAddress::Path(path)) => into_file(path, job).await?,
        (None, BackupAddress::Stream) => {
            if io::stdout().is_terminal() {
                return Err(Failure::Usage(
                    "cannot write a backup to a terminal: specify a file, or redirect the output"
                        .to_owned(),
                ));
            }
            job()?.write(BufWriter::new(io::stdout())).await?;
            return Ok(Answer::new(String::new()));
        }
    };
    let mut shown = stored.shown;
    shown.report();
    Answer::of(output, &shown, || {
        format!(
            "Success: {} is complete\n{}",
            shown.place.as_deref().unwrap_or_default(),
            shown.text()
        )
    })
}

/// `job` may ask for a passphrase, so it is called only after the place has been checked.
async fn into_file<'a>(
    path: &Path,
    job: impl FnOnce() -> Result<Job<'a>, Failure>,
) -> Result<Stored, Failure> {
    if path.as_os_str().as_bytes().ends_with(b"/") {
        return Err(local(path, &io::ErrorKind::NotFound.into()));
    }
    let file = followed(path)?;
    let folder = match file.parent() {
        Some(folder) if !folder.as_os_str().is_empty() => folder,
        _ => Path::new("."),
    };
    // An interrupt at the prompt must leave no file.
    drop(new_part(folder).map_err(|error| local(folder, &error))?);
    let job = job()?;
    let mut part = new_part(folder).map_err(|error| local(folder, &error))?;
    let written = job.write_file(part.as_file_mut()).await?;
    if fs::symlink_metadata(&file).is_ok_and(|found| !found.is_file()) {
        return Err(no_regular_file(&file));
    }
    let keep = || -> io::Result<()> {
        part.persist(&file)?;
        File::open(folder)?.sync_all()
    };
    keep().map_err(|error| local(&file, &error))?;
    Ok(job.stored(written, path.display().to_string(), String::new()))
}

/// The file that a backup at `path` replaces or creates: for a symbolic link, the one that it leads
/// to.
fn followed(path: &Path) -> Result<PathBuf, Failure> {
    match fs::metadata(path) {
        Ok(found) if !found.is_file() => Err(no_regular_file(path)),
        Ok(found) if found.len() > 0 && is_other_file(path)? => Err(Failure::refused(
            format!(
                "{}: this file exists and is not a backup, so it is not replaced",
                path.display()
            ),
            "choose another name",
        )),
        Ok(_) if path.is_symlink() => fs::canonicalize(path).map_err(|error| local(path, &error)),
        Ok(_) => Ok(path.to_owned()),
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(local(path, &error)),
        // The link's target may be a disk that is not mounted, and a backup in the mount point
        // would be on the wrong disk.
        Err(_) if path.is_symlink() => Err(Failure::refused(
            format!("{}: the target of this link does not exist", path.display()),
            "mount the disk that the link points to, or specify the target path directly",
        )),
        Err(_) => Ok(path.to_owned()),
    }
}

/// A file that cannot be read is an error, because it may be anything.
fn is_other_file(path: &Path) -> Result<bool, Failure> {
    let file = File::open(path).map_err(|error| local(path, &error))?;
    match Head::read(&mut BufReader::new(file)) {
        Err(BackupError::NotOne | BackupError::Text) => Ok(true),
        Err(BackupError::Io(error)) => Err(local(path, &error)),
        Ok(_) | Err(_) => Ok(false),
    }
}

fn no_regular_file(path: &Path) -> Failure {
    Failure::refused(
        format!(
            "{}: this is not a regular file, so it is not replaced",
            path.display()
        ),
        "specify a file or directory; for a pipe or device, use `-` and redirect the output",
    )
}

async fn into_folder<'a>(
    location: &Location,
    folder: &Path,
    policy: Policy,
    job: impl FnOnce() -> Result<Job<'a>, Failure>,
) -> Result<Stored, Failure> {
    // An interrupt at the prompt must leave no file.
    if let Err(error) = new_part(folder) {
        let unwritten = Unwritten::of(&error, local(folder, &error));
        if !unwritten.is_full {
            return Err(unwritten.into());
        }
    }
    let job = job()?.continuing(location, policy.full_every_days).await?;
    let attempt = async || in_folder(&job, folder).await;
    let cluster = match policy.keep {
        Some(_) => job.client.status().await?.cluster_id,
        None => None,
    };
    let Some((keep, cluster)) = policy.keep.zip(cluster.as_deref()) else {
        return Ok(attempt().await?);
    };
    let folder = Folder {
        path: folder,
        cluster,
        keep,
        meter: job.meter,
    };
    let mut removed = Vec::new();
    let made = making_space(&folder, &mut removed, attempt).await;
    if made.is_err() && !removed.is_empty() {
        say(format_args!("Removed: {}\n", removed.join(", ")));
    }
    let mut stored = made?;
    stored.shown.removed = removed;
    Ok(stored)
}

/// Writes a backup into a folder, and gives it a new name when it is complete.
async fn in_folder(job: &Job<'_>, folder: &Path) -> Result<Stored, Unwritten> {
    let failed = |error| Unwritten::of(&error, local(folder, &error));
    let mut part = new_part(folder).map_err(failed)?;
    let written = job.write_file(part.as_file_mut()).await?;
    let mut names = files(folder).map_err(failed)?;
    for _ in 0..MAX_TRIED_NAMES {
        let name = job.name(&written, &names)?;
        let path = folder.join(&name);
        match part.persist_noclobber(&path) {
            Ok(_) => {}
            Err(refused) if fs::symlink_metadata(&path).is_ok() => {
                part = refused.file;
                names.push(name);
                continue;
            }
            // Some file systems have neither links nor an exclusive rename.
            Err(refused) => drop(refused.file.persist(&path).map_err(|it| failed(it.error))?),
        }
        File::open(folder)
            .and_then(|it| it.sync_all())
            .map_err(failed)?;
        return Ok(job.stored(written, path.display().to_string(), name));
    }
    Err(no_name().into())
}

async fn into_bucket<'a>(
    location: &Location,
    bucket: &Bucket,
    folder: &str,
    policy: Policy,
    job: impl FnOnce() -> Result<Job<'a>, Failure>,
) -> Result<Stored, Failure> {
    // A store that refuses this names the cause before anybody types a passphrase, and before a
    // node does any work.
    bucket.names(folder).await?;
    let job = job()?.continuing(location, policy.full_every_days).await?;
    // A node must not wait for a slow store.
    let mut part = tempfile::tempfile().map_err(|error| scratch(&error))?;
    let written = job.write_file(&mut part).await?;
    let mut names = bucket.names(folder).await?;
    for _ in 0..MAX_TRIED_NAMES {
        let name = job.name(&written, &names)?;
        if bucket.put(folder, &name, &part, job.meter).await? {
            return Ok(job.stored(written, location.place(&name).to_string(), name));
        }
        names.push(name);
    }
    Err(no_name())
}

fn no_name() -> Failure {
    Failure::refused(
        format!(
            "the backup was not stored, because all {MAX_TRIED_NAMES} file names that were tried (ending in {}) already exist",
            dated::AFTER
        ),
        "run fewer backups into this directory or bucket at the same time",
    )
}

/// A new file for a backup, which is locked as long as somebody writes it. Removes those of
/// programs that were killed.
fn new_part(folder: &Path) -> io::Result<NamedTempFile> {
    for entry in fs::read_dir(folder)?.flatten() {
        let is_part = entry.file_name().as_bytes().starts_with(PART.as_bytes());
        let is_left = || File::open(entry.path()).is_ok_and(|file| file.try_lock().is_ok());
        // Opening a named pipe would wait for a writer.
        if is_part && entry.file_type().is_ok_and(|kind| kind.is_file()) && is_left() {
            // Whoever may not remove it can write a backup all the same.
            let _ = fs::remove_file(entry.path());
        }
    }
    // The new file's mode is 0600.
    let part = tempfile::Builder::new().prefix(PART).tempfile_in(folder)?;
    // Without locks, as on some network file systems, nothing is ever removed.
    let _ = part.as_file().try_lock();
    Ok(part)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_cannot_be_read_is_not_taken_for_a_backup() {
        // Permissions would not stop root. Nobody can open a missing file, or read a directory.
        let folder = tempfile::tempdir().expect("a folder");
        assert!(is_other_file(&folder.path().join("missing")).is_err());
        assert!(is_other_file(folder.path()).is_err());
    }
}
