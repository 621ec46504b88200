//! `xmpp data`: imports users and rooms from other servers, and exports them.

mod access;
mod batches;
mod export;
mod import;
mod other_servers;
mod person;
mod previous;
mod pubsub;
mod renames;
mod report;
mod restrictions;
mod skipped;
mod unexported;
mod wording;

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use clap::Subcommand;
use tokio::time::{Instant, interval_at, sleep};
use xmpp_admin::connection::{AdminClient, ClientError, Obstacle};
use xmpp_admin::progress;
use xmpp_node_api::admin::{Call, ErrorCode};

use self::export::ExportArguments;
use self::import::ImportArguments;
use crate::{Answer, Failure, Output};

/// How long a request is repeated, and how often.
const RETRY_TIMEOUT: Duration = Duration::from_secs(120);
const RETRY_DELAY: Duration = Duration::from_millis(500);
/// The time between two lines of progress.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Debug, Subcommand)]
pub(super) enum DataCommand {
    /// Import users and rooms with their passwords, contacts, keys and archives.
    ///
    /// The whole source is validated before anything is changed. Repeating an import creates no
    /// duplicates, and applies what has changed in the source, including bans and deleted
    /// users, unless the same entry was changed in the cluster.
    ///
    /// The exit code is 0 if everything was imported. It is 1 if some data was skipped, if rights
    /// or visibility differ from the source, or if a dry run found steps that you must take
    /// first. It is 2 if nothing was changed, and 3 if the import was interrupted.
    Import(ImportArguments),
    /// Export users and rooms in XEP-0227 format, including password hashes.
    Export(ExportArguments),
}

impl DataCommand {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        match self {
            Self::Import(arguments) => arguments.execute(client, output).await,
            Self::Export(arguments) => arguments.execute(client, output).await,
        }
    }
}

/// Repeats a request while the node restarts, or the cluster has no leader.
pub(super) async fn call<C: Call + Clone>(
    client: &AdminClient,
    request: &C,
) -> Result<C::Response, ClientError> {
    let mut end = None;
    loop {
        let answer = client.request(request.clone()).await;
        let is_temporary = match &answer {
            Err(ClientError::Unreachable { obstacle, .. }) => {
                matches!(obstacle, Obstacle::Silence | Obstacle::Unresponsive)
            }
            Err(ClientError::Refused(it)) => matches!(
                it.code,
                ErrorCode::NotLeader | ErrorCode::Unavailable | ErrorCode::Timeout
            ),
            Ok(_) | Err(ClientError::Malformed { .. }) => false,
        };
        if let (Err(error), true, None) = (&answer, is_temporary, end) {
            progress::step(format_args!(
                "Trying again for {} s: {error}",
                RETRY_TIMEOUT.as_secs()
            ));
        }
        if !is_temporary
            || Instant::now() >= *end.get_or_insert_with(|| Instant::now() + RETRY_TIMEOUT)
        {
            return answer;
        }
        sleep(RETRY_DELAY).await;
    }
}

/// `None` if there is no such user.
pub(super) async fn find_user(
    client: &AdminClient,
    name: &str,
) -> Result<Option<xmpp_node_api::admin::UserDetails>, ClientError> {
    let name = name.to_owned();
    match call(client, &xmpp_node_api::admin::call::ShowUser { name }).await {
        Err(ClientError::Refused(it)) if it.code == ErrorCode::UnknownUser => Ok(None),
        answer => answer.map(|it| Some(*it)),
    }
}

/// Waits for `work`, and tells at intervals how far `count` is. People are told also without a
/// terminal, as under `kubectl exec`.
pub(super) async fn with_progress<T>(
    output: Output,
    count: &AtomicU64,
    line: impl Fn(u64) -> String,
    work: impl Future<Output = T>,
) -> T {
    let mut ticks = interval_at(Instant::now() + PROGRESS_INTERVAL, PROGRESS_INTERVAL);
    let mut work = std::pin::pin!(work);
    loop {
        tokio::select! {
            done = work.as_mut() => return done,
            _ = ticks.tick() => match output {
                Output::Text | Output::Wide => progress::say(line(count.load(Ordering::Relaxed)) + "\n"),
                Output::Json | Output::Yaml => progress::step(line(count.load(Ordering::Relaxed))),
            },
        }
    }
}
