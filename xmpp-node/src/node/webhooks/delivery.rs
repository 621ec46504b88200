//! Delivers the events of one webhook in order, one request at a time.
//!
//! The cursor enters the log once a second. The next leader repeats what was delivered since then,
//! so each event arrives at least once.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join;
use reqwest::StatusCode;
use tokio::sync::{OnceCell, watch};
use tokio::time::{Instant, sleep, sleep_until};
use tracing::{info, warn};
use xmpp_base::system;
use xmpp_core::backoff;
use xmpp_core::modules::events::{Batch, Command, Format, Report, Webhook, feeds};
use xmpp_core::modules::store::{Failure, RowId};
use xmpp_node_api::admin::MAX_EVENTS;
use xmpp_replication::consensus::ConsensusError;
use xmpp_replication::consensus::handover::LeaderDuty;

use super::event_sync;
use super::receiver::{Post, Receiver};
use crate::node::Node;

const FIRST_RETRY_DELAY: Duration = Duration::from_secs(1);
const MAX_RETRY_DELAY: Duration = Duration::from_secs(300);
const COMMIT_PERIOD: Duration = Duration::from_secs(1);
/// The minimum interval between batches. Each read makes the store write, so events should gather.
const MIN_BATCH_INTERVAL: Duration = Duration::from_millis(10);
/// The maximum length of a cause in the state.
const MAX_CAUSE_BYTES: usize = 500;

struct Task {
    node: Arc<Node>,
    application: String,
    webhook: Webhook,
    receiver: OnceCell<Receiver>,
    progress: watch::Sender<Report>,
    /// The cursor to which an administrator has skipped. The receiver is told of a gap there.
    skipped_to: Option<RowId>,
}

/// Delivers events as long as the feed has this generation.
pub(super) async fn run(node: Arc<Node>, application: String, generation: u64) {
    let state = feeds(&node.streams.applied.router())
        .get(&application)
        .and_then(|it| it.webhook().cloned().zip(it.delivery.clone()));
    let Some((webhook, delivery)) = state else {
        return;
    };

    let (progress, reports) = watch::channel(Report {
        generation,
        cursor: delivery.cursor,
        ..Report::default()
    });
    let task = Task {
        node,
        application,
        webhook,
        receiver: OnceCell::new(),
        progress,
        skipped_to: delivery.has_skipped.then_some(delivery.cursor),
    };
    join(task.deliver(), task.commit(reports)).await;
}

impl Task {
    async fn commit(&self, mut reports: watch::Receiver<Report>) {
        while reports.changed().await.is_ok() {
            let report = reports.borrow_and_update().clone();
            let command = Command::Report(self.application.clone(), report).into();

            match self.node.consensus.configure(&command).await {
                Ok(()) | Err(ConsensusError::Refused(_)) => {}
                Err(_) => reports.mark_changed(),
            }
            sleep(COMMIT_PERIOD).await;
        }
    }

    async fn deliver(&self) {
        let mut failures = 0;
        let mut limit = MAX_EVENTS;
        let mut ceiling = MAX_EVENTS;
        loop {
            let cursor = self.cursor();
            self.node.await_events(&self.application, cursor).await;

            let started = Instant::now();
            let result = self.attempt(&mut limit).await;
            if !self.is_current() {
                return;
            }
            if self.cursor() > cursor {
                ceiling = MAX_EVENTS.min(ceiling + 1 + ceiling / 8);
                failures = 0;
                limit = ceiling;
            } else if failures > 0 {
                // The page may be too large or take too long, or one of its events may be the
                // cause.
                ceiling = limit.div_ceil(2);
                limit = ceiling;
            }

            match result {
                Ok(()) => sleep_until(started + MIN_BATCH_INTERVAL).await,
                Err(cause) => {
                    self.note_failure(cause);
                    sleep(backoff::delay(FIRST_RETRY_DELAY, MAX_RETRY_DELAY, failures)).await;
                    failures += 1;
                }
            }
        }
    }

