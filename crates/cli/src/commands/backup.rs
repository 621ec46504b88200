//! `xmpp backup` writes everything that a cluster has into one sealed file, or what has changed
//! since the last backup. `xmpp restore` begins a cluster with it.
//!
//! The file is sealed here, not by the node: see the crate `xmpp-backup` for its format.

pub(super) mod accounts;
pub(super) mod address;
mod bucket;
mod ca;
pub(super) mod chain;
mod choice;
mod dated;
mod identify;
mod location;
pub(super) mod monitoring;
pub(super) mod progress;
mod replacing;
pub(super) mod restored_ca;
pub(super) mod secrets;
pub(super) mod sending;
pub(super) mod shown;
mod verify;
mod volume;
mod writing;

use std::fs::File;
use std::io::{self, Write};
use std::num::NonZeroU16;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use serde::Serialize;
use xmpp_admin::connection::ClientError;
use xmpp_backup::age::{Identity, Key};
use xmpp_backup::{BackupError, Head, Locked, Opened};
use xmpp_node_api::admin::AdminError;
use xmpp_node_api::shell::word;

use self::address::{BackupAddress, Chosen, Source};
use self::bucket::StoreOptions;
use self::progress::{Meter, ProgressOption};
use self::secrets::{OpenWith, SealWith};
use self::shown::{Shown, Warning};
use self::verify::VerifyCommand;
use self::writing::Policy;
use crate::target::Target;
use crate::{Answer, Failure, Output, managed};

/// Bytes of the file that are read at a time.
const PIECE_BYTES: usize = 64 * 1024;
const FULL_EVERY_DAYS: u16 = 7;

#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
pub(super) struct BackupCommand {
    #[command(subcommand)]
    command: Option<Other>,
    /// Destination: a file, a directory, s3://BUCKET/PREFIX, or `-` for standard output. In a
    /// directory or bucket, the backup gets a timestamped name. An existing backup file is
    /// replaced only after the new backup is complete.
    #[arg(required = true)]
    place: Option<BackupAddress>,
    /// Number of this cluster's backups to keep in the directory or bucket. Older backups are
    /// deleted, unless a retained incremental backup depends on them. Damaged backups do not
    /// count. The new backup is always kept.
    #[arg(long, value_name = "NUMBER")]
    keep: Option<NonZeroU16>,
    /// Write only what has changed since the newest backup in the directory or bucket. A restore
    /// then needs all files back to the last full backup [env: XMPP_BACKUP_INCREMENTAL=true].
    #[arg(long)]
    incremental: bool,
    /// With --incremental, write a full backup when the last one is this many days old [env:
    /// XMPP_BACKUP_FULL_EVERY; default: 7].
    #[arg(long, value_name = "DAYS")]
    full_every: Option<NonZeroU16>,
    /// Age of the last successful backup at which the doctor and the alerts warn, such as 8d, or
    /// `off`. The cluster keeps the value [env: XMPP_BACKUP_MAX_AGE; default: 36h with --keep
    /// or --incremental].
    #[arg(long, value_name = "DURATION", value_parser = monitoring::parse_max_age)]
    max_age: Option<u32>,
    #[command(flatten)]
    seal: SealWith,
    #[command(flatten)]
    store: StoreOptions,
    #[command(flatten)]
    progress: ProgressOption,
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
    /// Verify a backup and its chain, or all backups in a directory or S3 bucket.
    ///
    /// Without the passphrase or key, only the checksums are checked. The exit code is 1 if a
    /// backup is missing, damaged or unchecked.
    Verify(VerifyCommand),
    /// Extract the domain CA from a backup as domain-ca.crt and domain-ca.key.
    Ca {
        #[command(flatten)]
        source: Source,
        /// Output directory. Existing files are never overwritten.
        folder: PathBuf,
        #[command(flatten)]
        open: OpenWith,
    },
    /// For the operator: check that a backup can replace the data of a cluster.
    #[command(hide = true)]
    CheckRestore(replacing::Check),
    /// For the operator: delete the rows of a stopped cluster from PostgreSQL.
    #[command(hide = true)]
    ClearDatabase(replacing::Replaced),
    /// Generate a key pair for backup encryption, and print the public key for `--recipient`.
    Key {
        /// File to create for the private key. Store it separately from the cluster's disks.
        file: PathBuf,
    },
}

