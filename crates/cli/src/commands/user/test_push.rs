//! `xmpp user test-push`.

use std::time::Duration;

use clap::Args;
use tokio::time::{Instant, sleep};
use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::{PushRegistration, Request};

use super::{details, typed_user};
use crate::terminal::inline;
use crate::{Answer, Failure, Output};

/// The cluster waits a minute for an answer, and as long for a link.
const TIMEOUT: Duration = Duration::from_secs(75);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Debug, Args)]
pub(crate) struct TestPush {
    /// Name or address of the user.
    #[arg(value_parser = typed_user)]
    name: String,
}

impl TestPush {
    pub(super) async fn execute(
        self,
        client: &AdminClient,
        output: Output,
    ) -> Result<Answer, Failure> {
        let before = details(client, &self.name).await?.push;
        let name = self.name.clone();
        client.call(&Request::TestPush { name }).await?;

        let deadline = Instant::now() + TIMEOUT;
        let mut after = details(client, &self.name).await?.push;
        while after.iter().any(|it| it.pending) && Instant::now() < deadline {
            sleep(POLL_INTERVAL).await;
            after = details(client, &self.name).await?.push;
        }

        let mut text = String::new();
        let mut has_failed = false;
        for old in &before {
            // An app that the notification wakes registers again, and keeps its last result.
            let same = |it: &&PushRegistration| {
                it.resource == old.resource
                    && it.app_server == old.app_server
                    && before.iter().all(|known| known.id != it.id)
            };
            let new = after
                .iter()
                .find(|it| it.id == old.id)
                .or_else(|| after.iter().find(same));
            let result = new.filter(|it| !it.pending && it.last_result != old.last_result);
            let result = result.and_then(|it| it.last_result.as_ref());
            let outcome = match (new, result) {
                (_, Some(result)) => result.to_string(),
                (Some(_), None) => "no answer yet".to_owned(),
                (None, None) => {
                    "the app server does not know this device, so its registration has ended"
                        .to_owned()
                }
            };
            has_failed |= result.is_none_or(|it| it.error.is_some());
            text += &(inline(&format!(
                "{} at {}: {outcome}",
                old.resource, old.app_server
            )) + "\n");
        }

        let mut answer = Answer::of(output, &after, || text)?;
        answer.found = has_failed;
        Ok(answer)
    }
}

/// A registration with its last result.
pub(super) fn line(it: &PushRegistration) -> String {
    let last = it.last_result.as_ref().map(ToString::to_string);
    let last = last.as_deref().unwrap_or("none yet");
    format!(
        "{} at {}, last notification {last}",
        it.resource, it.app_server
    )
}