    /// Posts the next batch. It lowers `limit`, so that a retry has no further events.
    /// A retry reads them again, because a text may have been retracted.
    async fn attempt(&self, limit: &mut u32) -> Result<(), String> {
        let cursor = Some(self.cursor());
        let batch = self.node.event_batch(&self.application, cursor, *limit);
        let mut batch = batch.await.map_err(unreadable)?;
        batch.gap |= self.skipped_to == cursor;
        *limit = batch.events.len() as u32;

        // The next report takes this along.
        self.progress.send_if_modified(|it| {
            it.oldest = batch.events.first().map(|(id, _)| id.time);
            false
        });

        match self.webhook.format {
            Format::Standard => self.post_page(batch).await,
            Format::EventSync => self.post_each(batch).await,
        }
    }

    async fn post_page(&self, mut batch: Batch) -> Result<(), String> {
        let page = self.node.event_page(&mut batch).await.map_err(unreadable)?;
        let first = page.events.first().map_or(&page.next, |it| &it.id);
        let post = Post {
            id: format!("{first}-{}", page.next),
            path: None,
            body: serde_json::to_string(&page).map_err(|it| it.to_string())?,
        };

        let status = self.send(post).await?;
        if !status.is_success() {
            return Err(rejected(status));
        }

        self.advance(batch.next, batch.gap);
        Ok(())
    }

    async fn post_each(&self, batch: Batch) -> Result<(), String> {
        for (id, entry) in &batch.events {
            let post = event_sync::post(&self.node, &self.application, *id, entry).await;
            let Some(post) = post.map_err(unreadable)? else {
                continue;
            };

            let status = self.send(post).await?;
            if event_sync::is_declined(status) {
                let application = &self.application;
                let event = entry.kind.name();
                warn!(application, event, %status, "the webhook's receiver declined an event");
            } else if !status.is_success() {
                return Err(rejected(status));
            }
            self.advance(*id, batch.gap || !status.is_success());
        }

        self.advance(batch.next, batch.gap);
        Ok(())
    }

    async fn send(&self, post: Post) -> Result<StatusCode, String> {
        let pass = super::pass(&self.node.streams.applied.router())?;
        let open = || {
            Receiver::open(
                pass,
                &self.node.streams.sealing,
                &self.application,
                &self.webhook,
            )
        };
        let receiver = self.receiver.get_or_try_init(open).await?;
        // A replaced URL must get nothing more, although this task is only stopped a little later.
        if !self.is_current() {
            return Err("the webhook has changed".to_owned());
        }

        let result = receiver.send(post).await;
        let is_ok = result.as_ref().is_ok_and(StatusCode::is_success);
        self.node.metrics.webhooks.count(&self.application, is_ok);
        let duty = LeaderDuty::Webhook(self.application.clone());
        self.node.consensus.note_duty(duty, result.is_err());
        result
    }

    fn advance(&self, cursor: RowId, has_gap: bool) {
        self.progress.send_modify(|it| {
            it.cursor = cursor;
            it.oldest = None;
            if has_gap {
                it.last_gap = Some(system::now().unix_ms());
            }
            if it.failure.take().is_some() {
                info!(application = self.application, "the webhook works again");
            }
        });
    }

    fn note_failure(&self, mut cause: String) {
        cause.truncate(cause.floor_char_boundary(MAX_CAUSE_BYTES));

        self.progress.send_modify(|it| {
            if it.failure.as_ref() != Some(&cause) {
                warn!(
                    application = self.application,
                    cause, "the webhook failed; retrying"
                );
            }
            it.failure = Some(cause);
        });
    }

    fn cursor(&self) -> RowId {
        self.progress.borrow().cursor
    }

    fn is_current(&self) -> bool {
        let generation = self.progress.borrow().generation;
        let router = self.node.streams.applied.router();

        let feed = feeds(&router).get(&self.application);
        feed.is_some_and(|it| it.generation == generation)
    }
}

fn unreadable(_: Failure) -> String {
    "the store is unavailable".to_owned()
}

fn rejected(status: StatusCode) -> String {
    match status.is_redirection() {
        true => format!("the receiver answered {status}, but webhooks follow no redirects"),
        false => format!("the receiver answered {status}"),
    }
}
