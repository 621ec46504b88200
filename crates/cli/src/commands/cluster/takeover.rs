//! `xmpp cluster take-over` and `drop-held`: what becomes of the work that a restored cluster
//! holds.

use clap::ValueEnum;
use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::Request;
use xmpp_node_api::status::HeldWork;

use crate::{Answer, Failure, Output, confirm, done, prompt};

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Work {
    /// The admin requests that were under way. They stay done in part.
    Requests,
    /// The stanzas for other servers. Their senders get an error.
    Federation,
    /// The events for webhooks.
    Webhooks,
}

pub(super) async fn take_over(
    client: &AdminClient,
    yes: bool,
    output: Output,
) -> Result<Answer, Failure> {
    let Some(held) = client.status().await?.awaits_takeover else {
        let text = "this cluster holds nothing back for an original";
        return done(client, output, &Request::TakeOver {}, text).await;
    };

    if !yes && confirm::is_interactive() {
        let waiting = held.waiting().into_iter();
        let mut warning: String = waiting
            .map(|(text, _)| format!("This goes on: {text}\n"))
            .collect();
        warning += "If the original still runs, it loses the files that are erased here, and \
                    webhooks and other servers hear from both clusters";
        prompt::confirmed(&warning, "take over", "--yes")?;
    }

    let text = "this cluster has taken the place of its original";
    done(client, output, &Request::TakeOver {}, text).await
}

pub(super) async fn drop_held(
    client: &AdminClient,
    work: Work,
    output: Output,
) -> Result<Answer, Failure> {
    let (work, text) = match work {
        Work::Requests => (HeldWork::Requests, "no request of the original will go on"),
        Work::Federation => (HeldWork::Federation, "no stanza waits for another server"),
        Work::Webhooks => (HeldWork::Webhooks, "no event waits for a webhook"),
    };
    done(client, output, &Request::DropHeld { work }, text).await
}
