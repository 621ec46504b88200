//! `xmpp backup`: asks a node for a backup, seals it, and puts it where it belongs.
//!
//! A backup gets its name only when it is complete and on the disk, or in the bucket. So a backup
//! that fails never replaces a good one, and never counts as one of those that are kept. If the
//! command is killed, its next run removes the incomplete file.
//!
//! Once the backup is stored, the command has succeeded. What fails after that is a warning, since a job that fails is run
//! again, and would store the same backup several times.

mod space;

use std::fs::{self, File};
use std::io::{self, BufReader, BufWriter, IsTerminal as _, Write};
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;
use xmpp_backup::{Fault, age, read_label, write_label};
use xmpp_node_api::backup::{Contents, MAX_LINE_BYTES};
use xmpp_node_api::time::Timestamp;
use xmpp_node_client::admin::AdminClient;
use xmpp_node_client::progress::{say, told};

use self::space::{Folder, Unwritten, making_space};
use super::bucket::{Bucket, StoreOptions};
use super::place::{Place, in_folder, scratch};
use super::secrets::SealWith;
use super::{Shown, Warning, ca, dated, local};
use crate::{Answer, Failure, Output};

/// How the names of incomplete backups begin.
const PART: &str = ".xmpp-backup-";

/// A backup that is where it belongs.
struct Written {
    place: String,
    contents: Contents,
    /// Older backups that were removed.
    removed: Vec<String>,
    warnings: Vec<Warning>,
}

impl Written {
    fn new(place: String, contents: Contents) -> Self {
        let (made, now) = (contents.label.made, Timestamp::now());
        let ahead = (made > dated::horizon(now)).then(|| Warning {
            problem: format!(
                "the node dated this backup {} UTC, which is in the future: this machine's time is {} UTC",
                made.shown(),
                now.shown()
            ),
            fix: "correct the wrong clock, and synchronize it with a time service such as chrony"
                .to_owned(),
        });
        let lacks_ca = ca::given().err().filter(|_| contents.domain_ca.is_none());
        Self {
            place,
            contents,
            removed: Vec::new(),
            warnings: ahead.into_iter().chain(lacks_ca).collect(),
        }
    }

    /// Removes the surplus among the backups with those names.
    async fn prune(
        &mut self,
        names: &[String],
        keep: Option<usize>,
        remove: impl AsyncFn(&str) -> Result<(), Failure>,
    ) {
        let others = dated::others(names, &self.contents, keep);
        if !others.later.is_empty() {
            self.warnings.push(Warning {
                problem: format!(
                    "--keep ignores these backups, because they have a later date than the new one: {}",
                    dated::listed(&others.later)
                ),
                fix: "check the node's clock; if it is correct, delete the backups with the wrong dates"
                    .to_owned(),
            });
        }
        for name in others.surplus {
            match remove(name).await {
                Ok(()) => self.removed.push(name.to_owned()),
                // The oldest comes first, so what protects it most likely protects the rest too.
                Err(failure) => return self.not_pruned(&failure),
            }
        }
    }

    fn not_pruned(&mut self, failure: &Failure) {
        let error = failure.as_error();
        self.warnings.push(Warning {
            problem: format!("older backups were not removed: {}", error.message),
            fix: error.fix.unwrap_or_default(),
        });
    }
}

/// Makes a backup, and keeps so many in a folder or bucket.
pub(super) async fn write(
    client: &AdminClient,
    place: &Place,
    keep: Option<usize>,
    store: &StoreOptions,
    seal: SealWith,
    output: Output,
) -> Result<Answer, Failure> {
    let written = match place {
        Place::Path(path) if path.is_dir() => into_folder(client, path, keep, seal).await?,
        Place::Bucket { key, .. } if key.ends_with(dated::AFTER) => {
            return Err(Failure::Usage(format!(
                "{place}: specify only a prefix; the backup gets a timestamped name automatically"
            )));
        }
        Place::Bucket { name, key } => {
            let bucket = Bucket::open(name, store)?;
            into_bucket(client, place, &bucket, key, keep, seal).await?
        }
        Place::Stream | Place::Path(_) if keep.is_some() => {
            return Err(Failure::Usage(format!(
                "--keep requires a directory or s3://BUCKET/PREFIX, but {place} is neither"
            )));
        }
        Place::Path(path) => into_file(client, path, seal).await?,
        Place::Stream => {
            if io::stdout().is_terminal() {
                return Err(Failure::Usage(
                    "cannot write a backup to a terminal: specify a file, or redirect the output"
                        .to_owned(),
                ));
            }
            let lock = seal.lock()?;
            let (_, out) = sealed(client, BufWriter::new(io::stdout()), &lock).await?;
            out.into_inner()
                .map_err(|error| local(Path::new("-"), error.error()))?;
            return Ok(Answer::new(String::new()));
        }
    };
    let mut shown = Shown::of(written.contents);
    shown.place = Some(written.place.clone());
    (shown.removed, shown.warnings) = (written.removed, written.warnings);
    shown.report();
    Answer::of(output, &shown, || {
        format!("Success: {} is complete\n{}", written.place, shown.text())
    })
}

