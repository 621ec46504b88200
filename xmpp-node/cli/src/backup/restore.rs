//! `xmpp restore` begins a new cluster on an empty node, with everything in a backup.

pub(super) mod ca;

use std::io::{self, Read as _};
use std::time::Duration;

use bytes::Bytes;
use clap::Args;
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};
use xmpp_node_api::config::cluster_id_fault;
use xmpp_node_api::status::NodeRole;
use xmpp_node_client::admin::AdminClient;
use xmpp_node_client::progress::{step, told};

use self::ca::Outcome;
use super::place::Source;
use super::secrets::OpenWith;
use super::{Open, PIECE_BYTES, Shown, local, open};
use crate::home::cluster_file::ClusterFile;
use crate::home::node_file::NodeFile;
use crate::target::Target;
use crate::{Answer, Failure, Output};

/// How long a node may take to begin its cluster anew.
const START: Duration = Duration::from_secs(60);
const LOOK: Duration = Duration::from_millis(100);

#[derive(Debug, Args)]
pub(crate) struct RestoreCommand {
    #[command(flatten)]
    source: Source,
    /// ID of the new cluster [default: a random ID].
    #[arg(long, value_parser = cluster_id)]
    id: Option<String>,
    /// Keep this node's domain CA instead of restoring the CA from the backup, for example after its key was stolen.
    #[arg(long)]
    new_ca: bool,
    #[command(flatten)]
    open: OpenWith,
}

fn cluster_id(text: &str) -> Result<String, &'static str> {
    cluster_id_fault(text).map_or_else(|| Ok(text.to_owned()), Err)
}

impl RestoreCommand {
    pub(crate) async fn execute(self, target: &Target, output: Output) -> Result<Answer, Failure> {
        let mut has_own_ca = false;
        if let Some(home) = target.set_up() {
            ClusterFile::read_enabled(&home)?;
            has_own_ca = NodeFile::open_or_new(&home)?.has("cluster", "ca_dir");
        }
        let next = crate::managed::advice(match has_own_ca {
            true => "add the other hosts with `xmpp invite`",
            false => "run `xmpp cluster join <address>` on the other nodes",
        });
        let client = target.client()?;
        // Before anybody types a passphrase.
        if client.status().await?.role != NodeRole::Uninitialized {
            return Err(Failure::refused(
                "this node already has data, which is never overwritten",
                "restore on an empty node; to empty this node, save its queued stanzas with `xmpp rescue <file>`, then run `xmpp reset`",
            ));
        }
        let chosen = self.source.choose().await?;
        // A restored cluster takes traffic at once, so a wrong backup cannot simply be exchanged.
        if let Some(doubt) = chosen.doubts.first() {
            let problem = format!("{}: {}", self.source.place, doubt.problem);
            return Err(Failure::refused(problem, &doubt.fix));
        }
        let Open {
            name,
            mut content,
            contents,
            mut line,
        } = open(chosen.fetch().await?, &self.open)?;
        step(format_args!(
            "the backup of {} was created at {} UTC",
            contents.label.domain,
            contents.label.made.shown()
        ));
        if self.new_ca {
            line = super::ca::replaced(&line, None).map_err(|error| local(&name, &error))?;
        }
        let (sender, pieces) = mpsc::channel(4);
        let reading = tokio::task::spawn_blocking(move || -> io::Result<()> {
            let mut piece = line;
            while !piece.is_empty() {
                if sender.blocking_send(Bytes::from(piece)).is_err() {
                    // The node has refused it.
                    return Ok(());
                }
                piece = vec![0; PIECE_BYTES];
                let read = content.read(&mut piece)?;
                piece.truncate(read);
            }
            Ok(())
        });
        let restored = told(
            "restoring the backup",
            client.restore(pieces, self.id.as_deref()),
        )
        .await;
        // A damaged backup ends early, which the node only sees as a part that is missing.
        let read = reading
            .await
            .map_err(io::Error::other)
            .and_then(|read| read);
        read.map_err(|error| local(&name, &error))?;
        restored?;
        let id = begun(&client).await?;
        let ca = match self.new_ca {
            true => Some(Outcome::Declined),
            false if contents.domain_ca.is_none() && !has_own_ca => None,
            false => Some(Outcome::of(contents.domain_ca.as_ref(), &client).await),
        };
        let mut shown = Shown::of(contents);
        shown.ca = ca;
        shown.warnings.extend(ca.and_then(Outcome::warning));
        shown.place = Some(chosen.place.to_string());
        shown.report();
        let text = format!(
            "{}{}{}Success: this node is the first member of cluster {id}, restored from the backup; next, {next}\n",
            shown.place_line(),
            shown.text(),
            ca.map(Outcome::line).unwrap_or_default()
        );
        Answer::of(output, &shown, || text)
    }
}

/// Waits until the node leads a cluster of its own, and returns the cluster's id.
pub(crate) async fn begun(client: &AdminClient) -> Result<String, Failure> {
    let leads = async {
        loop {
            if let Ok(status) = client.status().await
                && status.ready.ok
                && let Some(id) = status.cluster_id
            {
                return id;
            }
            sleep(LOOK).await;
        }
    };
    let begun = told("waiting for the node to restart", timeout(START, leads)).await;
    begun.map_err(|_| {
        Failure::refused(
            "the node has not initialized the cluster yet",
            "check `xmpp status` and the node's log for the cause",
        )
    })
}
