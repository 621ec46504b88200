//! `xmpp disable` stops the node on this host.

use std::time::Duration;

use serde_json::json;
use tokio::time::timeout;
use xmpp_admin::progress::say;
use xmpp_node_api::admin::call;

use crate::home::Home;
use crate::lifecycle::{client, stop};
use crate::terminal::inline;
use crate::{Answer, Failure, Output, confirm, prompt};

/// A node that does not answer in this time is stopped without a check.
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);

/// Runs `xmpp disable`.
pub(super) async fn disable(home: &Home, yes: bool, output: Output) -> Result<Answer, Failure> {
    let asked = timeout(CHECK_TIMEOUT, client(home).request(call::PrepareStop {})).await;
    match asked {
        Ok(Ok(decision)) if !decision.allowed => {
            let warning = format!("Warning: {}", inline(&decision.reason));
            match confirm::is_interactive() && !yes {
                true => prompt::confirmed(&warning, "disable", "--yes")?,
                false => say(warning + "\n"),
            }
        }
        // The node may not run, or may refuse the question.
        Ok(_) => {}
        Err(_) => say("Warning: the node has not said whether the cluster needs it\n"),
    }

    let ran = stop(home).await?;
    Answer::of(output, &json!({ "ran": ran }), || match ran {
        true => "Success: xmpp is disabled\n".to_owned(),
        false => "Success: xmpp is disabled; it was not enabled\n".to_owned(),
    })
}
