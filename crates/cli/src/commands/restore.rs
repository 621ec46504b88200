//! `xmpp restore` begins a new cluster on an empty node, with everything in a backup.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use serde_json::{Map, Value};
use tokio::time::{sleep, timeout};
use xmpp_admin::connection::AdminClient;
use xmpp_admin::progress::{step, with_wait_notice};
use xmpp_doctor::Platform;
use xmpp_node_api::backup::RestoreDatabase;
use xmpp_node_api::config::validate_cluster_id;
use xmpp_node_api::status::{NodeRole, StoreBackend};

use crate::commands::backup::accounts::Usable;
use crate::commands::backup::address::Source;
use crate::commands::backup::progress::{Meter, ProgressOption};
use crate::commands::backup::restored_ca::Outcome;
use crate::commands::backup::secrets::OpenWith;
use crate::commands::backup::sending::Ready;
use crate::commands::backup::shown::{Shown, Warning};
use crate::commands::backup::{blocking, chain, monitoring, set};
use crate::home::cluster_file::ClusterFile;
use crate::home::node_file::NodeFile;
use crate::managed;
use crate::target::Target;
use crate::{Answer, Failure, Output, prompt};

/// How long a node may take to begin its cluster anew. It does not answer meanwhile, so a restore
/// adds a second for each [`START_BYTES`] of the state, which the node writes and reads.
const START_TIMEOUT: Duration = Duration::from_secs(60);
const START_BYTES: u64 = 1 << 20;
const POLL_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug, Args)]
pub(crate) struct RestoreCommand {
    #[command(flatten)]
    source: Source,
    /// ID of the new cluster [default: a random ID].
    #[arg(long, value_parser = cluster_id)]
    id: Option<String>,
    /// Keep this node's domain CA instead of restoring the CA from the backup, for example after
    /// its key was stolen.
    #[arg(long)]
    new_ca: bool,
    /// Restore the store into PostgreSQL instead of SQLite. The file contains the connection URL
    /// of an empty database [env: XMPP_RESTORE_POSTGRESQL_URL_FILE].
    #[arg(long, value_name = "FILE")]
    postgresql_url_file: Option<PathBuf>,
    /// PEM file with the CA of the database server [env: XMPP_RESTORE_POSTGRESQL_CA_FILE].
    #[arg(long, value_name = "FILE")]
    postgresql_ca_file: Option<PathBuf>,
    #[command(flatten)]
    open: OpenWith,
    #[command(flatten)]
    progress: ProgressOption,
}

fn cluster_id(text: &str) -> Result<String, &'static str> {
    validate_cluster_id(text).map_or_else(|| Ok(text.to_owned()), Err)
}

impl RestoreCommand {
    /// The variables are for the operator, whose images may have a release without the options.
    fn database(&self) -> Result<Option<RestoreDatabase>, Failure> {
        let file = |given: &Option<PathBuf>, variable| {
            given.clone().or_else(|| set(variable).map(PathBuf::from))
        };
        let ca = file(&self.postgresql_ca_file, "XMPP_RESTORE_POSTGRESQL_CA_FILE");
        let Some(url) = file(
            &self.postgresql_url_file,
            "XMPP_RESTORE_POSTGRESQL_URL_FILE",
        ) else {
            return match ca {
                Some(_) => Err(Failure::Usage(
                    "--postgresql-ca-file requires --postgresql-url-file".to_owned(),
                )),
                None => Ok(None),
            };
        };
        Ok(Some(RestoreDatabase {
            postgresql: prompt::read_secret(&url)?,
            ca: ca.map(|it| prompt::read_ca(&it)).transpose()?,
        }))
    }

