//! `kubectl xmpp backup`: the Jobs of `spec.backup`, and backups in local files.

mod list;

use std::path::{Path, PathBuf};
use std::process::Stdio;

use clap::{ArgGroup, Subcommand};
use kube::ResourceExt as _;
use serde::Serialize;
use xmpp_node_api::shell::word;

use super::failure::Failure;
use super::kubectl::{Input, run};
use super::picture::unknown_settings;
use super::remote::{Passed, Remote, open, unusable, words};
use super::{Answer, finish};
use crate::api::to_json;
use crate::crd::status::BackupStatus;
use crate::model::cluster::Cluster;
use crate::model::names::Names;

#[derive(Debug, Subcommand)]
pub(super) enum BackupCommand {
    /// List the backups that can be restored, and the recent Jobs.
    List,
    /// Show the schedule and the result of the last backup Job.
    Show,
    /// Create a backup now, in a local file or at the destination of spec.backup.
    #[command(alias = "create", group = ArgGroup::new("encryption").requires("file"))]
    Add {
        /// The new local file. Default: start a Job that writes to the destination of spec.backup.
        #[arg(requires = "encryption")]
        file: Option<PathBuf>,
        /// Encrypt the file for this age public key. Can be repeated.
        #[arg(long, value_name = "KEY", group = "encryption")]
        recipient: Vec<String>,
        /// Encrypt the file with the passphrase in this local file; `-` for standard input.
        #[arg(long, value_name = "FILE", group = "encryption")]
        passphrase_file: Option<PathBuf>,
    },
    #[command(hide = true, aliases = ["remove", "delete"])]
    Set(Passed),
}

#[derive(Serialize)]
struct ScheduleOutput<'a> {
    schedule: &'a str,
    status: &'a BackupStatus,
}

#[derive(Serialize)]
struct DownloadOutput<'a> {
    file: &'a str,
}

impl BackupCommand {
    pub(super) async fn execute(self, remote: &Remote<'_>) -> Result<u8, Failure> {
        let kubectl = &remote.kubectl;
        match self {
            Self::List => list::execute(remote).await,
            Self::Show => show(remote).map(|it| finish(&it)),
            Self::Add { file: None, .. } => {
                let schedule = scheduled(remote)?.0.backup();
                let mut conditions = remote.resource.status.iter().flat_map(|it| &it.conditions);
                if conditions.any(|it| it.type_ == "BackupsReady" && it.reason == "Isolated") {
                    return Err(Failure::refused(
                        "the cluster is isolated, and spec.backup may name the location of its original's backups",
                        "use spec.backup.volume.size, or download a backup with `kubectl xmpp backup add FILE --passphrase-file FILE`",
                    ));
                }

                let job = format!("{schedule}-{}", jiff::Timestamp::now().as_second());
                run(kubectl.with(&["create", "job", &job, &format!("--from=cronjob/{schedule}")]))
                    .await
            }
            Self::Add {
                file: Some(file),
                recipient,
                passphrase_file,
            } => {
                let mut arguments = words(&["backup", "-"]);
                arguments.extend(recipient.iter().map(|it| format!("--recipient={it}")));
                arguments.extend(
                    passphrase_file
                        .as_ref()
                        .map(|_| "--passphrase-file=-".to_owned()),
                );
                let input = passphrase_file.as_deref().map_or(Ok(Input::None), open)?;
                download(remote, &arguments, input, &file).await
            }
            Self::Set(_) => Err(Failure::usage(
                "the backup schedule is set in spec.backup, and the number of backups to keep in spec.backup.keep",
                format!(
                    "kubectl --namespace {} edit xmppcluster {}",
                    word(kubectl.namespace),
                    word(remote.resource.name_any())
                ),
            )),
        }
    }
}

/// The names and the schedule of a cluster that has scheduled backups.
fn scheduled<'a>(remote: &'a Remote<'_>) -> Result<(Names, &'a str), Failure> {
    let resource = &remote.resource;
    match &resource.spec.backup {
        Some(backup) => Ok((
            Cluster::new(resource, &unknown_settings()).names,
            &backup.schedule,
        )),
        None => Err(Failure::refused(
            format!(
                "XmppCluster {} has no scheduled backups",
                resource.name_any()
            ),
            "set spec.backup, or download a backup with `kubectl xmpp backup add FILE --passphrase-file FILE`",
        )),
    }
}

fn show(remote: &Remote<'_>) -> Result<Answer, Failure> {
    let (_, schedule) = scheduled(remote)?;
    let last = remote
        .resource
        .status
        .as_ref()
        .and_then(|it| it.backup.clone())
        .unwrap_or_default();
    let value = to_json(&ScheduleOutput {
        schedule,
        status: &last,
    });
    Ok(Answer::of(remote.kubectl.output, &value, || {
        let [time, result, success] = [&last.last_time, &last.last_result, &last.last_success_time]
            .map(|it| it.as_deref().unwrap_or("none"));
        format!(
            "Schedule     : {schedule}\nLast attempt : {time}\nLast result  : {result}\nLast success : {success}\n"
        )
    }))
}

/// Writes the output of a command to a new private file, which gets its name only if the command
/// succeeds.
async fn download(
    remote: &Remote<'_>,
    arguments: &[String],
    input: Input,
    path: &Path,
) -> Result<u8, Failure> {
    if path == Path::new("-") || path.symlink_metadata().is_ok() {
        return Err(Failure::usage(
            format!("{} already exists or is not a file name", path.display()),
            "specify a file that does not exist yet",
        ));
    }
    let failed = |error| unusable(path, &error);
    let file = tempfile::NamedTempFile::new_in(path.parent().unwrap_or(path)).map_err(failed)?;
    let output = Stdio::from(file.reopen().map_err(failed)?);
    let code = tokio::select! {
        code = remote.xmpp(arguments, input, output) => code?,
        // Returning deletes the incomplete file.
        Ok(()) = tokio::signal::ctrl_c() => 1,
    };
    if code != 0 {
        return Ok(code);
    }
    file.as_file().sync_all().map_err(failed)?;
    file.persist_noclobber(path)
        .map_err(|it| failed(it.error))?;
    let name = path.display().to_string();
    Ok(finish(&Answer::of(
        remote.kubectl.output,
        &to_json(&DownloadOutput { file: &name }),
        || format!("Success: wrote the backup to {name}\n"),
    )))
}
