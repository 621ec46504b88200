//! `xmpp erasure`: lists, cancels and completes the erasures that wait for the end of a grace
//! period.

use bytesize::ByteSize;
use clap::{Args, Subcommand};
use xmpp_admin::connection::AdminClient;
use xmpp_admin::nearest::instead;
use xmpp_node_api::admin::{
    ErasureTarget, ListedFile, MAX_ERASURE_TARGETS, PendingErasure, Request, call,
};

use crate::commands::room;
use crate::confirm::{Erasure, InScripts, current_settings};
use crate::terminal::inline;
use crate::{Answer, Failure, Output, managed};

#[derive(Debug, Subcommand)]
pub(super) enum ErasureCommand {
    /// List the pending erasures and when they are due.
    List,
    /// List the files that wait for the erasure `left-files`.
    Files,
    /// Erase the data now, without waiting for the end of the grace period.
    Now {
        #[command(flatten)]
        chosen: Chosen,
        /// Skip the confirmation prompt.
        #[arg(long)]
        yes: bool,
    },
    /// Cancel an erasure and restore the data that was scheduled for erasure. On Kubernetes, revert
    /// the manifest change instead.
    Cancel {
        #[command(flatten)]
        chosen: Chosen,
    },
}

#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
pub(super) struct Chosen {
    /// Targets as printed by `xmpp erasure list`, such as `user/ann` or `archive/30`.
    #[arg(value_name = "TARGET")]
    targets: Vec<ErasureTarget>,
    /// All pending erasures.
    #[arg(long)]
    all: bool,
}

impl ErasureCommand {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        let pending = list(client).await?;
        match self {
            Self::List => Answer::of(output, &pending, || shown(&pending)),
            Self::Files => {
                let files = left_files(client).await?;
                Answer::of(output, &files, || shown_files(&files))
            }
            Self::Now { chosen, yes } => {
                let targets = chosen.among(&pending)?;
                let erasure = Erasure {
                    warning: "The grace period ends now".to_owned(),
                    targets: &targets,
                    rooms: &[],
                    word: "erase",
                    in_scripts: InScripts::Proceeds,
                };
                erasure.confirm(client, yes).await?;
                send(client, &targets, |targets| Request::EraseNow { targets }).await?;
                Answer::of(output, &targets, || done(&targets, "erased"))
            }
            Self::Cancel { chosen } => {
                managed::refuse_with("revert the edit that scheduled the erasure")?;
                let targets = chosen.among(&pending)?;
                restore_default_service(client, &targets).await?;
                send(client, &targets, |targets| Request::CancelErasure {
                    targets,
                })
                .await?;
                Answer::of(output, &targets, || done(&targets, "restored"))
            }
        }
    }
}

impl Chosen {
    /// A node ignores a target that is not pending, but for a person that is a mistake.
    fn among(self, pending: &[PendingErasure]) -> Result<Vec<ErasureTarget>, Failure> {
        let pending: Vec<ErasureTarget> = pending.iter().map(|it| it.target.clone()).collect();
        if let Some(unknown) = self.targets.iter().find(|it| !pending.contains(it)) {
            let known: Vec<String> = pending.iter().map(ToString::to_string).collect();
            let known = known.iter().map(String::as_str);
            return Err(Failure::refused(
                format!("no erasure of {unknown} is pending"),
                instead(&unknown.to_string(), known, "xmpp erasure list"),
            ));
        }
        Ok(if self.all { pending } else { self.targets })
    }
}

pub(super) async fn list(client: &AdminClient) -> Result<Vec<PendingErasure>, Failure> {
    Ok(client.request(call::ListErasures {}).await?)
}

async fn left_files(client: &AdminClient) -> Result<Vec<ListedFile>, Failure> {
    let mut files = Vec::new();
    let mut request = call::ListLeftFiles { after: None };
    loop {
        let page = client.request(request.clone()).await?;
        files.extend(page.files);
        request.after = page.next;
        if request.after.is_none() {
            return Ok(files);
        }
    }
}

/// Makes the former default room service the default again, unless there is another.
/// `cancel_erasure` would leave it a further one.
async fn restore_default_service(
    client: &AdminClient,
    targets: &[ErasureTarget],
) -> Result<(), Failure> {
    for target in targets {
        if let ErasureTarget::RoomService { domain } = target
            && let settings = current_settings(client, Some(domain)).await?
            && let Some(service) = settings
                .room_service
                .filter(|_| settings.was_default_service)
            && room::services(client).await?.domain.is_none()
        {
            let request = Request::ServeRooms {
                domain: Some(service.domain),
                creators: service.creators,
                owners: service.owners,
            };
            client.call(&request).await?;
        }
    }
    Ok(())
}

async fn send(
    client: &AdminClient,
    targets: &[ErasureTarget],
    request: impl Fn(Vec<ErasureTarget>) -> Request,
) -> Result<(), Failure> {
    for part in targets.chunks(MAX_ERASURE_TARGETS) {
        client.call(&request(part.to_vec())).await?;
    }
    Ok(())
}

const NONE: &str = "No erasure is pending\n";

fn shown(pending: &[PendingErasure]) -> String {
    if pending.is_empty() {
        return NONE.to_owned();
    }
    let heading = ["ERASED AT", "OUT OF SERVICE SINCE", "TARGET"].map(str::to_owned);
    let row = |it: &PendingErasure| {
        let since = match it.target.stays_in_service() {
            true => "still in service".to_owned(),
            false => it.since.shown(),
        };
        [it.due.shown(), since, it.target.to_string()]
    };
    let rows = [heading].into_iter().chain(pending.iter().map(row));
    rows.map(|[due, since, target]| format!("{due:<20}  {since:<20}  {target}\n"))
        .collect()
}

fn shown_files(files: &[ListedFile]) -> String {
    if files.is_empty() {
        return "No file waits for the erasure left-files\n".to_owned();
    }
    let heading = ["UPLOADED AT", "SIZE", "UPLOADER", "NAME"].map(str::to_owned);
    let row = |it: &ListedFile| {
        let owner = inline(it.owner.as_deref().unwrap_or_default());
        [
            it.time.shown(),
            ByteSize(it.bytes).to_string(),
            owner,
            inline(&it.name),
        ]
    };
    let rows = [heading].into_iter().chain(files.iter().map(row));
    rows.map(|[time, size, owner, name]| format!("{time:<20}  {size:<10}  {owner:<30}  {name}\n"))
        .collect()
}

fn done(targets: &[ErasureTarget], verb: &str) -> String {
    if targets.is_empty() {
        return NONE.to_owned();
    }
    let line = |it: &ErasureTarget| format!("Success: {verb} {}\n", it.described());
    targets.iter().map(line).collect()
}
