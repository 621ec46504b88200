//! `xmpp backup` writes everything that a cluster has into one sealed file, and `xmpp restore` begins a cluster with it.
//!
//! The file is sealed here, not by the node: see the crate `xmpp-backup` for its format.

mod bucket;
mod ca;
mod choice;
mod dated;
mod place;
pub(super) mod restore;
mod secrets;
mod shown;
mod volume;
mod writing;

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::num::NonZeroU16;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use serde::Serialize;
use xmpp_backup::age::{self, Header, Identity};
use xmpp_backup::{Fault, read_label};
use xmpp_node_api::backup::{Contents, MAX_LINE_BYTES};

use self::bucket::StoreOptions;
use self::place::{Found, Place, Source};
use self::secrets::{OpenWith, SealWith};
use self::shown::{Shown, Warning};
use super::target::Target;
use super::{Answer, Failure, Output};

/// Bytes of the file that are read at a time.
const PIECE_BYTES: usize = 64 * 1024;

#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
pub(super) struct BackupCommand {
    #[command(subcommand)]
    command: Option<Other>,
    /// Destination: a file, a directory, s3://BUCKET/PREFIX, or `-` for standard output. In a directory or bucket, the
    /// backup gets a timestamped name. An existing backup file is replaced only after the new backup is complete.
    #[arg(required = true)]
    place: Option<Place>,
    /// Number of this cluster's backups to keep in the directory or bucket. Older backups are deleted; the new one is
    /// always kept.
    #[arg(long, value_name = "NUMBER")]
    keep: Option<NonZeroU16>,
    #[command(flatten)]
    seal: SealWith,
    #[command(flatten)]
    store: StoreOptions,
}

#[derive(Debug, Subcommand)]
enum Other {
    /// List the backups in a directory or S3 bucket, newest first.
    List(Source),
    /// Show the metadata of a backup. With the passphrase or key, also summarize its contents.
    Show {
        #[command(flatten)]
        source: Source,
        #[command(flatten)]
        open: OpenWith,
    },
    /// Extract the domain CA from a backup as domain-ca.crt and domain-ca.key.
    Ca {
        #[command(flatten)]
        source: Source,
        /// Output directory. Existing files are never overwritten.
        folder: PathBuf,
        #[command(flatten)]
        open: OpenWith,
    },
    /// Generate a key pair for backup encryption, and print the public key for `--recipient`.
    Key {
        /// File to create for the private key. Store it separately from the cluster's disks.
        file: PathBuf,
    },
}

impl BackupCommand {
    pub(super) async fn execute(self, target: &Target, output: Output) -> Result<Answer, Failure> {
        match (self.command, self.place) {
            // After an option, clap reads the name of a subcommand as the place.
            (None, Some(Place::Path(path)))
                if path.to_str().is_some_and(Other::has_subcommand) && !path.exists() =>
            {
                Err(Failure::Usage(format!(
                    "put the options after `xmpp backup {}`",
                    path.display()
                )))
            }
            (Some(Other::Show { source, open }), _) => show(&source, &open, output).await,
            (
                Some(Other::Ca {
                    source,
                    folder,
                    open,
                }),
                _,
            ) => ca::extract(&source, &open, &folder, output).await,
            (Some(Other::List(source)), _) => {
                let names = source.list().await?;
                Answer::of(output, &names, || match names.is_empty() {
                    true => "No backups found\n".to_owned(),
                    false => names.join("\n") + "\n",
                })
            }
            (Some(Other::Key { file }), _) => new_key(&file, output),
            (None, Some(place)) => {
                let keep = self.keep.map(|keep| usize::from(keep.get()));
                let client = target.client()?;
                let written =
                    writing::write(&client, &place, keep, &self.store, self.seal, output).await;
                // Also after a failure, whose cause may be the volume, unless that was the node's.
                if let (Place::Path(folder), Some(keep)) = (&place, keep)
                    && !matches!(written, Err(Failure::Client(_)))
                {
                    volume::report(&client, folder, keep).await;
                }
                written
            }
            (None, None) => Err(Failure::Usage("the PLACE argument is required".to_owned())),
        }
    }
}