async fn into_file(client: &AdminClient, path: &Path, seal: SealWith) -> Result<Written, Failure> {
    if path.as_os_str().as_bytes().ends_with(b"/") {
        return Err(local(path, &io::ErrorKind::NotFound.into()));
    }
    let file = followed(path)?;
    let folder = match file.parent() {
        Some(folder) if !folder.as_os_str().is_empty() => folder,
        _ => Path::new("."),
    };
    // Before anybody types a passphrase. An interrupt at that question must leave no file.
    drop(new_part(folder).map_err(|error| local(folder, &error))?);
    let (contents, _) = on_disk(client, folder, |_| file.clone(), &seal.lock()?).await?;
    Ok(Written::new(path.display().to_string(), contents))
}

/// The file that a backup at `path` replaces or creates: for a symbolic link, the one that it leads to.
fn followed(path: &Path) -> Result<PathBuf, Failure> {
    match fs::metadata(path) {
        Ok(found) if !found.is_file() => Err(no_regular_file(path)),
        Ok(found) if found.len() > 0 && is_other_file(path) => Err(Failure::refused(
            format!(
                "{}: this file exists and is not a backup, so it is not replaced",
                path.display()
            ),
            "choose another name",
        )),
        Ok(_) if path.is_symlink() => fs::canonicalize(path).map_err(|error| local(path, &error)),
        Ok(_) => Ok(path.to_owned()),
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(local(path, &error)),
        // Its target may be a disk that is not mounted, and a backup in the mount point would be on the wrong disk.
        Err(_) if path.is_symlink() => Err(Failure::refused(
            format!("{}: the target of this link does not exist", path.display()),
            "mount the disk that the link points to, or specify the target path directly",
        )),
        Err(_) => Ok(path.to_owned()),
    }
}