impl BackupCommand {
    pub(super) async fn execute(self, target: &Target, output: Output) -> Result<Answer, Failure> {
        let full_every = self.full_every_days();
        match (self.command, self.place) {
            // After an option, clap reads the name of a subcommand as the place.
            (None, Some(BackupAddress::Path(path)))
                if path.to_str().is_some_and(Other::has_subcommand) && !path.exists() =>
            {
                Err(Failure::Usage(format!(
                    "put the options after `xmpp backup {}`",
                    word(path.display())
                )))
            }
            (Some(Other::Show { source, open }), _) => show(&source, open, output).await,
            (Some(Other::Verify(command)), _) => command.execute(output).await,
            (
                Some(Other::Ca {
                    source,
                    folder,
                    open,
                }),
                _,
            ) => ca::extract(&source, open, &folder, output).await,
            (Some(Other::List(source)), _) => {
                let names = source.list().await?;
                Answer::of(output, &names, || match names.is_empty() {
                    true => "No backups found\n".to_owned(),
                    false => names.join("\n") + "\n",
                })
            }
            (Some(Other::CheckRestore(command)), _) => command.execute(output).await,
            (Some(Other::ClearDatabase(cluster)), _) => cluster.clear_database().await,
            (Some(Other::Key { file }), _) => new_key(&file, output),
            (None, Some(place)) => {
                let policy = Policy {
                    keep: self.keep.map(|keep| usize::from(keep.get())),
                    full_every_days: full_every?,
                };
                let max_age = monitoring::max_age(self.max_age)?;
                let client = target.client_of_any_release()?;
                let meter = Meter::new(self.progress, output);
                let written = writing::write(
                    &client,
                    &place,
                    policy,
                    &self.store,
                    self.seal,
                    &meter,
                    output,
                )
                .await;

                monitoring::report(&client, written.is_ok(), policy, max_age).await;
                // The volume is also reported after a failure, which it may have caused, unless the
                // node has failed.
                if let (BackupAddress::Path(folder), Some(keep)) = (&place, policy.keep)
                    && !matches!(written, Err(Failure::Client(_)))
                {
                    volume::report(&client, folder, keep, policy.full_every_days).await;
                }
                written
            }
            (None, None) => Err(Failure::Usage("the PLACE argument is required".to_owned())),
        }
    }

    /// `None` if the backup is not incremental. The variables are for the operator, whose images
    /// may have a release without the options.
    fn full_every_days(&self) -> Result<Option<u16>, Failure> {
        if !self.incremental && !is_on("XMPP_BACKUP_INCREMENTAL") {
            return match self.full_every {
                Some(_) => Err(Failure::Usage(
                    "--full-every requires --incremental".to_owned(),
                )),
                None => Ok(None),
            };
        }
        let days = match (self.full_every, set("XMPP_BACKUP_FULL_EVERY")) {
            (None, Some(text)) => Some(text.parse().map_err(|_| {
                Failure::Usage(
                    "XMPP_BACKUP_FULL_EVERY must be a number of days, at least 1".to_owned(),
                )
            })?),
            (days, _) => days,
        };
        Ok(Some(days.map_or(FULL_EVERY_DAYS, NonZeroU16::get)))
    }
}

/// Runs work that reads files or objects on a thread.
pub(super) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Failure> + Send + 'static,
) -> Result<T, Failure> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|error| Failure::Local(error.to_string()))?
}

/// Decrypts the first line of a backup. Also returns the key, and the length of the file if it is
/// known. Blocks.
fn open(
    chosen: &Chosen,
    with: &OpenWith,
    meter: &Meter,
) -> Result<(Opened, Key, Option<u64>), Failure> {
    let failed = |error| local(chosen.place.to_string().as_ref(), &error);
    let (input, bytes) = chosen.read(meter).map_err(failed)?;
    let file = Locked::read(input).map_err(failed)?;
    let key = with.key(file.kind())?;
    Ok((file.open(&key).map_err(failed)?, key, bytes))
}

async fn show(source: &Source, with: OpenWith, output: Output) -> Result<Answer, Failure> {
    let chosen = source.choose().await?;
    let meter = Meter::new(ProgressOption::default(), output);
    let (mut shown, chosen) = blocking(move || {
        let failed = |error| local(chosen.place.to_string().as_ref(), &error);
        let shown = if with.is_given() {
            let (mut file, _, bytes) = open(&chosen, &with, &meter)?;
            let _watch = meter.watch("reading the backup", bytes);
            file.check().map_err(failed)?;
            Shown::of(file.contents).following(chain::parent(&file.head))
        } else {
            let read = chosen
                .read(&meter)
                .and_then(|mut it| Ok(Head::read(&mut it.0)?));
            let head = read.map_err(failed)?;
            Shown::closed(head.label.clone()).following(chain::parent(&head))
        };
        Ok((shown, chosen))
    })
    .await?;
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
    struct Public {
        recipient: String,
    }
    let key = Public { recipient };
    Answer::of(output, &key, || format!("{}\n", key.recipient))
}

/// The failure for a file that is no usable backup.
fn unusable(path: &Path, fault: &BackupError) -> Failure {
    let fix = match fault {
        BackupError::Newer => managed::either(
            "install that release on this host",
            "set spec.image to that release",
        ),
        BackupError::Closed(_) => {
            "use the passphrase or key that the backup was encrypted with".to_owned()
        }
        _ => managed::either(
            "use another backup; `xmpp backup show <file>` prints the creation time of a backup",
            "use another backup; `kubectl xmpp backup list` shows them",
        ),
    };
    Failure::refused(format!("{}: {fault}", path.display()), fix)
}

/// The failure for a file that cannot be read or written.
fn local(path: &Path, error: &io::Error) -> Failure {
    let inner = error.get_ref();
    if let Some(refusal) = inner.and_then(|it| it.downcast_ref::<AdminError>()) {
        return ClientError::Refused(refusal.clone()).into();
    }
    match inner.and_then(|it| it.downcast_ref::<BackupError>()) {
        Some(fault) => unusable(path, fault),
        None => crate::home::local(path, error),
    }
}

/// The value of a variable, without the line break that a Secret made of a file often has.
pub(super) fn set(variable: &str) -> Option<String> {
    let value = std::env::var(variable).ok()?;
    Some(value.trim().to_owned()).filter(|value| !value.is_empty())
}

fn is_on(variable: &str) -> bool {
    set(variable).is_some_and(|value| value.eq_ignore_ascii_case("true"))
}

#[cfg(test)]
mod tests;