    pub(crate) async fn execute(self, target: &Target, output: Output) -> Result<Answer, Failure> {
        let mut has_own_ca = false;
        if let Some(home) = target.set_up() {
            if !ClusterFile::read(&home)?.clustered {
                return Err(Failure::refused(
                    "clustering is not enabled",
                    managed::either(
                        "prepare this node with `xmpp init <domain> --for-restore`; in a manual setup, run \
                         `xmpp disable`, `xmpp cluster enable` and `xmpp enable`",
                        "restore into a new XmppCluster with spec.restoreFrom",
                    ),
                ));
            }
            has_own_ca = NodeFile::open_or_new(&home)?.has("cluster", "ca_dir");
        }
        let next = managed::either(
            match has_own_ca {
                true => "add the other hosts with `xmpp invite`",
                false => "run `xmpp cluster join <address>` on the other nodes",
            }
            .to_owned()
                + ". node.toml is not in the backup, so repeat `xmpp cluster keepalived` and `xmpp jitsi listen` if you used them. Then schedule backups again",
            "wait until the operator has added the other members",
        );
        let client = target.client()?;
        let database = self.database()?;
        // Before anybody types a passphrase.
        if client.status().await?.role != NodeRole::Uninitialized {
            return Err(Failure::refused(
                "this node already has data, which is never overwritten",
                managed::either(
                    "restore on an empty node; to empty this node, save its queued stanzas with \
                     `xmpp rescue <file>`, then run `xmpp reset` and `xmpp init <domain> --for-restore`",
                    "restore into a new XmppCluster with spec.restoreFrom",
                ),
            ));
        }
        let chosen = self.source.choose().await?;
        // A restored cluster takes traffic at once, so a wrong backup cannot simply be exchanged.
        if let Some(doubt) = chosen.doubts.first() {
            let problem = format!("{}: {}", self.source.place, doubt.problem);
            return Err(Failure::refused(problem, &doubt.fix));
        }
        let place = chosen.place.to_string();
        let meter = Meter::new(self.progress, output);
        // A directory or bucket holds a series of backups. On Kubernetes, the operator monitors
        // them.
        let had_schedule =
            Platform::current() == Platform::Hosts && place != self.source.place.to_string();
        let with = self.open;
        let counter = meter.clone();
        let ready = blocking(move || Ready::open(chosen, &with, &counter)).await?;
        let contents = ready.newest.contents.clone();
        let parent = chain::parent(&ready.newest.head).cloned();
        step(format_args!(
            "the backup of {} was created at {} UTC",
            contents.label.domain,
            contents.label.made.shown()
        ));
        let into = contents.store.map(|_| match database {
            Some(_) => StoreBackend::Postgresql,
            None => StoreBackend::Sqlite,
        });
        let was_in_server = contents
            .store
            .is_some_and(|it| it.backend == StoreBackend::Postgresql);
        if was_in_server && database.is_none() {
            step(managed::either(
                "Note: the store was in PostgreSQL, and is restored into SQLite on this node; to restore it into PostgreSQL, use --postgresql-url-file",
                "Note: the store was in PostgreSQL, and is restored into SQLite; to move it \
                 to PostgreSQL, set spec.chat.postgresql",
            ));
        }
        let used = database.as_ref().filter(|_| into.is_some());
        let lines = first_lines(used, &ready.newest.line, self.new_ca)
            .map_err(|error| Failure::Local(error.to_string()))?;
        let state = ready
            .send(lines, &client, self.id.as_deref(), meter)
            .await?;
        let id = begun_within(
            &client,
            START_TIMEOUT + Duration::from_secs(state / START_BYTES),
        )
        .await?;
        let ca = match self.new_ca {
            true => Some(Outcome::Declined),
            // The operator takes the CA from the node, and reports the result.
            false if set("XMPP_RESTORE_BY_OPERATOR").is_some() => None,
            false if contents.domain_ca.is_none() && !has_own_ca => None,
            false => Some(Outcome::of(contents.domain_ca.as_ref(), &client).await),
        };
        let mut shown = Shown::of(contents).following(parent.as_ref());
        (shown.ca, shown.restored_into) = (ca, into);
        if database.is_some() && into.is_none() {
            shown.warnings.push(Warning {
                problem: "the backup has no store, so nothing was written to PostgreSQL".to_owned(),
                fix: managed::either(
                    "to create the store there, run `xmpp store move postgresql`",
                    "to create the store there, set spec.chat.postgresql of XmppCluster <cluster>",
                ),
            });
        }
        shown.warnings.extend(ca.and_then(Outcome::warning));
        let held = client.status().await.ok().and_then(|it| it.awaits_takeover);
        // The operator knows whether this is a drill.
        if let Some(held) = held.filter(|_| set("XMPP_RESTORE_BY_OPERATOR").is_none()) {
            shown.warnings.push(Warning {
                problem: held.described(),
                fix: "unless this is a test, run `xmpp cluster take-over`".to_owned(),
            });
            for (problem, work) in held.waiting() {
                let fix = format!(
                    "unless this is to go on after the take-over, first run `{}`",
                    work.command()
                );
                shown.warnings.push(Warning { problem, fix });
            }
        }
        match Usable::of(&client).await {
            Ok(accounts) => shown.usable_accounts = Some(accounts),
            Err(warning) => shown.warnings.push(warning),
        }
        if had_schedule && monitoring::expect_backups(&client).await {
            step(
                "Note: the doctor and the alerts warn unless this cluster makes a backup within 36 hours",
            );
        }
        shown.place = Some(place);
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

/// What the node gets before the rows. Fields of later releases stay in the first line of the
/// backup.
fn first_lines(
    database: Option<&RestoreDatabase>,
    line: &[u8],
    new_ca: bool,
) -> serde_json::Result<Vec<u8>> {
    let mut fields: Map<String, Value> = serde_json::from_slice(line)?;
    // Together, the files of a chain are a full backup.
    fields.remove("increment");
    if new_ca {
        fields.remove("domain_ca");
    }
    let lines = database
        .map(serde_json::to_string)
        .into_iter()
        .chain([serde_json::to_string(&fields)]);
    let text: serde_json::Result<String> = lines.map(|it| Ok(it? + "\n")).collect();
    text.map(String::into_bytes)
}

/// Waits until the node leads a cluster of its own, and returns the cluster's id.
pub(crate) async fn begun(client: &AdminClient) -> Result<String, Failure> {
    begun_within(client, START_TIMEOUT).await
}

async fn begun_within(client: &AdminClient, limit: Duration) -> Result<String, Failure> {
    let leads = async {
        loop {
            if let Ok(status) = client.status().await
                && status.ready.ok
                && let Some(id) = status.cluster_id
            {
                return id;
            }
            sleep(POLL_INTERVAL).await;
        }
    };
    let begun = with_wait_notice("waiting for the node to restart", timeout(limit, leads)).await;
    begun.map_err(|_| {
        Failure::refused(
            "the node has not initialized the cluster yet",
            "check `xmpp status` and the node's log for the cause",
        )
    })
}