fn is_other_file(path: &Path) -> bool {
    File::open(path).is_ok_and(|file| {
        matches!(
            read_label(&mut BufReader::new(file)),
            Err(Fault::NotOne | Fault::Text)
        )
    })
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

async fn into_folder(
    client: &AdminClient,
    folder: &Path,
    keep: Option<usize>,
    seal: SealWith,
) -> Result<Written, Failure> {
    let name = |contents: &Contents| folder.join(dated::name(contents));
    // Before anybody types a passphrase. An interrupt at that question must leave no file.
    if let Err(error) = new_part(folder) {
        let unwritten = Unwritten::of(&error, local(folder, &error));
        if !unwritten.is_full {
            return Err(unwritten.into());
        }
    }
    let lock = seal.lock()?;
    let attempt = async || on_disk(client, folder, name, &lock).await;
    let mut removed = Vec::new();
    let cluster = match keep {
        Some(_) => client.status().await?.cluster_id,
        None => None,
    };
    let (contents, path) = match keep.zip(cluster.as_deref()) {
        Some((keep, cluster)) => {
            let folder = Folder {
                path: folder,
                cluster,
                keep,
            };
            let made = making_space(&folder, &mut removed, attempt).await;
            if made.is_err() && !removed.is_empty() {
                say(format_args!("Removed: {}\n", removed.join(", ")));
            }
            made?
        }
        None => attempt().await?,
    };
    let mut written = Written::new(path.display().to_string(), contents);
    written.removed = removed;
    let remove = async |name: &str| {
        let old = folder.join(name);
        fs::remove_file(&old).map_err(|error| local(&old, &error))
    };
    match space::files(folder) {
        Ok(names) => written.prune(&names, keep, remove).await,
        Err(error) => written.not_pruned(&local(folder, &error)),
    }
    Ok(written)
}

async fn into_bucket(
    client: &AdminClient,
    place: &Place,
    bucket: &Bucket,
    folder: &str,
    keep: Option<usize>,
    seal: SealWith,
) -> Result<Written, Failure> {
    // A store that refuses this names the cause before anybody types a passphrase, and before a node does any work.
    let names = bucket.names(folder).await?;
    let lock = seal.lock()?;
    // A node must not wait for a slow store.
    let part = tempfile::tempfile().map_err(|error| scratch(&error))?;
    let (contents, part) = sealed(client, BufWriter::new(part), &lock).await?;
    let part = part.into_inner().map_err(|error| scratch(error.error()))?;
    let name = dated::name(&contents);
    bucket.put(&in_folder(folder, &name), part).await?;
    let mut written = Written::new(format!("{place}/{name}"), contents);
    let remove = async |name: &str| bucket.delete(&in_folder(folder, name)).await;
    written.prune(&names, keep, remove).await;
    Ok(written)
}

/// Writes a backup beside its place in `folder`, and gives it its name when it is complete.
async fn on_disk(
    client: &AdminClient,
    folder: &Path,
    name: impl FnOnce(&Contents) -> PathBuf,
    lock: &age::Lock,
) -> Result<(Contents, PathBuf), Unwritten> {
    let part = new_part(folder).map_err(|error| Unwritten::of(&error, local(folder, &error)))?;
    let (contents, part) = sealed(client, BufWriter::new(part), lock).await?;
    let path = name(&contents);
    if fs::symlink_metadata(&path).is_ok_and(|found| !found.is_file()) {
        return Err(no_regular_file(&path).into());
    }
    let keep = || -> io::Result<()> {
        let part = part.into_inner().map_err(io::IntoInnerError::into_error)?;
        part.as_file().sync_all()?;
        part.persist(&path)?;
        File::open(folder)?.sync_all()
    };
    keep().map_err(|error| Unwritten::of(&error, local(&path, &error)))?;
    Ok((contents, path))
}

/// A new file for a backup, which is locked as long as somebody writes it. Removes those of programs that were killed.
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
    // Its mode is 0600.
    let part = tempfile::Builder::new().prefix(PART).tempfile_in(folder)?;
    // Without locks, as on some network file systems, nothing is ever removed.
    let _ = part.as_file().try_lock();
    Ok(part)
}

/// Asks the node for a backup, and writes it with its label.
async fn sealed<W: Write>(
    client: &AdminClient,
    out: W,
    lock: &age::Lock,
) -> Result<(Contents, W), Unwritten> {
    enum Now<W: Write> {
        First(W, Vec<u8>),
        Rest(Contents, Box<age::Sealer<W>>),
        Failed,
    }
    let failed = |error: io::Error| {
        Unwritten::of(
            &error,
            Failure::Local(format!("the backup cannot be written: {error}")),
        )
    };
    let mut now = Now::First(out, Vec::new());
    let take = |piece: &[u8]| -> Result<(), Unwritten> {
        now = match std::mem::replace(&mut now, Now::Failed) {
            Now::Rest(contents, mut out) => {
                out.write_all(piece).map_err(failed)?;
                Now::Rest(contents, out)
            }
            Now::First(mut out, mut begun) => {
                begun.extend_from_slice(piece);
                let Some(end) = begun.iter().position(|byte| *byte == b'\n') else {
                    if begun.len() > MAX_LINE_BYTES {
                        return Err(odd());
                    }
                    now = Now::First(out, begun);
                    return Ok(());
                };
                let mut contents: Contents =
                    serde_json::from_slice(&begun[..end]).map_err(|_| odd())?;
                if let (None, Ok(Some(given))) = (&contents.domain_ca, ca::given()) {
                    let line = ca::replaced(&begun[..end], Some(&given)).map_err(failed)?;
                    begun = [&line, &begun[end + 1..]].concat();
                    contents.domain_ca = Some(given);
                }
                write_label(&mut out, &contents.label).map_err(failed)?;
                let mut out = age::seal(out, lock).map_err(failed)?;
                out.write_all(&begun).map_err(failed)?;
                Now::Rest(contents, Box::new(out))
            }
            Now::Failed => return Err(odd()),
        };
        Ok(())
    };
    told("writing the backup", client.backup(take)).await?;
    match now {
        Now::Rest(contents, out) => Ok((contents, out.finish().map_err(failed)?)),
        Now::First(..) | Now::Failed => Err(odd()),
    }
}

fn odd() -> Unwritten {
    Failure::Local(
        "the node sent an invalid backup: use an `xmpp` command from the same release as the node"
            .to_owned(),
    )
    .into()
}
