//! Webhooks. The leader runs one task for each, which reads events from the store, so a slow
//! receiver delays neither stanzas nor other receivers.

pub(crate) mod addresses;
mod delivery;
mod event_sync;
pub(super) mod receiver;
pub(crate) mod secrets;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio_util::task::AbortOnDropHandle;
use xmpp_base::runtime::ticks;
use xmpp_core::modules::events::{Feed, feeds, holds_webhooks};
use xmpp_core::modules::store::time_of_day;
use xmpp_core::router::Router;
use xmpp_node_api::admin::{WebhookFailure, WebhookStatus};
use xmpp_node_api::time::Timestamp;

use self::receiver::Receiver;
use super::Node;
use crate::gate::{self, Pass};

/// The minimum interval between checks for changed settings.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

impl Node {
    /// Runs the webhooks whenever this node leads.
    pub(crate) async fn follow_webhooks(self: Arc<Self>) {
        let mut leadership = self.consensus.leadership();
        let own = Some(self.consensus.local.id);

        while leadership.wait_for(|it| it.leader == own).await.is_ok() {
            tokio::select! {
                () = self.run_webhooks() => {}
                _ = leadership.wait_for(|it| it.leader != own) => {}
            }
        }
    }

    /// Keeps a task for the current generation of each webhook. It rests while the log does not
    /// grow.
    async fn run_webhooks(self: &Arc<Self>) {
        let mut applied = self.streams.applied.index();
        let mut tasks = BTreeMap::new();
        loop {
            let is_held = pass(&self.streams.applied.router()).is_err();
            let wanted: Vec<(String, u64)> = feeds(&self.streams.applied.router())
                .iter()
                .filter(|(_, feed)| feed.webhook().is_some() && !is_held)
                .map(|(name, feed)| (name.clone(), feed.generation))
                .collect();

            tasks.retain(|key, _| wanted.contains(key));
            for key in wanted {
                tasks.entry(key).or_insert_with_key(|(name, generation)| {
                    let task = delivery::run(Arc::clone(self), name.clone(), *generation);
                    AbortOnDropHandle::new(tokio::spawn(task))
                });
            }

            ticks::next(CHECK_INTERVAL).await;
            // The sender lives as long as the node.
            let _ = applied.changed().await;
        }
    }
}

/// A cluster that release 0.8.0 has restored holds only its webhooks and its deletions.
fn pass(router: &Router) -> Result<Pass, String> {
    let pass = gate::pass(router)?;
    match holds_webhooks(router) {
        true => Err("this restored cluster has not taken over".to_owned()),
        false => Ok(pass),
    }
}

/// Whether this node reaches the webhook of an application; `None` if that has none.
pub(super) async fn is_reachable(node: &Node, application: &str) -> Option<bool> {
    let webhook = feeds(&node.streams.applied.router())
        .get(application)?
        .webhook()?
        .clone();
    let pass = pass(&node.streams.applied.router()).ok()?;
    let receiver = Receiver::open(pass, &node.streams.sealing, application, &webhook)
        .await
        .ok()?;
    Some(receiver.is_reachable().await)
}

/// The status of all webhooks.
pub(crate) fn statuses(router: &Router) -> Vec<WebhookStatus> {
    let all = feeds(router).iter();
    all.filter_map(|(name, feed)| status(name, feed)).collect()
}

/// The status of an application's webhook, if it has one.
pub(crate) fn status(application: &str, feed: &Feed) -> Option<WebhookStatus> {
    let delivery = feed.webhook().and(feed.delivery.as_ref())?;
    let failure = delivery
        .failure
        .clone()
        .map(|(since, cause)| WebhookFailure {
            since: Timestamp::from_unix_ms(since),
            cause,
        });

    Some(WebhookStatus {
        application: application.to_owned(),
        pending: feed.count_after(delivery.cursor),
        oldest: delivery
            .oldest
            .map(time_of_day)
            .map(Timestamp::from_unix_ms),
        delivered: Some(delivery.cursor.to_string()),
        failure,
        last_gap: delivery.last_gap.map(Timestamp::from_unix_ms),
    })
}
