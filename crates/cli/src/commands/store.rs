//! `xmpp store`: shows and checks the store of messages, items of PEP and files, and moves it to
//! another database.

mod check;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use bytesize::ByteSize;
use clap::{Args, Subcommand, ValueEnum};
use serde_json::json;
use xmpp_admin::connection::AdminClient;
use xmpp_admin::progress::step;
use xmpp_admin::text::store_text;
use xmpp_doctor::status::check_text;
use xmpp_node_api::admin::{Request, Storage, call};
use xmpp_node_api::status::{NodeStatus, StoreBackend, StoreState, StoreStatus};

use crate::commands::chat::require_level;
use crate::confirm::current_settings;
use crate::kept::{self, Kept};
use crate::{Answer, Failure, Output, managed, prompt};

#[derive(Debug, Subcommand)]
pub(super) enum StoreCommand {
    /// Show the database type, size and health.
    #[command(visible_alias = "status")]
    Show,
    /// Show storage usage: users, files, databases and budgets.
    Usage,
    /// Check the stores of all members now, and repair damage from intact copies.
    ///
    /// Members also do this slowly in the background. Exits with 1 if damage remains or a member
    /// has no result. Does not apply to PostgreSQL.
    Check(check::Check),
    /// Move the store to another database while the cluster is running.
    ///
    /// If no store exists, it is created in that database. To cancel a move, specify the current
    /// database.
    Move(Move),
    /// Accept the loss of records that are missing from all reachable members and databases.
    AcceptGap {
        /// Skip the confirmation prompt.
        #[arg(long)]
        yes: bool,
    },
}

#[derive(Debug, Args)]
pub(super) struct Move {
    /// Target database.
    to: Database,
    /// File with the connection URL, such as `postgresql://user:password@host/database`, or `-`
    /// for standard input [default: a prompt].
    #[arg(long, value_name = "FILE")]
    url_file: Option<PathBuf>,
    /// PEM file with the CA of the database server [default: the current CA].
    // `--ca` is for the admin port.
    #[arg(long, value_name = "FILE")]
    ca_file: Option<PathBuf>,
    /// Remove the configured CA.
    #[arg(long, conflicts_with = "ca_file")]
    no_ca: bool,
    /// Return as soon as the move has started. Follow its progress with `xmpp store show`.
    #[arg(long)]
    no_wait: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Database {
    /// A file on each node.
    Sqlite,
    /// One server for all nodes.
    Postgresql,
}

impl StoreCommand {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        match self {
            Self::Show => show(&client.status().await?, "", output),
            Self::Usage => {
                let storage = client.request(call::ShowStorage {}).await?;
                Answer::of(output, &storage, || usage(&storage))
            }
            Self::Check(check) => check.execute(client, output).await,
            Self::Move(wanted) => wanted.execute(client, output).await,
            Self::AcceptGap { yes } => {
                let store = client.status().await?.store;
                let leaves_server = store.is_some_and(|it| {
                    (it.backend, it.state) == (StoreBackend::Postgresql, StoreState::Failed)
                        && it.moving.is_some()
                });
                if !yes {
                    let warning = match leaves_server {
                        true => {
                            "The store will lose all messages, items and files that were not copied from PostgreSQL"
                        }
                        false => {
                            "Messages, items and files that exist only on unreachable members or in another copy of the database will be lost, even if those become available again"
                        }
                    };
                    prompt::confirmed(warning, "accept", "--yes")?;
                }
                let response = client.call(&Request::AcceptStoreGap {}).await?;
                Answer::of(output, &response, || {
                    let left = if leaves_server { LEFT } else { "" };
                    format!(
                        "Success: the store continues without the missing records\n{ERASURES}{left}"
                    )
                })
            }
        }
    }
}

