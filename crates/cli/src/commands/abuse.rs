//! `xmpp abuse`: shows who uses the shared resources, and deletes what a complaint is about.

mod shown;

use clap::{Args, Subcommand};
use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::{
    ErasedMessage, ErasureScope, MessagePage, MessageSearch, Request, Secret, call,
};
use xmpp_node_api::time::Timestamp;

use crate::commands::user::details;
use crate::confirm::{Erasure, InScripts, described, is_interactive, note_erased};
use crate::{Answer, Failure, Output, done, prompt};

#[derive(Debug, Subcommand)]
pub(super) enum AbuseCommand {
    /// Show the top consumers of CPU time and of each storage budget.
    Top {
        /// Number of entries per resource, up to 100 [default: 5].
        #[arg(long, value_name = "NUMBER")]
        limit: Option<u32>,
    },
    /// Search the messages of a user or room, and print the newest matches with their IDs. Each
    /// search is logged.
    FindMessages {
        /// Name or address of the user, or the full address of the room.
        owner: String,
        /// Filter by conversation partner (for a user) or by sender nickname (for a room).
        #[arg(long, value_name = "ADDRESS|NICK")]
        with: Option<String>,
        /// Show only messages that contain these words.
        #[arg(long, value_name = "WORDS")]
        text: Option<String>,
        /// Show only messages up to this time, such as 2026-03-01 or 2026-03-01T12:00:00Z.
        #[arg(long, value_name = "TIME", value_parser = Timestamp::parse_end)]
        until: Option<Timestamp>,
        /// Show only messages that arrived before the one with this ID.
        #[arg(long, value_name = "ID", allow_hyphen_values = true)]
        before: Option<String>,
        /// Number of messages to show, up to 100 [default: 20].
        #[arg(long, value_name = "NUMBER")]
        limit: Option<u32>,
    },
    /// Delete one message from the archive of a user, or from the archive and the history of a
    /// room.
    DeleteMessage {
        /// Name or address of the user, or the full address of the room.
        owner: String,
        /// Message ID, as printed by `xmpp abuse find-messages`.
        id: String,
        /// In a direct chat, also delete the other local user's copy, and tell the apps of both.
        #[arg(long)]
        for_everyone: bool,
        #[command(flatten)]
        consent: Consent,
    },
    /// Show who uploaded a file.
    ShowFile {
        /// The URL of the file.
        url: String,
    },
    /// Delete one uploaded file.
    DeleteFile {
        /// The URL of the file.
        url: String,
        #[command(flatten)]
        consent: Consent,
    },
    /// Delete the messages queued for an offline user. The senders receive errors.
    DeleteOffline {
        /// Name or address of the recipient.
        name: String,
        /// Delete only the messages from this address or domain.
        #[arg(long, value_name = "ADDRESS")]
        from: Option<String>,
        #[command(flatten)]
        consent: Consent,
    },
    /// List the rooms that one user created.
    ListRooms {
        /// Room creator, as printed by `xmpp abuse top`.
        creator: String,
    },
    /// Destroy all rooms that one user created, and erase their archives.
    DestroyRooms {
        /// Room creator, as printed by `xmpp abuse top`.
        creator: String,
        #[command(flatten)]
        consent: Consent,
    },
}

#[derive(Debug, Args)]
pub(super) struct Consent {
    /// Skip the confirmation prompt.
    #[arg(long)]
    yes: bool,
}

impl Consent {
    pub(super) fn is_needed(&self) -> bool {
        !self.yes && is_interactive()
    }
}

