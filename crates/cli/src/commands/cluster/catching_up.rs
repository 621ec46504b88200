//! What a node that joins still lacks: first entries of the log, and then records of the store.

use std::time::Duration;

use bytesize::ByteSize;
use tokio::time::{Instant, sleep};
use xmpp_admin::connection::AdminClient;
use xmpp_admin::progress::step;
use xmpp_node_api::status::{NodeStatus, StoreState};

use crate::Failure;

const POLL_PERIOD: Duration = Duration::from_millis(100);
/// The time between two checks of the progress. A quicker join shows none.
const PROGRESS_PERIOD: Duration = Duration::from_secs(1);
/// For so long, nothing may arrive before the command stops waiting.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);
/// The time for a new member to connect to all others.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// Shows the progress in a terminal until `work` is done.
pub(crate) fn with_progress<T>(
    client: &AdminClient,
    work: impl Future<Output = T>,
) -> impl Future<Output = T> {
    let showing = async move {
        let mut shown = None;
        loop {
            sleep(PROGRESS_PERIOD).await;
            let line = client.status().await.ok().as_ref().and_then(progress);
            if let Some(line) = line.filter(|it| shown.as_ref() != Some(it)) {
                step(&line);
                shown = Some(line);
            }
        }
    };
    // Both futures hold a whole status. Inline, they would enlarge the future of every command.
    let (work, showing) = (Box::pin(work), Box::pin(showing));
    async {
        tokio::select! {
            done = work => done,
            () = showing => unreachable!("the loop does not end"),
        }
    }
}

/// A line that changes with each tenth.
fn progress(status: &NodeStatus) -> Option<String> {
    let filling = (status.store.as_ref()).filter(|it| it.state == StoreState::Filling);
    let (what, done, all) = match (status.incoming_snapshot, filling) {
        (Some(it), _) => {
            let what = format!("receiving a snapshot of {}", ByteSize(it.total_bytes));
            (what, it.received_bytes, it.total_bytes)
        }
        (None, Some(it)) => ("copying the store".to_owned(), it.cursor, it.last),
        (None, None) => (
            "receiving the log".to_owned(),
            status.applied,
            status.committed,
        ),
    };
    let tenths = done.saturating_mul(10).checked_div(all)?;
    Some(format!("{what}: {} %", tenths.min(10) * 10))
}

/// Waits while a new voter copies the store, and returns its last status. A script that replaces
/// one host after another would otherwise stop the only member that has the records.
pub(crate) async fn until_complete(client: &AdminClient) -> Result<NodeStatus, Failure> {
    let began = Instant::now();
    let mut status = client.status().await?;
    // Until it has applied this much, the node does not know what its store lacks.
    let committed = status.committed;
    let position = |it: &NodeStatus| {
        (
            it.applied.min(committed),
            it.store.as_ref().map(|it| it.cursor),
        )
    };

    let mut since = began;
    while since.elapsed() < STALL_TIMEOUT {
        let is_filling = (status.store.as_ref()).is_some_and(|it| it.state == StoreState::Filling);
        let is_connected = status.ready.ok && status.peers.iter().all(|it| it.reachable);
        let is_connecting = !is_connected && began.elapsed() < CONNECT_TIMEOUT;
        if status.applied >= committed && !is_filling && !is_connecting {
            break;
        }

        sleep(POLL_PERIOD).await;
        let before = std::mem::replace(&mut status, client.status().await?);
        if position(&before) != position(&status) {
            since = Instant::now();
        }
    }
    Ok(status)
}

/// A line about what the store still lacks, or nothing.
pub(crate) fn note(status: &NodeStatus) -> String {
    let lack = status.store.as_ref().and_then(|it| it.problem());
    lack.map_or_else(String::new, |lack| {
        format!(
            "Warning: the store of this node {lack}\n\
             Fix: stop or remove no other member until `xmpp store show` reports \"complete\"\n"
        )
    })
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::status::StoreStatus;

    use super::*;

    #[test]
    fn the_progress_is_that_of_the_log_and_then_of_the_store() {
        let mut status = xmpp_node_api::testing::sample(2);
        (status.applied, status.committed) = (39, 100);
        assert_eq!(
            progress(&status).as_deref(),
            Some("receiving the log: 30 %")
        );
        assert_eq!(note(&status), "");

        status.store = Some(StoreStatus {
            state: StoreState::Filling,
            cursor: 7,
            last: 10,
            ..StoreStatus::default()
        });
        assert_eq!(
            progress(&status).as_deref(),
            Some("copying the store: 70 %")
        );
        assert!(note(&status).contains("3 records behind"));
    }
}