impl Move {
    async fn execute(self, client: &AdminClient, output: Output) -> Result<Answer, Failure> {
        managed::refuse("spec.chat.postgresql")?;
        if self.to == Database::Sqlite && (self.url_file.is_some() || self.ca_file.is_some()) {
            return Err(Failure::Usage(
                "--url-file and --ca-file apply only to postgresql".to_owned(),
            ));
        }
        require_level(&client.status().await?, "a store")?;
        let (to, postgresql) = match self.to {
            Database::Sqlite => (StoreBackend::Sqlite, None),
            Database::Postgresql => (
                StoreBackend::Postgresql,
                Some(prompt::secret(self.url_file.as_deref(), "Connection URL")?),
            ),
        };
        let ca = match &self.ca_file {
            Some(file) => Some(prompt::read_ca(file)?),
            None if self.no_ca || postgresql.is_none() => None,
            None => {
                current_settings(&client.with_current_reads(true), None)
                    .await?
                    .store_ca
            }
        };
        let kept = (ca.is_some() && self.ca_file.is_none()).then(|| {
            let effect = "the previous CA is still trusted for the PostgreSQL server";
            Kept::new(effect, "--no-ca")
        });
        client.call(&Request::MoveStore { postgresql, ca }).await?;
        kept::warn(kept);

        let mut told = String::new();
        let began = Instant::now();
        loop {
            let status = client.status().await?;
            match &status.store {
                // The node has not read the database under its new URL yet.
                Some(store)
                    if is_unread(store)
                        && store.backend == to
                        && began.elapsed() < FIRST_READ_TIMEOUT => {}
                Some(store)
                    if store.moving.is_none()
                        && store.backend == to
                        && to == StoreBackend::Postgresql
                        && store.state == StoreState::Gap =>
                {
                    let heading = "The store is in PostgreSQL, but this database lacks records. Finish restoring the database, or specify a newer copy. If no newer copy exists, run `xmpp store accept-gap`\n";
                    let mut answer = show(&status, heading, output)?;
                    answer.found = true;
                    return Ok(answer);
                }
                Some(store) if store.moving.is_none() && store.backend == to => {
                    return show(&status, &format!("Success: the store is in {to}\n"), output);
                }
                Some(store) if store.moving.is_none() => {
                    return Err(Failure::refused(
                        format!(
                            "the move was cancelled, and the store is in {}",
                            store.backend
                        ),
                        managed::either(
                            "another `xmpp store move` command cancelled the move; run this \
                             command again to restart the move",
                            "another move replaced this one; check spec.chat.postgresql of \
                             XmppCluster <cluster>",
                        ),
                    ));
                }
                _ if self.no_wait => {
                    return show(
                        &status,
                        &format!("Success: the move to {to} has begun\n"),
                        output,
                    );
                }
                None => {}
                Some(store) => {
                    let now = store_text(store);
                    if told.is_empty() {
                        step("The move continues if you interrupt this command.");
                    }
                    if now != told {
                        step(&now);
                        told = now;
                    }
                }
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}

fn is_unread(store: &StoreStatus) -> bool {
    (store.backend, store.state, store.moving) == (StoreBackend::Postgresql, StoreState::Slow, None)
}

/// Finds something if the store is not complete or the journal fills, unless it follows a heading.
fn show(status: &NodeStatus, heading: &str, output: Output) -> Result<Answer, Failure> {
    let value = json!({ "node": status.name, "store": status.store, "journal": status.journal() });
    let mut answer = Answer::of(output, &value, || format!("{heading}{}", text(status)))?;
    answer.found = heading.is_empty()
        && (status.filling_journal().is_some()
            || status
                .store
                .as_ref()
                .is_some_and(|it| it.problem().is_some()));
    Ok(answer)
}

fn text(status: &NodeStatus) -> String {
    let Some(store) = &status.store else {
        if status.cluster_id.is_none() {
            return format!(
                "{} is not in a cluster yet, so it has no store\n",
                status.name
            );
        }
        return format!(
            "The cluster has no store. To create one, {}\n",
            managed::either(
                "run `xmpp chat enable`",
                "set spec.chat of XmppCluster <cluster>"
            )
        );
    };
    let mut rows = vec![
        ("Node", status.name.clone()),
        ("Store", store_text(store)),
        (
            "Records",
            format!("{} of {} synced to disk", store.cursor, store.last),
        ),
    ];
    rows.extend(status.journal().map(|it| {
        (
            "Journal",
            format!("{} of {}", ByteSize(it.used), ByteSize(it.most)),
        )
    }));
    rows.extend(store.check.map(|it| ("Check", check_text(&it))));

    let others = status.stores().filter(|(name, _)| *name != status.name);
    for (name, store) in others {
        rows.push(("Member", format!("{name}: {}", store_text(store))));
        rows.extend(
            store
                .check
                .map(|it| ("Check", format!("{name}: {}", check_text(&it)))),
        );
    }

    let unreachable = status.peers.iter().filter(|it| !it.reachable);
    rows.extend(unreachable.map(|it| {
        let text = format!(
            "{}: unreachable; the state of its store is unknown",
            it.name
        );
        ("Member", text)
    }));
    rows.iter()
        .map(|(label, value)| format!("{label:<8}: {value}\n"))
        .collect()
}

fn usage(storage: &Storage) -> String {
    let mut rows = vec![(
        "Users",
        format!("{} of {}", storage.users, storage.max_users),
    )];
    rows.extend(storage.files.map(|it| {
        let limit = it
            .limit
            .map(|it| format!(" (total quota: {})", ByteSize(it)))
            .unwrap_or_default();
        (
            "Files",
            format!(
                "{} in the store and {} in the S3 bucket{limit}",
                ByteSize(it.store_bytes),
                ByteSize(it.bucket_bytes)
            ),
        )
    }));
    rows.extend(storage.indexed_percent.map(|it| {
        let text = format!(
            "{it} % of the earlier messages; no file goes with its messages until that is complete"
        );
        ("Indexed", text)
    }));
    rows.extend(
        storage
            .stores
            .iter()
            .map(|(name, store)| ("Store", format!("{name}: {}", store_text(store)))),
    );
    let unknown = storage.unknown_stores.iter();
    rows.extend(unknown.map(|name| ("Store", format!("{name}: unknown"))));
    rows.extend(storage.budgets.iter().map(|(name, it)| {
        (
            "Budget",
            format!("{name}: {} of {}", ByteSize(it.used), ByteSize(it.limit)),
        )
    }));
    rows.extend(
        storage
            .free_bytes
            .map(|it| ("Disk", format!("{} free on this node", ByteSize(it)))),
    );
    rows.push((
        "Backup",
        storage.last_backup.map_or_else(
            || "none created by this node".to_owned(),
            |it| format!("last created by this node on {} UTC", it.shown()),
        ),
    ));
    rows.iter()
        .map(|(label, value)| format!("{label:<8}: {value}\n"))
        .collect()
}

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How long a move waits for the first answer of a database.
const FIRST_READ_TIMEOUT: Duration = Duration::from_secs(30);
const ERASURES: &str = "The data of removed users and rooms is erased again. Moderated or retracted messages may reappear if the record of their removal was lost; remove them again.\n";
const LEFT: &str = "The previous database is not emptied, because it was not copied completely. If that database becomes available, move the store back there to recover the remaining rows.\n";

#[cfg(test)]
mod tests {
    use xmpp_node::admin::test_control::status;

    use super::*;

    #[test]
    fn an_unreachable_member_is_listed() {
        let mut status = status();
        status.store = Some(StoreStatus {
            backend: StoreBackend::Sqlite,
            state: StoreState::Complete,
            cause: None,
            cursor: 7,
            last: 7,
            bytes: 0,
            moving: None,
            check: None,
        });
        assert!(!text(&status).contains("unreachable"));
        status.peers[1].reachable = false;
        let line = "Member  : xmpp2: unreachable; the state of its store is unknown\n";
        assert!(text(&status).ends_with(line), "{}", text(&status));
    }
}
