//! `xmpp backup`: asks a node for a backup, seals it, and puts it where it belongs.
//!
//! A backup gets its name only when it is complete and on the disk, or in the bucket. So a backup
//! that fails never replaces a good one, and never counts as one of those that are kept. If the
//! command is killed, its next run removes the incomplete file.

use std::fs::{self, File};
use std::io::{self, BufWriter, IsTerminal as _, Write};
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;
use xmpp_backup::{age, write_label};
use xmpp_node_api::backup::{Contents, MAX_LINE_BYTES};
use xmpp_node_client::admin::AdminClient;
use xmpp_node_client::progress::told;

use super::bucket::{Bucket, StoreOptions};
use super::place::{Place, in_folder, names, scratch};
use super::secrets::SealWith;
use super::{Shown, dated, local};
use crate::{Answer, Failure, Output};

/// How the names of incomplete backups begin.
const PART: &str = ".xmpp-backup-";

/// A backup that is where it belongs.
struct Written {
    place: String,
    contents: Contents,
    /// Older backups that were removed.
    removed: Vec<String>,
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
                "{place}: name a folder, in which the backup gets a name with its time"
            )));
        }
        Place::Bucket { name, key } => {
            let bucket = Bucket::open(name, store)?;
            into_bucket(client, place, &bucket, key, keep, seal).await?
        }
        Place::Stream | Place::Path(_) if keep.is_some() => {
            return Err(Failure::Usage(format!(
                "--keep is for a folder or s3://BUCKET/FOLDER, and {place} is neither"
            )));
        }
        Place::Path(path) => into_file(client, path, seal).await?,
        Place::Stream => {
            if io::stdout().is_terminal() {
                return Err(Failure::Usage(
                    "a backup is no text for a terminal: name a file, or redirect the output"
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
    let shown = Shown {
        place: Some(written.place),
        removed: written.removed,
        ..Shown::of(written.contents)
    };
    Answer::of(output, &shown, || {
        let place = shown.place.as_deref().unwrap_or_default();
        let removed = shown.removed.iter();
        let removed = removed.map(|name| format!("Removed: {name}\n"));
        format!(
            "Success: {place} is complete\n{}{}",
            shown.text(),
            removed.collect::<String>()
        )
    })
}

async fn into_file(client: &AdminClient, path: &Path, seal: SealWith) -> Result<Written, Failure> {
    if path.as_os_str().as_bytes().ends_with(b"/") {
        return Err(local(path, &io::ErrorKind::NotFound.into()));
    }
    let folder = match path.parent() {
        Some(folder) if !folder.as_os_str().is_empty() => folder,
        _ => Path::new("."),
    };
    let (contents, path) = on_disk(client, folder, |_| path.to_owned(), seal).await?;
    Ok(Written {
        place: path.display().to_string(),
        contents,
        removed: Vec::new(),
    })
}

async fn into_folder(
    client: &AdminClient,
    folder: &Path,
    keep: Option<usize>,
    seal: SealWith,
) -> Result<Written, Failure> {
    let name = |contents: &Contents| folder.join(dated::name(contents));
    let (contents, path) = on_disk(client, folder, name, seal).await?;
    let mut removed = Vec::new();
    if let Some(keep) = keep {
        let names = names(folder).map_err(|error| local(folder, &error))?;
        for name in dated::surplus(&names, &contents.cluster, keep) {
            let old = folder.join(name);
            fs::remove_file(&old).map_err(|error| local(&old, &error))?;
            removed.push(name.to_owned());
        }
    }
    Ok(Written {
        place: path.display().to_string(),
        contents,
        removed,
    })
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
    let mut names = bucket.names(folder).await?;
    let lock = seal.lock()?;
    // A node must not wait for a slow store.
    let part = tempfile::tempfile().map_err(|error| scratch(&error))?;
    let (contents, part) = sealed(client, BufWriter::new(part), &lock).await?;
    let part = part.into_inner().map_err(|error| scratch(error.error()))?;
    let name = dated::name(&contents);
    bucket.put(&in_folder(folder, &name), part).await?;
    let place = format!("{place}/{name}");
    names.push(name);
    let mut removed = Vec::new();
    for name in keep
        .iter()
        .flat_map(|keep| dated::surplus(&names, &contents.cluster, *keep))
    {
        bucket.delete(&in_folder(folder, name)).await?;
        removed.push(name.to_owned());
    }
    Ok(Written {
        place,
        contents,
        removed,
    })
}

/// Writes a backup beside its place in `folder`, and gives it its name when it is complete.
async fn on_disk(
    client: &AdminClient,
    folder: &Path,
    name: impl FnOnce(&Contents) -> PathBuf,
    seal: SealWith,
) -> Result<(Contents, PathBuf), Failure> {
    // Before anybody types a passphrase. An interrupt at that question must leave no file.
    drop(new_part(folder).map_err(|error| local(folder, &error))?);
    let lock = seal.lock()?;
    let part = new_part(folder).map_err(|error| local(folder, &error))?;
    let (contents, part) = sealed(client, BufWriter::new(part), &lock).await?;
    let path = name(&contents);
    let keep = || -> io::Result<()> {
        let part = part.into_inner().map_err(io::IntoInnerError::into_error)?;
        part.as_file().sync_all()?;
        part.persist(&path)?;
        File::open(folder)?.sync_all()
    };
    keep().map_err(|error| local(&path, &error))?;
    Ok((contents, path))
}

/// A new file for a backup, which is locked as long as somebody writes it. Removes those of programs that were killed.
fn new_part(folder: &Path) -> io::Result<NamedTempFile> {
    for entry in fs::read_dir(folder)?.flatten() {
        let is_part = entry.file_name().as_bytes().starts_with(PART.as_bytes());
        let is_left = || File::open(entry.path()).is_ok_and(|file| file.try_lock().is_ok());
        if is_part && is_left() {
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
) -> Result<(Contents, W), Failure> {
    enum Now<W: Write> {
        First(W, Vec<u8>),
        Rest(Contents, Box<age::Sealer<W>>),
        Failed,
    }
    let failed =
        |error: io::Error| Failure::Local(format!("the backup cannot be written: {error}"));
    let mut now = Now::First(out, Vec::new());
    let take = |piece: &[u8]| -> Result<(), Failure> {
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
                let contents: Contents =
                    serde_json::from_slice(&begun[..end]).map_err(|_| odd())?;
                write_label(&mut out, &contents.label).map_err(failed)?;
                let mut out = age::seal(out, lock).map_err(failed)?;
                out.write_all(&begun).map_err(failed)?;
                Now::Rest(contents, Box::new(out))
            }
            Now::Failed => return Err(odd()),
        };
        Ok(())
    };
    told("the backup is being written", client.backup(take)).await?;
    match now {
        Now::Rest(contents, out) => Ok((contents, out.finish().map_err(failed)?)),
        Now::First(..) | Now::Failed => Err(odd()),
    }
}

fn odd() -> Failure {
    Failure::Local(
        "what the node sent is no backup: use the `xmpp` command of its release".to_owned(),
    )
}