impl AbuseCommand {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        match self {
            Self::Top { limit } => {
                let all = client.request(call::TopConsumers { limit }).await?;
                Answer::of(output, &all, || shown::consumers(&all))
            }
            Self::FindMessages {
                owner,
                with,
                text,
                until,
                before,
                limit,
            } => {
                let text = text.map(Secret::new);
                let page = messages(
                    client,
                    MessageSearch {
                        owner,
                        with,
                        text,
                        until,
                        before,
                        limit,
                        ..MessageSearch::default()
                    },
                )
                .await?;
                Answer::of(output, &page, || shown::messages(&page))
            }
            Self::DeleteMessage {
                owner,
                id,
                for_everyone,
                consent,
            } => {
                let scope = ErasureScope {
                    message: Some(ErasedMessage {
                        owner: owner.clone(),
                        id: id.clone(),
                        for_everyone,
                    }),
                    ..ErasureScope::default()
                };
                // The previous release cannot measure it, and the deletion reports any other fault.
                let size = client.request(call::MeasureErasure(scope)).await.ok();
                size.into_iter().for_each(note_erased);
                if consent.is_needed() {
                    let amounts = size.as_ref().and_then(described);
                    let amounts = amounts.map(|it| format!(": {it}")).unwrap_or_default();
                    let search = MessageSearch {
                        owner: owner.clone(),
                        id: Some(id.clone()),
                        ..MessageSearch::default()
                    };
                    let message = shown::messages(&messages(client, search).await?);
                    confirm(&format!(
                        "{message}This permanently erases that message, with its corrections and the files that no other message names{amounts}"
                    ))?;
                }
                let text = format!("deleted the message {id} of {owner}");
                let request = Request::DeleteMessage {
                    owner,
                    id,
                    for_everyone,
                };
                done(client, output, &request, &text).await
            }
            Self::ShowFile { url } => {
                let found = client
                    .request(call::ShowFile {
                        url: Secret::new(url),
                    })
                    .await?;
                Answer::of(output, &found, || shown::file(&found) + "\n")
            }
            Self::DeleteFile { url, consent } => {
                let url = Secret::new(url);
                if consent.is_needed() {
                    let found = client.request(call::ShowFile { url: url.clone() }).await?;
                    confirm(&format!("This permanently erases {}", shown::file(&found)))?;
                }
                let deleted = client.request(call::DeleteFile { url }).await?;
                Answer::of(output, &deleted, || {
                    format!("Success: deleted {}\n", shown::file(&deleted))
                })
            }
            Self::DeleteOffline {
                name,
                from,
                consent,
            } => {
                let user = details(client, &name).await?;
                let sender = from
                    .as_ref()
                    .map(|it| format!(" from {it}"))
                    .unwrap_or_default();
                let what = format!("the offline messages{sender} for {}", user.jid);
                if consent.is_needed() && user.waiting > 0 {
                    confirm(&format!(
                        "This permanently erases {what}; the user has {} offline messages in total",
                        user.waiting
                    ))?;
                }
                done(
                    client,
                    output,
                    &Request::DeleteOfflineMessages { name, from },
                    &format!("deleted {what}"),
                )
                .await
            }
            Self::ListRooms { creator } => {
                let found = client.request(call::ListCreatedRooms { creator }).await?;
                Answer::of(output, &found, || found.join("\n") + "\n")
            }
            Self::DestroyRooms { creator, consent } => {
                let erasure = Erasure {
                    warning: format!("All rooms created by {creator} will be removed"),
                    targets: &[],
                    rooms: &client
                        .request(call::ListCreatedRooms {
                            creator: creator.clone(),
                        })
                        .await?,
                    word: "destroy",
                    in_scripts: InScripts::Proceeds,
                };
                erasure.confirm(client, consent.yes).await?;
                let ended = client
                    .request(call::DestroyCreatedRooms { creator })
                    .await?;
                Answer::of(output, &ended, || {
                    ended
                        .iter()
                        .map(|it| format!("Success: destroyed {it}\n"))
                        .collect()
                })
            }
        }
    }
}

fn confirm(warning: &str) -> Result<(), Failure> {
    prompt::confirmed(warning, "delete", "--yes")
}

async fn messages(client: &AdminClient, search: MessageSearch) -> Result<MessagePage, Failure> {
    Ok(client.request(call::FindMessages(search.into())).await?)
}