/// A backup whose label was read, and whose content can be.
struct Open {
    /// Its name for messages.
    name: PathBuf,
    content: BufReader<age::Opener<Box<dyn BufRead + Send>>>,
    contents: Contents,
    /// The first line of the content.
    line: Vec<u8>,
}

fn open(found: Found, with: &OpenWith) -> Result<Open, Failure> {
    let Found { name, mut input } = found;
    let refused = |fault: &Fault| unusable(&name, fault);
    let label = read_label(&mut input).map_err(|fault| refused(&fault))?;
    let header = Header::read(&mut input).map_err(|fault| refused(&fault))?;
    let key = with.key(header.kind())?;
    let content = header.open(input, &key).map_err(|fault| refused(&fault))?;
    let mut content = BufReader::with_capacity(PIECE_BYTES, content);
    let mut line = Vec::new();
    let mut first = content.by_ref().take(MAX_LINE_BYTES as u64);
    first
        .read_until(b'\n', &mut line)
        .map_err(|error| local(&name, &error))?;
    let contents: Contents = serde_json::from_slice(&line).map_err(|_| refused(&Fault::Damaged))?;
    // The label in clear can be changed by anybody.
    if contents.label != label {
        return Err(refused(&Fault::Damaged));
    }
    Ok(Open {
        name,
        content,
        contents,
        line,
    })
}

async fn show(source: &Source, with: &OpenWith, output: Output) -> Result<Answer, Failure> {
    let chosen = source.choose().await?;
    let mut found = chosen.fetch().await?;
    let mut shown = match with.is_given() {
        false => {
            let label = read_label(&mut found.input);
            Shown::closed(label.map_err(|fault| unusable(&found.name, &fault))?)
        }
        true => {
            let mut open = open(found, with)?;
            // Only its end shows that a backup is complete.
            io::copy(&mut open.content, &mut io::sink())
                .map_err(|error| local(&open.name, &error))?;
            Shown::of(open.contents)
        }
    };
    if chosen.place != source.place {
        shown.place = Some(chosen.place.to_string());
    }
    shown.warnings = chosen.doubts;
    Answer::of(output, &shown, || shown.place_line() + &shown.text())
}

fn new_key(path: &Path, output: Output) -> Result<Answer, Failure> {
    let identity = Identity::generate().map_err(|error| Failure::Local(error.to_string()))?;
    let recipient = identity.recipient().to_string();
    let write = || -> io::Result<()> {
        use std::os::unix::fs::OpenOptionsExt as _;
        // An existing key may open backups that are still needed.
        let mut file = File::options()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(path)?;
        writeln!(file, "# public key: {recipient}\n{}", *identity.expose())?;
        file.sync_all()
    };
    write().map_err(|error| local(path, &error))?;
    #[derive(Serialize)]
    struct Key {
        recipient: String,
    }
    let key = Key { recipient };
    Answer::of(output, &key, || format!("{}\n", key.recipient))
}

/// The failure for a file that is no usable backup.
fn unusable(path: &Path, fault: &Fault) -> Failure {
    let fix = match fault {
        Fault::Newer => "install that release on this host",
        Fault::Closed(_) => "use the passphrase or key that the backup was encrypted with",
        _ => "use another backup; `xmpp backup show <file>` prints the creation time of a backup",
    };
    Failure::refused(format!("{}: {fault}", path.display()), fix)
}

/// The failure for a file that cannot be read or written.
fn local(path: &Path, error: &io::Error) -> Failure {
    match error
        .get_ref()
        .and_then(|inner| inner.downcast_ref::<Fault>())
    {
        Some(fault) => unusable(path, fault),
        None => super::home::local(path, error),
    }
}

#[cfg(test)]
mod tests;
